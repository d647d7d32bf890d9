package io.regionfs.metadata.state.commands;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.bytes;
import static io.regionfs.metadata.state.Tree.errno;
import static io.regionfs.metadata.state.Tree.inode;
import static io.regionfs.proto.EvictReason.EVICT_REASON_AGE;
import static io.regionfs.proto.EvictReason.EVICT_REASON_LOST;
import static io.regionfs.proto.EvictReason.EVICT_REASON_ROOM;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.EvictionIndex;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.Caller;
import io.regionfs.proto.Evict;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.RemoveXattr;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.Victim;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What happens between the leader's choice of a file and the command that removes it. */
class EvictCommandTest {
  private final Tree tree = new Tree();
  private final long cache = inode(tree.directory(ROOT, "cache"));
  private final long below = inode(tree.directory(cache, "below"));
  private final long file = inode(tree.file(below, "f"));

  @BeforeEach
  void letEvict() {
    set(cache, Metadata.EVICT, "lru");
    set(cache, Metadata.TTL, "1h");
  }

  private void set(long inode, String name, String value) {
    assertThat(tree.setXattr(inode, name, bytes(value), 0).getErrno()).isZero();
  }

  /** Returns whether the file has lost a name. */
  private boolean evict(EvictReason reason, String... names) {
    Victim.Builder victim = Victim.newBuilder().setInode(file);
    for (String name : names) {
      victim.addNamesBuilder().setParent(below).setName(bytes(name));
    }
    Reply reply =
        tree.run(
            Operation.newBuilder()
                .setEvict(Evict.newBuilder().setReason(reason).addVictims(victim)));
    return reply.getEvicted().getInodesList().contains(file);
  }

  private void assertSafe() {
    tree.later(Duration.ofDays(1));
    for (EvictReason reason : List.of(EVICT_REASON_ROOM, EVICT_REASON_AGE, EVICT_REASON_LOST)) {
      assertThat(evict(reason, "f")).as("%s", reason).isFalse();
    }
    assertThat(tree.exists(file)).isTrue();
  }

  private void chown(long inode, int uid, int mode) {
    inode(tree.set(SetAttributes.newBuilder().setInode(inode).setUid(uid).setMode(mode)));
  }

  @Test
  void aFileThatWasRenamedOutStaysAndSoDoesItsSuccessor() {
    inode(tree.rename(below, "f", ROOT, "f"));
    long successor = inode(tree.file(below, "f"));
    assertSafe();
    assertThat(tree.exists(successor)).isTrue();
  }

  @Test
  void aDirectoryThatWasRenamedOutKeepsItsFiles() {
    inode(tree.rename(cache, "below", ROOT, "below"));
    assertSafe();
  }

  @Test
  void aNestedDirectorySwitchesEverythingOff() {
    set(below, Metadata.EVICT, "off");
    assertSafe();
  }

  @Test
  void aPinnedDirectoryKeepsItsFiles() {
    set(below, Metadata.PINNED, "1");
    assertSafe();
  }

  @Test
  void aPinnedFileStays() {
    set(file, Metadata.PINNED, "1");
    assertSafe();
  }

  @Test
  void attributesOfUsersMeanNothing() {
    long plain = inode(tree.directory(ROOT, "plain"));
    set(plain, "user." + Metadata.EVICT, "lru");
    set(plain, "user." + Metadata.TTL, "1s");
    inode(tree.rename(cache, "below", plain, "below"));
    assertSafe();
  }

  @Test
  void whatTheOwnerCouldNotRemoveStays() {
    chown(file, 9, 0600);
    chown(below, 9, 0755);
    assertSafe();
    chown(below, 9, 01777);
    assertSafe();
    chown(below, 9, 0775);
    assertThat(evict(EVICT_REASON_ROOM, "f")).isTrue();
  }

  @Test
  void onlyTheOwnerChangesTheAttributesOfADirectory() {
    chown(cache, 7, 0777);
    for (String name : List.of(Metadata.EVICT, Metadata.TTL, Metadata.PINNED)) {
      Operation remove =
          Operation.newBuilder()
              .setRemoveXattr(RemoveXattr.newBuilder().setInode(cache).setName(bytes(name)))
              .build();
      assertThat(
              tree.namespace.refusal(
                  Caller.newBuilder().setUid(9).build(), CommandDescription.of(remove)))
          .isNotNull();
      assertThat(
              tree.namespace.refusal(
                  Caller.newBuilder().setUid(7).build(), CommandDescription.of(remove)))
          .isNull();
    }
  }

