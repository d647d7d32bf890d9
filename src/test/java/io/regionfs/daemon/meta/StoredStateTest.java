package io.regionfs.daemon.meta;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.StoredState;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.server.raft.RaftLog;
import io.regionfs.metadata.state.LockTable;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.FileType;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.XattrQuery;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Today's metadata service on what that of earlier releases has written. */
class StoredStateTest {
  /** Of all names, attributes, opens, locks, members and answers, as the first release had them. */
  private static final long FINGERPRINT_OF_LOG = 0x3138209cc0a93bf2L;

  private static final long FINGERPRINT_OF_SNAPSHOT = 0x2e18316811ea3a4L;

  private static final long FINGERPRINT_OF_0_3_0 = 0x20bf0906ea6fcaf2L;
  private static final long FINGERPRINT_OF_0_4_0 = 0xe18e87e7a52ab0deL;
  private static final long FINGERPRINT_OF_0_5_0 = 0xeed35f1c3d799feL;
  private static final long FINGERPRINT_OF_0_6_0 = 0x7215d42c9805b81fL;
  private static final long FINGERPRINT_OF_0_7_0 = 0x79bf1e8fd0c822d6L;
  private static final long FINGERPRINT_OF_0_8_0 = 0xe6e3988fc1f09da5L;
  private static final long FINGERPRINT_OF_0_9_0 = 0x7014b6b21cfa3aaL;
  private static final long FINGERPRINT_OF_0_10_0 = 0xd2aa6635dd4c0ccdL;

  private static final long EXPORTED = 35;
  private static final long UNLINKED = 36;
  private static final long LOCKED = 37;

  @TempDir private Path directory = Path.of("");

  @BeforeEach
  void unpack() throws IOException, InterruptedException {
    StoredState.FIRST_RELEASE.unpack(directory);
  }

  /** Opens a replica's directory, and looks at its state when it leads. */
  private void open(String name, Consumer<Namespace> look) throws Exception {
    open(name, log -> {}, look);
  }

  /**
   * @param use what is done before the look
   */
  private void open(String name, LogUser use, Consumer<Namespace> look) throws Exception {
    Path state = directory.resolve(name);
    MetaReplicaIdentity identity = MetaReplicaIdentity.in(state, 1, "127.0.0.1:7931");
    MetaReplicaState replicaState = new MetaReplicaState();
    try (RaftLog log = RaftLog.open(MetadataReplica.alone(state, identity), replicaState)) {
      Polling.await(() -> log.leadership().leads());
      use.use(log);
      replicaState.read(namespace -> {
        look.accept(namespace);
        return true;
      });
    }
  }

  @Test
  void theLogGivesWhatItGave() throws Exception {
    String tree = expected("log");
    open("log", state -> check(state, FINGERPRINT_OF_LOG, tree));
  }

  @Test
  void theSnapshotAndWhatFollowsGiveWhatTheyGave() throws Exception {
    String tree = expected("snapshot");
    open("snapshot", state -> check(state, FINGERPRINT_OF_SNAPSHOT, tree));
  }

  @Test
  void theSecondReleaseKeepsItsNamesLinksAndAttributes() throws Exception {
    StoredState.RELEASE_0_2_0.unpack(Files.createDirectory(directory.resolve("release")));
    open(
        "release/log",
        state ->
            assertThat(tree(state))
                .contains("/tree/sub/f1: ", "/tree/moved: ", "/late/f: ", " -> tree/sub/f1")
                .containsPattern("/tree/sub/f2: \\d+ FILE 600 ")
                .containsPattern("/link: .* links 2 size 300000 .* user.note=4#")
                .doesNotContain("/f3"));
  }

