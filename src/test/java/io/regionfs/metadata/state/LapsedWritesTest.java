package io.regionfs.metadata.state;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.CommandRevision;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.Operation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LapsedWritesTest {
  private static final int WRITER = 1;
  private static final int OTHER = 2;

  private final Tree tree = new Tree();
  private long file;

  @BeforeEach
  void aNodeWritesAFile() {
    tree.revision = CommandRevision.LATEST;
    joinAfter(0);
    tree.join("other", 22);
    file = Tree.inode(tree.file(Tree.ROOT, "f"));
    tree.open(file, WRITER, true);
  }

  private void joinAfter(long lostLeases) {
    Operation.Builder join = Tree.joining("writer", 11).toBuilder();
    join.getAddNodeBuilder().setLostLeases(lostLeases);
    tree.run(join);
  }

  private Operation.Builder end() {
    return Operation.newBuilder()
        .setEndLapsedWrites(
            requireNonNull(tree.namespace.nodes().find(WRITER)).endOfLapsedWrites());
  }

  private boolean trySettle() {
    tree.settle(Tree.values(file, 5, 1));
    return tree.namespace.isSettled(file);
  }

  @Test
  void aLateReportDoesNotCountForTheNextLostLease() {
    Operation.Builder late = end();
    tree.expire(WRITER);
    tree.run(late);
    joinAfter(1);
    tree.run(late);
    assertThat(trySettle()).isFalse();
    tree.run(end());
    assertThat(trySettle()).isTrue();
  }

  @Test
  void anotherWritersValuesMayBeFromBeforeTheLastWrite() {
    tree.expire(WRITER);
    tree.open(file, OTHER, true);
    tree.run(end());
    tree.closeWrite(file, OTHER, Tree.values(file, 5, 1));
    assertThat(tree.namespace.isSettled(file)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      ints = {CommandRevision.FENCES_LAPSED_WRITES - 1, CommandRevision.FENCES_LAPSED_WRITES})
  void aNewOpenEndsThemOnlyInOldLogs(int revision) {
    tree.revision = revision;
    joinAfter(1);
    tree.open(file, WRITER, true);
    tree.closeWrite(file, WRITER, Tree.values(file, 5, 1));
    assertThat(trySettle()).isEqualTo(revision < CommandRevision.FENCES_LAPSED_WRITES);
  }

  @Test
  void aNodeThatHasLeftWritesNoMore() {
    tree.run(
        Operation.newBuilder()
            .setExpireNode(ExpireNode.newBuilder().setNode(WRITER).setLeft(true)));
    assertThat(trySettle()).isTrue();
  }

  @Test
  void oldLogsHaveNone() {
    tree.revision = CommandRevision.KEEPS_LAPSED_WRITES - 1;
    joinAfter(1);
    tree.open(file, WRITER, true);
    tree.expire(WRITER);
    assertThat(trySettle()).isTrue();
  }

  @Test
  void aSnapshotHasThem() throws IOException {
    tree.expire(WRITER);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (SnapshotWriter writer =
        new SnapshotWriter(new ReentrantReadWriteLock(), tree.namespace, 10)) {
      writer.writeTo(bytes);
    }
    Namespace read = SnapshotReader.read(new ByteArrayInputStream(bytes.toByteArray()));
    assertThat(read.unsettled(file, 1)).isEmpty();
    assertThat(read.nodes().records()).isEqualTo(tree.namespace.nodes().records());
  }
}