  @Test
  void aFileWithANameOutsideLosesOnlyItsExpiredName() {
    inode(tree.link(file, ROOT, "outside"));
    assertThat(evict(EVICT_REASON_ROOM, "f", "f")).isFalse();
    tree.later(Duration.ofHours(1));
    assertThat(evict(EVICT_REASON_AGE, "f")).isTrue();
    assertThat(inode(tree.lookup(ROOT, "outside"))).isEqualTo(file);
  }

  @Test
  void allNamesInsideGoTogether() {
    inode(tree.link(file, below, "g"));
    assertThat(evict(EVICT_REASON_ROOM, "f")).isFalse();
    assertThat(evict(EVICT_REASON_ROOM, "f", "g")).isTrue();
    assertThat(tree.exists(file)).isFalse();
  }

  @Test
  void aTimeThatAProgramSetsMakesNoFileOlder() {
    inode(tree.set(SetAttributes.newBuilder().setInode(file).setMtime(ProtoConversions.time(1))));
    assertThat(evict(EVICT_REASON_AGE, "f")).isFalse();
  }

  @Test
  void anOpenFileLosesItsNameOnlyWithItsHost() {
    int node = tree.join("reader", 1).getJoined().getNode();
    inode(tree.open(file, node, false));
    tree.later(Duration.ofDays(1));
    assertThat(evict(EVICT_REASON_ROOM, "f")).isFalse();
    assertThat(evict(EVICT_REASON_AGE, "f")).isFalse();
    assertThat(evict(EVICT_REASON_LOST, "f")).isTrue();
    assertThat(tree.exists(file)).isTrue();
  }

  private boolean evictsLeftover(long inode, String name) {
    Victim.Builder victim = Victim.newBuilder().setInode(inode);
    victim.addNamesBuilder().setParent(cache).setName(bytes(name));
    Evict.Builder evict = Evict.newBuilder().setReason(EVICT_REASON_ROOM).addVictims(victim);
    return tree.run(Operation.newBuilder().setEvict(evict)).getEvicted().getInodesCount() > 0;
  }

  @Test
  void onlyAnEmptiedDirectoryWithoutSettingsIsEvicted() {
    assertThat(evictsLeftover(inode(tree.directory(cache, "unused")), "unused")).isFalse();
    assertThat(evictsLeftover(below, "below")).isFalse();
    tree.unlink(below, "f");
    tree.quota(below, 5);
    assertThat(evictsLeftover(below, "below")).isFalse();
    tree.quota(below, 0);
    assertThat(evictsLeftover(below, "below")).isTrue();

    long pinned = inode(tree.directory(cache, "pinned"));
    tree.file(pinned, "f");
    tree.unlink(pinned, "f");
    set(pinned, Metadata.PINNED, "1");
    assertThat(evictsLeftover(pinned, "pinned")).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "below/gone, true",
    "../cache/./gone/x, true",
    "/mnt/regions/cache/below/gone, true",
    "below/f, false",
    "below, false",
    "/mnt/regions/cache/below/f, false",
    "../outside, false",
    "../../cache/gone, false",
    "/usr/lib/gone, false"
  })
  void onlyALinkToAMissingNameInsideIsEvicted(String target, boolean evicted) {
    long link =
        inode(
            tree.create(
                Tree.creation(cache, "link", FileType.FILE_TYPE_SYMLINK).setTarget(bytes(target))));
    assertThat(evictsLeftover(link, "link")).isEqualTo(evicted);
  }

  @Test
  void aLivingOldNodeKeepsEvictionOff() {
    inode(tree.join("old", 1));
    Reply refusal = tree.setXattr(below, Metadata.EVICT, bytes("lru"), 0);
    assertThat(errno(refusal)).isEqualTo(Errno.EOPNOTSUPP);
    assertThat(refusal.getDetail()).contains("host old");
    set(below, Metadata.EVICT, "off");
  }

  @Test
  void aSnapshotKnowsWhichDirectoriesEvict() throws IOException {
    MetaReplicaState written = new MetaReplicaState();
    tree.history.forEach(written::apply);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = written.snapshot()) {
      snapshot.writeTo(bytes);
    }
    MetaReplicaState restored = new MetaReplicaState();
    restored.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(restored.<Boolean>read(names -> EvictionIndex.covers(names, below))).isTrue();
  }
}
