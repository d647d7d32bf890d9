package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.Command;
import io.regionfs.proto.Dropped;
import io.regionfs.proto.FileType;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Remove;
import io.regionfs.proto.SetCopies;
import io.regionfs.proto.SnapshotHeader;
import io.regionfs.proto.SnapshotRecord;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Beginning, ending and refusing snapshots. */
class SnapshotTest {
  private static final int FILES = 3_000;

  private final MetaReplicaState replicaState = new MetaReplicaState();
  private long inodes = ROOT;

  private static Operation create(String name) {
    return Operation.newBuilder()
        .setCreate(Tree.creation(ROOT, name, FileType.FILE_TYPE_FILE))
        .build();
  }

  private void apply(Operation operation) {
    replicaState.apply(
        Command.newBuilder()
            .setStamp(ProtoConversions.time(++inodes * 1000))
            .setOperation(operation)
            .build());
  }

  private void fill() {
    for (int i = 0; i < FILES; i++) {
      apply(create("f" + i));
    }
  }

  private long fingerprint() {
    return replicaState.read(Namespace::fingerprint);
  }

  @Test
  void onlyOneIsWrittenAtATime() {
    MetaReplicaState.Snapshot first = replicaState.snapshot();
    assertThatThrownBy(replicaState::snapshot).isInstanceOf(IllegalStateException.class);
    first.close();
    first.close();
    replicaState.snapshot().close();
  }

  @Test
  void aSnapshotThatWasGivenUpIsNotWritten() {
    MetaReplicaState.Snapshot given = replicaState.snapshot();
    given.close();
    assertThatThrownBy(() -> given.writeTo(OutputStream.nullOutputStream()))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("given up");
  }

  /** The whole directory is emptied and filled again behind the writer's back. */
  @Test
  void whatIsRemovedMeanwhileIsInTheSnapshot() throws IOException {
    fill();
    long before = fingerprint();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      for (int i = 0; i < FILES; i++) {
        Remove remove = Remove.newBuilder().setParent(ROOT).setName(Tree.bytes("f" + i)).build();
        apply(Operation.newBuilder().setRemove(remove).build());
        apply(create("f" + i));
      }
      snapshot.writeTo(bytes);
    }
    long after = fingerprint();
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(fingerprint()).isEqualTo(before).isNotEqualTo(after);
    assertThat(replicaState.<Integer>read(namespace -> namespace.inodes().count()))
        .isEqualTo(FILES + 1);
  }

  @Test
  void deadInodesAreAsTheyWereToo() throws IOException {
    fill();
    remove(0, 2_000);
    long before = fingerprint();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      remove(2_000, FILES);
      Dropped.Builder dropped = Dropped.newBuilder().setNode(Tree.HOME);
      for (long inode = 1; inode < FILES; inode += 3) {
        dropped.addInodes(inode);
      }
      apply(Operation.newBuilder().setDropped(dropped).build());
      snapshot.writeTo(bytes);
    }
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(fingerprint()).isEqualTo(before);
    List<Long> dead = replicaState.read(namespace -> namespace.inodes().dead(Tree.HOME, FILES));
    assertThat(dead).hasSize(2_000);
  }

  /** Such a file dies at several hosts, and each drops it when it likes. */
  @Test
  void aFileWithCopiesThatDiesMeanwhileIsAsItWas() throws IOException {
    for (int node = 1; node <= 3; node++) {
      apply(Tree.joining("n" + node, node));
    }
    apply(create("f"));
    long file = replicaState.<Long>read(Namespace::lastInode);
    SetCopies copies =
        SetCopies.newBuilder().setInode(file).setHome(Tree.HOME).addCopies(2).addCopies(3).build();
    apply(Operation.newBuilder().setSetCopies(copies).build());
    long before = fingerprint();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      Remove remove = Remove.newBuilder().setParent(ROOT).setName(Tree.bytes("f")).build();
      apply(Operation.newBuilder().setRemove(remove).build());
      Dropped dropped = Dropped.newBuilder().setNode(2).addInodes(file).build();
      apply(Operation.newBuilder().setDropped(dropped).build());
      snapshot.writeTo(bytes);
    }
    List<Long> dead = replicaState.read(namespace -> namespace.inodes().dead(3, FILES));
    assertThat(dead).containsExactly(file);
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(fingerprint()).isEqualTo(before);
  }

  /** Who waits is granted in the restored state too, and deadlocks are found there. */
  @Test
  void locksAreAsTheyWere() throws IOException {
    Tree tree = new Tree();
    LockTable locks = new LockTable(tree);
    long file = locks.file("f");
    locks.lock(file, 1, 1, LockKind.LOCK_KIND_EXCLUSIVE, 0, 9, 0);
    locks.lock(file, 2, 1, LockKind.LOCK_KIND_SHARED, 5, 20, 7);
    tree.history.forEach(replicaState::apply);
    long before = fingerprint();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    int done = tree.history.size();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      locks.lock(file, 1, 1, LockKind.LOCK_KIND_UNLOCK, 0, 9, 0);
      tree.history.subList(done, tree.history.size()).forEach(replicaState::apply);
      snapshot.writeTo(bytes);
    }
    long after = fingerprint();
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(fingerprint()).isEqualTo(before).isNotEqualTo(after);
    assertThat(replicaState.<Integer>read(LockTable::total)).isEqualTo(2);
    tree.history.subList(done, tree.history.size()).forEach(replicaState::apply);
    assertThat(fingerprint()).isEqualTo(after);
  }

  private void remove(int from, int to) {
    for (int i = from; i < to; i++) {
      Remove remove = Remove.newBuilder().setParent(ROOT).setName(Tree.bytes("f" + i)).build();
      apply(Operation.newBuilder().setRemove(remove).build());
    }
  }

  @Test
  void beginningAnewForgetsEverything() {
    long empty = fingerprint();
    fill();
    assertThat(fingerprint()).isNotEqualTo(empty);
    replicaState.reset();
    assertThat(fingerprint()).isEqualTo(empty);
  }

  /** An engine that installs a snapshot, or begins anew, may be writing another one. */
  @Test
  void restoringDoesNotDisturbASnapshotUnderWay() throws IOException {
    fill();
    long before = fingerprint();
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      replicaState.reset();
      apply(create("other"));
      snapshot.writeTo(bytes);
    }
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(fingerprint()).isEqualTo(before);
  }

  @Test
  void anUnknownVersionIsNamed() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    SnapshotRecord.newBuilder()
        .setHeader(SnapshotHeader.newBuilder().setVersion(9))
        .build()
        .writeDelimitedTo(bytes);
    assertThatThrownBy(() -> replicaState.restore(new ByteArrayInputStream(bytes.toByteArray())))
        .isInstanceOf(IOException.class)
        .hasMessage("the snapshot has format version 9, this program reads version 2");
  }

  @Test
  void anEmptyFileIsCutOff() {
    assertThatThrownBy(() -> replicaState.restore(new ByteArrayInputStream(new byte[0])))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("cut off after 0 records");
  }
}
