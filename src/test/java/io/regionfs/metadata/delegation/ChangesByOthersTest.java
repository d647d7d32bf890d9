package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.simulation.NodeHost;
import java.time.Instant;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A node has made a file in a delegated directory. Others change it by its number. */
class ChangesByOthersTest extends DelegationScript {
  private final NodeHost holder = add();
  private final NodeHost other = add();
  private final InodeId file = file(holder, mkdir(holder, InodeId.ROOT, "d"), "f");

  @BeforeEach
  void commit() {
    holder.metadata().sync();
    assertThat(holderOf(file)).isEqualTo(holder.id());
  }

  /** Changes the layout in the name of the holder, which is the primary. */
  private void change(NodeHost sender, UnaryOperator<ReplicaSet> change) {
    Layout now = sender.metadata().attributes(file).layout();
    sender
        .metadata()
        .changeLayout(file, now.withPart(0, change.apply(now.part(0))), holder.id(), false);
  }

  @Test
  void theHolderKnowsTheNewHomeAfterItsOwnMove() {
    change(holder, part -> part.withInSync(other.id()));
    change(holder, part -> part.promote(other.id()));
    assertThat(holder.metadata().attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderKnowsTheNewHomeAfterAnotherNodesMove() {
    change(other, part -> part.withInSync(other.id()));
    change(other, part -> part.promote(other.id()));
    assertThat(holder.metadata().attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderKnowsOfCopiesAndOfAFailover() {
    change(other, part -> part.withInSync(other.id()));
    assertThat(holder.metadata().attributes(file).layout().part(0).inSync())
        .containsExactly(other.id());
    Layout now = other.metadata().attributes(file).layout();
    other
        .metadata()
        .changeLayout(file, now.withPart(0, ReplicaSet.of(other.id())), other.id(), true);
    assertThat(holder.metadata().attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderSeesWhatWasWrittenThroughAFileHandle() {
    other.metadata().open(file, true);
    other.metadata().close(file, new RegionStat(5, 4096, Instant.EPOCH, Instant.EPOCH));
    assertThat(holder.metadata().attributes(file).size()).isEqualTo(5);
  }

  @Test
  void anotherNodeCachesNothingThatTheHolderChanges() {
    assertThat(other.metadata().xattrNames(file)).isEmpty();
    holder.metadata().setXattr(file, new byte[] {'x'}, new byte[] {1}, 0);
    assertThat(other.metadata().xattrNames(file)).hasSize(1);
  }
}
