package io.regionfs.metadata.state.legacy;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.errno;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.Tree;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.MoveFile;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetCopies;
import io.regionfs.proto.SetXattr;
import io.regionfs.proto.TakeHome;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Which hosts have copies of a file, and when one of them becomes its home. */
class LegacyLayoutCommandsTest {
  private static final int HOME = Tree.HOME;

  private final Tree tree = new Tree();

  @BeforeEach
  void join() {
    for (int host = 1; host <= 3; host++) {
      join(host, true);
    }
  }

  private void join(int key, boolean knowsCopies) {
    AddNode node =
        AddNode.newBuilder()
            .setName("host" + key)
            .setKey(key)
            .setRpcAddress("127.0.0.1:" + key)
            .setDataAddress("127.0.0.1:" + key)
            .setFollowsFiles(true)
            .setKnowsCopies(knowsCopies)
            .setStaysForCopies(knowsCopies)
            .build();
    assertThat(tree.run(Operation.newBuilder().setAddNode(node)).getErrno()).isZero();
  }

  private void end(int host) {
    tree.run(Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(host)));
  }

  private Attributes attributes(long file) {
    return tree.namespace.query(Query.newBuilder().setAttributesOf(file).build()).getAttributes();
  }

  private Reply copies(long file, int home, Integer... hosts) {
    return tree.run(
        Operation.newBuilder()
            .setSetCopies(
                SetCopies.newBuilder().setInode(file).setHome(home).addAllCopies(List.of(hosts))));
  }

  private Reply take(long file, int from, int to) {
    return tree.run(
        Operation.newBuilder()
            .setTakeHome(TakeHome.newBuilder().setInode(file).setFrom(from).setTo(to)));
  }

  @Test
  void aCopyReplacesAHomeThatHasEnded() {
    long file = inode(tree.file(ROOT, "file"));
    assertThat(errno(copies(file, HOME, 2))).isEqualTo(Errno.of(0));
    assertThat(attributes(file).getCopiesList()).containsExactly(2);
    assertThat(errno(take(file, HOME, 2))).as("the home is alive").isEqualTo(Errno.EBUSY);
    end(HOME);
    assertThat(errno(take(file, HOME, 3))).as("it has no copy").isEqualTo(Errno.ESTALE);
    Attributes now = take(file, HOME, 2).getAttributes();
    assertThat(now.getHome()).isEqualTo(2);
    assertThat(now.getCopiesList()).isEmpty();
    assertThat(errno(copies(file, HOME, 3))).as("of the former home").isEqualTo(Errno.ESTALE);
  }

  @Test
  void aHostIsNotForgottenWhileItHasCopies() {
    long replaced = inode(tree.file(ROOT, "replaced"));
    copies(replaced, HOME, 2);
    copies(inode(tree.file(ROOT, "removed")), HOME, 2, 3);
    end(2);
    Operation.Builder forget = Operation.newBuilder().setForgetNode(2);

    assertThat(errno(tree.run(forget))).isEqualTo(Errno.ENOTEMPTY);
    copies(replaced, HOME, 3);
    assertThat(tree.run(forget).getDetail()).contains("copies of 1 files");
    tree.unlink(ROOT, "removed");
    assertThat(tree.run(forget).getErrno()).isZero();
  }

  @Test
  void aHostWithCopiesKeepsItsNumberAfterDays() {
    copies(inode(tree.file(ROOT, "file")), HOME, 2);
    end(2);
    end(3);
    tree.later(Duration.ofDays(2));

    join(4, true);

    assertThat(tree.namespace.nodes().all())
        .extracting(Nodes.Member::id)
        .containsExactly(HOME, 2, 4);
  }

  @Test
  void otherCopiesCountOnlyForAHomeThatAdoptsThem() {
    long adopted = inode(tree.file(ROOT, "adopted"));
    long other = inode(tree.file(ROOT, "other"));
    copies(adopted, HOME, 2, 3);
    copies(other, HOME, 2, 3);
    end(HOME);

    TakeHome.Builder take =
        TakeHome.newBuilder().setInode(adopted).setFrom(HOME).setTo(2).setAdoptsCopies(true);
    assertThat(tree.run(Operation.newBuilder().setTakeHome(take)).getAttributes().getCopiesList())
        .containsExactly(3);
    assertThat(take(other, HOME, 2).getAttributes().getCopiesList()).isEmpty();
  }

  @Test
  void aHomeThatHandsOverToACopyKeepsOne() {
    long file = inode(tree.file(ROOT, "file"));
    copies(file, HOME, 2, 3);

    MoveFile.Builder move =
        MoveFile.newBuilder()
            .setInode(file)
            .setFrom(HOME)
            .setTo(2)
            .setCtime(attributes(file).getCtime());
    Attributes now = tree.run(Operation.newBuilder().setMoveFile(move)).getAttributes();

    assertThat(now.getHome()).isEqualTo(2);
    assertThat(now.getCopiesList()).containsExactly(3, HOME);
  }

  @Test
  void onlyLivingHostsGetCopies() {
    long file = inode(tree.file(ROOT, "file"));
    end(3);
    assertThat(errno(copies(file, HOME, 2, 3))).isEqualTo(Errno.ENXIO);
    assertThat(errno(copies(file, HOME, HOME))).isEqualTo(Errno.ENXIO);
    join(4, false);
    Reply refused = copies(file, HOME, 2);
    assertThat(errno(refused)).isEqualTo(Errno.EOPNOTSUPP);
    assertThat(refused.getDetail()).contains("host4").contains("upgrade");
  }

  @Test
  void allHostsHearThatAFileIsGone() {
    long file = inode(tree.file(ROOT, "file"));
    copies(file, HOME, 2, 3);
    assertThat(tree.unlink(ROOT, "file").getErrno()).isZero();
    for (int host : new int[] {HOME, 2, 3}) {
      assertThat(tree.namespace.inodes().dead(host, 10)).containsExactly(file);
    }
  }

  @Test
  void newInodesInheritTheNumber() {
    long directory = inode(tree.directory(ROOT, "directory"));
    SetXattr two =
        SetXattr.newBuilder()
            .setInode(directory)
            .setName(ByteString.copyFromUtf8(Metadata.REPLICAS))
            .setValue(ByteString.copyFromUtf8("2"))
            .build();
    assertThat(tree.run(Operation.newBuilder().setSetXattr(two)).getErrno()).isZero();
    long below = inode(tree.directory(directory, "below"));
    assertThat(attributes(inode(tree.file(below, "file"))).getReplicas()).isEqualTo(2);
    assertThat(attributes(inode(tree.file(ROOT, "file"))).getReplicas()).isZero();
  }
}
