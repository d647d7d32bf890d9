package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.bytes;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.Victim;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Writes that the times of a file do not show, on a clock that the test moves. */
class EvictionIndexTest {
  private final Tree tree = new Tree();
  private final long cache = inode(tree.directory(ROOT, "cache"));
  private final long file = inode(tree.file(cache, "f"));
  private final EvictionIndex index = new EvictionIndex();

  private List<Victim> expired(EvictionIndex known) {
    EvictionSweep sweep =
        new EvictionSweep(tree.namespace, known, tree.namespace.lastStamp(), (id, layout) -> false);
    for (boolean more = true; more; ) {
      more = sweep.step(tree.namespace);
    }
    return sweep.expired();
  }

  private void pass(int minutes) {
    tree.later(Duration.ofMinutes(minutes));
    inode(tree.set(SetAttributes.newBuilder().setInode(ROOT).setMode(0755)));
  }

  private void change(SetAttributes.Builder change) {
    inode(tree.set(change.setInode(file)));
    index.applied(tree.namespace, tree.history.getLast(), new ChangedInodes());
  }

  @Test
  void aFileWhoseTimeIsSetBackLivesFromThen() {
    assertThat(tree.setXattr(cache, Metadata.TTL, bytes("1h"), 0).getErrno()).isZero();
    assertThat(expired(index)).isEmpty();
    pass(50);
    change(SetAttributes.newBuilder().setMtime(ProtoConversions.time(1)));
    assertThat(index.openedAt(file)).isEqualTo(tree.namespace.lastStamp());

    pass(50);
    assertThat(expired(index)).isEmpty();
    assertThat(expired(new EvictionIndex())).as("under a new leader").isEmpty();

    change(SetAttributes.newBuilder().setMode(0600));
    pass(11);
    assertThat(expired(index)).extracting(Victim::getInode).containsExactly(file);
  }
}