  @Test
  void theLogAndTheSnapshotOfTheThirdReleaseGiveWhatTheyGave() throws Exception {
    openBoth(
        StoredState.RELEASE_0_3_0,
        state -> assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_3_0));
  }

  @Test
  void theFourthReleaseKeepsItsLocksRightsAndDelegations() throws Exception {
    openBoth(
        StoredState.RELEASE_0_4_0,
        state -> {
          assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_4_0);
          assertThat(LockTable.count(state, 2)).isEqualTo(3);
          assertThat(state.inodes().lockRights().holder(3)).isEqualTo(2);
          assertThat(state.isGone(4)).isFalse();
          assertThat(state.inodes().delegations().holder(6)).isEqualTo(1);
          assertThat(LockTable.count(state, 6)).isEqualTo(1);
        });
  }

  @Test
  void theFifthReleaseKeepsItsLockMarksAndReservedTrees() throws Exception {
    Query blocked = Query.newBuilder().setBlockedPaths(Ping.getDefaultInstance()).build();
    openBoth(
        StoredState.RELEASE_0_5_0,
        state -> {
          assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_5_0);
          assertThat(state.inodes().lockMarks().of(2)).map(LockMark::getNode).containsExactly(1, 2);
          assertThat(state.inodes().lockMarks().of(3)).map(LockMark::getNode).containsExactly(2);
          assertThat(state.isGone(4)).isFalse();
          assertThat(state.inodes().delegations().holder(5)).isEqualTo(1);
          assertThat(state.query(blocked).getBlockedPaths().getPathsList())
              .map(tree -> tree.getHost() + ":" + tree.getPath().toStringUtf8())
              .containsExactly("host-3:/private");
        });
  }

  @Test
  void theSixthReleaseKeepsItsCacheOfABucket() throws Exception {
    Query caches = Query.newBuilder().setCachesAfter(0).build();
    openBoth(
        StoredState.RELEASE_0_6_0,
        state -> {
          assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_6_0);
          assertThat(state.query(caches).getCaches().getCachesList())
              .map(one -> one.getRecord().getOrigin() + " " + one.getRecord().getBucket().getUrl())
              .containsExactly("s3://data/set http://127.0.0.1:9000");
        });
  }

  @Test
  void theLogAndTheSnapshotOfTheSeventhReleaseGiveWhatTheyGave() throws Exception {
    openBoth(
        StoredState.RELEASE_0_7_0,
        state -> assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_7_0));
  }

  @Test
  void theEighthReleaseKeepsItsCacheOfADirectory() throws Exception {
    Query caches = Query.newBuilder().setCachesAfter(0).build();
    openBoth(
        StoredState.RELEASE_0_8_0,
        state -> {
          assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_8_0);
          assertThat(state.query(caches).getCaches().getCachesList()).hasSize(1);
          assertThat(tree(state)).contains("/cache/sample: ", "/stripes/two: ", "/sealed/one: ");
        });
  }

  @Test
  void theNinthReleaseKeepsItsWritableCacheWithTheNewFile() throws Exception {
    openBoth(
        StoredState.RELEASE_0_9_0,
        state -> {
          assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_9_0);
          assertThat(tree(state))
              .contains("/cache/train/sparse: ", "/cache/train/index: ", "/stripes/two: ")
              .doesNotContain("left-out.tmp");
          assertThat(state.hasMetOldEntries()).isFalse();
        });
  }

  @Test
  void theTenthReleaseKeepsTheChangesOfItsWritableCache() throws Exception {
    openBoth(
        StoredState.RELEASE_0_10_0,
        state -> {
          assertThat(state.fingerprint()).isEqualTo(FINGERPRINT_OF_0_10_0);
          assertThat(tree(state))
              .contains("/cache/moved: ", "/cache/train/index: ", "/cache/train/large: ")
              .containsPattern("/cache/train/changed: .* size 13 ")
              .doesNotContain("/cache/old", "/cache/train/removed", "/cache/train/renamed");
          assertThat(state.inodes().hiddenNames().records()).hasSize(2);
          assertThat(state.hasMetOldEntries()).isFalse();
        });
  }

  /** Looks at the state of the snapshot, and at that of the log. */
  private void openBoth(StoredState release, Consumer<Namespace> look) throws Exception {
    Path stored = Files.createDirectory(directory.resolve("release"));
    release.unpack(stored);
    MetaReplicaState restored = new MetaReplicaState();
    try (InputStream snapshot = Files.newInputStream(stored.resolve("snapshot"))) {
      restored.restore(snapshot);
    }
    look.accept(restored.read(state -> state));
    open("release/log", look);
  }

  private interface LogUser {
    void use(RaftLog log) throws Exception;
  }

  /** What the first release had no types for is made beside its files, and found in a snapshot. */
  @Test
  void filesOfLaterTypesAreAddedToIt() throws Exception {
    String tree = expected("log");
    int device = 0x12345678;
    open(
        "log",
        log -> {
          make(log, 1_001, FileType.FILE_TYPE_FIFO, 0);
          make(log, 1_002, FileType.FILE_TYPE_SOCKET, 0);
          make(log, 1_003, FileType.FILE_TYPE_BLOCK_DEVICE, device);
          log.snapshot().get(60, TimeUnit.SECONDS);
        },
        state -> assertThat(tree(state)).startsWith(tree));
    open(
        "log",
        state -> {
          assertThat(tree(state))
              .startsWith(tree)
              .contains("/1001: 1001 FIFO 600", "/1002: 1002 SOCKET 600")
              .contains("/1003: 1003 BLOCK_DEVICE 600");
          Reply made = state.query(Query.newBuilder().setAttributesOf(1_003).build());
          assertThat(made.getAttributes().getDevice()).isEqualTo(device);
        });
  }

  private static void make(RaftLog log, long inode, FileType type, int device) throws Exception {
    Create create =
        Create.newBuilder()
            .setParent(1)
            .setName(ByteString.copyFromUtf8(Long.toString(inode)))
            .setType(type)
            .setMode(0600)
            .setDevice(device)
            .build();
    Command command =
        Command.newBuilder()
            .setNewInode(inode)
            .setOperation(Operation.newBuilder().setCreate(create))
            .build();
    Reply made = log.propose(command, log.leadership().term()).get(60, TimeUnit.SECONDS);
    assertThat(made.getErrno()).as(made.getDetail()).isZero();
  }

  private static void check(Namespace state, long fingerprint, String tree) {
    assertThat(tree(state)).isEqualTo(tree);
    assertThat(state.fingerprint()).isEqualTo(fingerprint);
    Reply unlinked = state.query(Query.newBuilder().setAttributesOf(UNLINKED).build());
    assertThat(unlinked.getErrno()).isZero();
    assertThat(unlinked.getAttributes().getLinks()).isZero();
    assertThat(LockTable.of(state, LOCKED).getHeldList())
        .anyMatch(lock -> lock.getFirst() == 20 && lock.getLast() >= 25);
    Reply exported = state.query(Query.newBuilder().setExportOf(EXPORTED).build());
    assertThat(exported.getExports().getExportsList()).hasSize(1);
  }

  private static String expected(String name) throws IOException {
    var resource = StoredStateTest.class.getResource("/format-1/" + name + ".txt");
    return Files.readString(Path.of(Objects.requireNonNull(resource).getPath()));
  }

  /** One line for each name: path, attributes, extended attributes. */
  private static String tree(Namespace state) {
    StringBuilder text = new StringBuilder();
    add(state, 1, "", text);
    return text.toString();
  }

  private static void add(Namespace state, long directory, String path, StringBuilder text) {
    ListQuery list = ListQuery.newBuilder().setDirectory(directory).setAttributes(true).build();
    Reply page = state.query(Query.newBuilder().setList(list).build());
    assertThat(page.getPage().getLast()).isTrue();
    for (DirectoryEntry entry : page.getPage().getEntriesList()) {
      String name = path + "/" + entry.getName().toString(StandardCharsets.UTF_8);
      text.append(name).append(line(entry.getAttributes())).append(target(state, entry));
      state
          .query(Query.newBuilder().setXattrNamesOf(entry.getInode()).build())
          .getNames()
          .getNamesList()
          .forEach(xattr -> {
            XattrQuery query =
                XattrQuery.newBuilder().setInode(entry.getInode()).setName(xattr).build();
            Reply value = state.query(Query.newBuilder().setXattr(query).build());
            text.append(' ').append(xattr.toString(StandardCharsets.UTF_8)).append('=');
            text.append(value.getValue().size()).append('#').append(hash(value));
          });
      text.append('\n');
      if (entry.getType() == FileType.FILE_TYPE_DIRECTORY) {
        add(state, entry.getInode(), name, text);
      }
    }
  }

  private static String hash(Reply value) {
    return Integer.toHexString(Arrays.hashCode(value.getValue().toByteArray()));
  }

  private static String line(Attributes one) {
    return ": %d %s %o %d:%d links %d size %d memory %d modified %d%s"
        .formatted(
            one.getInode(),
            one.getType().name().substring("FILE_TYPE_".length()),
            one.getMode(),
            one.getUid(),
            one.getGid(),
            one.getLinks(),
            one.getSize(),
            one.getAllocatedBytes(),
            ProtoConversions.nanos(one.getMtime()),
            one.getAtHome() ? " at home" : "");
  }

  private static String target(Namespace state, DirectoryEntry entry) {
    return entry.getType() == FileType.FILE_TYPE_SYMLINK
        ? " -> "
            + state
                .query(Query.newBuilder().setLinkTargetOf(entry.getInode()).build())
                .getValue()
                .toString(StandardCharsets.UTF_8)
        : "";
  }
}
