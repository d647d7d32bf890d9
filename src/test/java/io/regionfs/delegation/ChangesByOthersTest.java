package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.model.Attributes;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node has made a file in a delegated directory. Others change it by its number. */
class ChangesByOthersTest {
  private final DelegatingCluster cluster;
  private final Node holder;
  private final Node other;
  private final Attributes made;
  private final InodeId file;

  ChangesByOthersTest(@TempDir Path journals) throws IOException {
    cluster = new DelegatingCluster(journals, DelegatingCluster.LONG_LEASE);
    holder = cluster.node("a", true);
    other = cluster.node("b", true);
    InodeId directory = holder.create(InodeId.ROOT, "d", FileType.DIRECTORY).inode();
    made = holder.create(directory, "f", FileType.FILE);
    file = made.inode();
    holder.metadata.sync();
    assertThat(holder.holds(file)).isTrue();
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void theHolderKnowsTheNewHomeAfterItsOwnMove() {
    holder.metadata.move(file, made.ctime(), holder.id(), other.id());
    assertThat(holder.metadata.attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderKnowsTheNewHomeAfterAnotherNodesMove() {
    other.metadata.move(file, made.ctime(), holder.id(), other.id());
    assertThat(holder.metadata.attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderKnowsOfCopiesAndOfAFailover() {
    other.metadata.setCopies(file, holder.id(), List.of(other.id()));
    assertThat(holder.metadata.attributes(file).copies().hosts()).containsExactly(other.id());
    other.metadata.takeHome(file, holder.id(), other.id(), true);
    assertThat(holder.metadata.attributes(file).home()).isEqualTo(other.id());
  }

  @Test
  void theHolderSeesWhatWasWrittenThroughAFileHandle() {
    other.metadata.open(file, true);
    other.metadata.close(file, new RegionStat(5, 4096, Instant.now(), Instant.now()), null);
    assertThat(holder.metadata.attributes(file).size()).isEqualTo(5);
  }

  @Test
  void anotherNodeCachesNothingThatTheHolderChanges() {
    assertThat(other.metadata.xattrNames(file)).isEmpty();
    holder.metadata.setXattr(file, new byte[] {'x'}, new byte[] {1}, 0);
    assertThat(other.metadata.xattrNames(file)).hasSize(1);
  }
}
