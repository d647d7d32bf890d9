package io.regionfs.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.PermissionScenario.Node;
import io.regionfs.base.model.UserNamespace;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.Caller;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SetAttributes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The service checks who asks. {@link CallersIT} compares all rules with the kernel's. */
@SuppressWarnings("NullAway.Init") // JUnit sets up what the fields hold
class CallersTest {
  private static final int USER = 1000;
  private static final int GROUP = 1000;
  private static final int TEAM = 2000;
  private static final AttributeChange CHMOD =
      new AttributeChange(0777, null, null, null, null, null);

  private ServiceTree tree;

  @BeforeEach
  void start() throws IOException {
    tree = new ServiceTree();
  }

  @AfterEach
  void stop() {
    tree.close();
  }

  private InodeId directory(String name, int mode, int uid, int gid) {
    Node node = new Node(mode, uid, gid, new byte[0]);
    return tree.make(InodeId.ROOT, name, FileType.DIRECTORY, node);
  }

  private int make(Program program, InodeId directory, String name, int owner) {
    Node node = new Node(0600, owner, program.known().gid(), new byte[0]);
    return tree.errnoOf(program, () -> tree.make(directory, name, FileType.FILE, node));
  }

  private static Credentials in(int... groups) {
    Set<Integer> all = Arrays.stream(groups).boxed().collect(Collectors.toUnmodifiableSet());
    return new Credentials(USER, GROUP, all, 0, UserNamespace.FIRST, true);
  }

  @Test
  void aNodeThatLiesAboutTheRightsIsRefused() {
    Program program = new Program(in());
    assertThat(make(program, InodeId.ROOT, "new", USER)).isEqualTo(Errno.EACCES.code());
    InodeId own = directory("own", 0700, USER, GROUP);
    InodeId foreign = directory("foreign", 0777, 1, 1);
    assertThat(make(program, own, "new", USER)).isZero();
    assertThat(make(program, own, "of-root", 0)).isEqualTo(Errno.EPERM.code());
    assertThat(tree.errnoOf(program, () -> tree.metadata.setAttributes(foreign, CHMOD)))
        .isEqualTo(Errno.EPERM.code());
    assertThat(tree.errnoOf(program, () -> tree.metadata.setAttributes(own, CHMOD))).isZero();
    tree.metadata.setAttributes(foreign, CHMOD); // as the node itself
  }

  @Test
  void groupsAreFoundOutOnlyForUsersWhoNeedThem() {
    InodeId own = directory("own", 0700, USER, GROUP);
    InodeId shared = directory("shared", 0770, 1, TEAM);
    Program program = new Program(in(TEAM));
    assertThat(make(program, own, "a", USER)).isZero();
    assertThat(program.looks).isZero();
    assertThat(make(program, shared, "a", USER)).isZero();
    assertThat(make(program, shared, "b", USER)).isZero();
    assertThat(program.looks).isEqualTo(2);
    assertThat(make(new Program(in(TEAM + 1)), shared, "c", USER)).isEqualTo(Errno.EACCES.code());
  }

  @Test
  void aProgramThatIsNotKnownIsLeftToItsKernel() {
    InodeId shared = directory("shared", 0770, 1, TEAM);
    assertThat(make(new Program(USER, GROUP, null), shared, "a", USER)).isZero();
    int[] groups = IntStream.range(5000, 70_000).toArray();
    assertThat(make(new Program(in(groups)), shared, "b", USER)).as("in too many groups").isZero();
  }

  /** A command may take away the right to give it. Its reply can get lost. */
  @Test
  void aRepeatedCommandGetsItsFirstReply() {
    var fixture = new ServiceFixture<LocalLog>(LocalLog::new) {};
    try {
      fixture.openSession();
      long directory =
          Tree.inode(
              fixture.call(
                  fixture
                      .numbered()
                      .setOperation(
                          Operation.newBuilder()
                              .setCreate(
                                  Tree.creation(
                                          Tree.ROOT,
                                          "d",
                                          io.regionfs.proto.FileType.FILE_TYPE_DIRECTORY)
                                      .setMode(0700)
                                      .setUid(USER)))));
      Caller caller = Caller.newBuilder().setUid(USER).setGid(GROUP).setComplete(true).build();
      SetAttributes.Builder away = SetAttributes.newBuilder().setInode(directory).setUid(1);
      Request.Builder chown =
          fixture
              .numbered()
              .setCaller(caller.toBuilder().setCapabilities(1)) // CAP_CHOWN
              .setOperation(Operation.newBuilder().setSetAttributes(away.setMode(0)));
      Reply first = fixture.call(chown);
      assertThat(first.getErrno()).isZero();
      assertThat(fixture.call(chown)).isEqualTo(first);
      Remove.Builder remove =
          Remove.newBuilder().setParent(directory).setName(ByteString.copyFromUtf8("x"));
      Request.Builder later =
          fixture
              .numbered()
              .setCaller(caller)
              .setOperation(Operation.newBuilder().setRemove(remove));
      assertThat(Tree.errno(fixture.call(later))).isEqualTo(Errno.ENOENT);
    } finally {
      fixture.close();
    }
  }

  /** IMA does this when a program has written a file. */
  @Test
  void securityModulesSetTheirAttributesForAnybody() {
    InodeId foreign = directory("foreign", 0755, 1, 1);
    Program program = new Program(in());
    assertThat(setXattr(program, foreign, "security.ima")).isZero();
    assertThat(setXattr(program, foreign, "security.capability")).isEqualTo(Errno.EPERM.code());
  }

  private int setXattr(Program program, InodeId inode, String name) {
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    return tree.errnoOf(program, () -> tree.metadata.setXattr(inode, bytes, new byte[1], 0));
  }

  @Test
  void namesThatAreNotThereAreNotAMatterOfPermission() {
    Program program = new Program(in());
    assertThat(tree.errnoOf(program, () -> tree.metadata.unlink(InodeId.ROOT, Name.of("absent"))))
        .isEqualTo(Errno.ENOENT.code());
  }
}
