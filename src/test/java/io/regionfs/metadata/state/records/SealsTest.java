package io.regionfs.metadata.state.records;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import org.junit.jupiter.api.Test;

/** A node that knows no seals would write sealed files in a delegated directory. */
class SealsTest {
  private static final long ROOT = InodeId.ROOT.value();
  private static final int NODE = 1;
  private static final long JOURNAL = 77;

  private final Tree tree = new Tree();
  private final long directory;

  SealsTest() {
    tree.join("a", 1);
    directory = tree.directory(ROOT, "models").getAttributes().getInode();
  }

  private void seal(long inode) {
    assertThat(tree.setXattr(inode, Metadata.SEALED, ByteString.copyFromUtf8("1"), 0).getErrno())
        .isZero();
  }

  private long acquire(boolean knowsSeals) {
    Acquire.Builder acquire =
        Acquire.newBuilder()
            .setNode(NODE)
            .setJournal(JOURNAL)
            .setDirectory(directory)
            .setKnowsSeals(knowsSeals);
    return tree.run(Operation.newBuilder().setAcquire(acquire)).getAcquired().getDirectory();
  }

  private boolean isDelegatedWhenMade(String name, boolean knowsSeals) {
    return tree.create(
            Tree.creation(directory, name, FileType.FILE_TYPE_DIRECTORY)
                .setDelegateTo(NODE)
                .setJournal(JOURNAL)
                .setKnowsSeals(knowsSeals))
        .hasDelegation();
  }

  @Test
  void anOldNodeGetsNoDirectoryWithASealedFile() {
    seal(tree.file(directory, "weights").getAttributes().getInode());
    assertThat(acquire(false)).isZero();
    assertThat(acquire(true)).isEqualTo(directory);
  }

  @Test
  void anOldNodeGetsNoNewDirectoryThatSeals() {
    seal(directory);
    assertThat(isDelegatedWhenMade("old", false)).isFalse();
    assertThat(isDelegatedWhenMade("new", true)).isTrue();
  }
}
