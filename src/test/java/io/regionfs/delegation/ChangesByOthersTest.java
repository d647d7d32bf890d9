package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.RegionStat;
import io.regionfs.model.ReplicaSet;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node has made a file in a delegated directory. Others change it by its number. */
class ChangesByOthersTest {
  private final DelegatingCluster cluster;
  private final Node holder;
  private final Node other;

  private final InodeId file;

  ChangesByOthersTest(@TempDir Path journals) throws IOException {
    cluster = new DelegatingCluster(journals, DelegatingCluster.LONG_LEASE);
    holder = cluster.node("a", true);
    other = cluster.node("b", true);
    InodeId directory = holder.create(InodeId.ROOT, "d", FileType.DIRECTORY).inode();
    file = holder.create(directory, "f", FileType.FILE).inode();
    holder.metadata.sync();
    assertThat(holder.holds(file)).isTrue();
  }

  /** Changes the layout in the name of the holder, which is the primary. */
  private void change(Node sender, UnaryOperator<ReplicaSet> change) {
    Layout now = sender.metadata.attributes(file).layout();
    sender.metadata.changeLayout(
        file, now.withPart(0, change.apply(now.part(0))), holder.id(), false);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void theHolderKnowsTheNewHomeAfterItsOwnMove() {
    change(holder, part -> part.withInSync(other.id()));
    change(holder, part -> part.promote(other.id()));
    assertThat(holder.metadata.attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderKnowsTheNewHomeAfterAnotherNodesMove() {
    change(other, part -> part.withInSync(other.id()));
    change(other, part -> part.promote(other.id()));
    assertThat(holder.metadata.attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderKnowsOfCopiesAndOfAFailover() {
    change(other, part -> part.withInSync(other.id()));
    assertThat(holder.metadata.attributes(file).layout().part(0).inSync())
        .containsExactly(other.id());
    Layout now = other.metadata.attributes(file).layout();
    other.metadata.changeLayout(file, now.withPart(0, ReplicaSet.of(other.id())), other.id(), true);
    assertThat(holder.metadata.attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderSeesWhatWasWrittenThroughAFileHandle() {
    other.metadata.open(file, true);
    other.metadata.close(file, new RegionStat(5, 4096, Instant.now(), Instant.now()));
    assertThat(holder.metadata.attributes(file).size()).isEqualTo(5);
  }

  @Test
  void anotherNodeCachesNothingThatTheHolderChanges() {
    assertThat(other.metadata.xattrNames(file)).isEmpty();
    holder.metadata.setXattr(file, new byte[] {'x'}, new byte[] {1}, 0);
    assertThat(other.metadata.xattrNames(file)).hasSize(1);
  }
}
