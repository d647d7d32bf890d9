package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.delegation.FillingLog.Room;
import io.regionfs.meta.Metadata;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.RegionStat;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A directory is delegated when the service's disk or the holder's heap fills up. */
@Timeout(60)
class ShortOfRoomTest {
  private final DelegatingCluster cluster;
  private final Node holder;
  private final Node other;
  private final InodeId top;
  private final InodeId directory;
  private final InodeId file;

  ShortOfRoomTest(@TempDir Path journals) throws IOException {
    cluster = new DelegatingCluster(journals, DelegatingCluster.LONG_LEASE);
    holder = cluster.node("a", true);
    other = cluster.node("b", true);
    top = holder.create(InodeId.ROOT, "top", FileType.FILE).inode();
    directory = holder.create(InodeId.ROOT, "d", FileType.DIRECTORY).inode();
    file = holder.create(directory, "f", FileType.FILE).inode();
  }

  @AfterEach
  void stop() {
    cluster.log.room = Room.PLENTY;
    cluster.close();
  }

  private static void hasNoSpace(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
  }

  private long commands() {
    return cluster.replica.read(Namespace::commands);
  }

  @Test
  void theReserveTakesReturnsClosesAndRemovals() {
    holder.metadata.open(file, true);
    cluster.log.room = Room.RESERVE;
    assertThat(other.metadata.list(directory, 0).entries()).hasSize(1);
    hasNoSpace(() -> holder.create(directory, "g", FileType.FILE));
    holder.metadata.close(file, new RegionStat(5, 4096, Instant.now(), Instant.now()));
    assertThat(other.metadata.attributes(file).size()).isEqualTo(5);
    other.metadata.unlink(directory, Name.of("f"));
    other.metadata.rmdir(InodeId.ROOT, Name.of("d"));
    assertThat(holder.metadata.list(InodeId.ROOT, 0).entries()).hasSize(1);
  }

  @Test
  void aHolderStopsTakingChangesAndLosesNone() {
    cluster.log.room = Room.RESERVE;
    int[] made = {1};
    hasNoSpace(
        () -> {
          while (made[0] < Integer.MAX_VALUE) {
            holder.create(directory, "f" + made[0], FileType.FILE);
            made[0]++;
          }
        });
    assertThat(cluster.replica.<Integer>read(names -> names.inodes().count()))
        .isEqualTo(3 + made[0]);
  }

  @Test
  void readersDoNotUseTheReserveAndKeepTheirFiles() {
    cluster.log.room = Room.RESERVE;
    other.metadata.list(directory, 0);
    long before = commands();
    other.metadata.open(file, false);
    other.metadata.closeAll(List.of(new Metadata.Closing(file, null)));
    other.metadata.open(top, false);
    assertThat(commands()).isEqualTo(before);
    holder.metadata.unlink(InodeId.ROOT, Name.of("top"));
    assertThat(other.metadata.attributes(top).links()).isZero();
    other.metadata.close(top, null);
    assertThat(cluster.replica.<Boolean>read(names -> names.isSettled(top.value()))).isFalse();
  }

  @Test
  void withoutAnyRoomOnlyTheDelegatedDirectoryIsRefused() {
    cluster.log.room = Room.NONE;
    hasNoSpace(() -> other.metadata.list(directory, 0));
    hasNoSpace(() -> holder.metadata.attributes(file));
    assertThat(holder.metadata.list(InodeId.ROOT, 0).entries()).hasSize(2);
    assertThat(holder.metadata.open(top, false).inode()).isEqualTo(top);
  }

  @Test
  void aHolderWithAFullHeapLeavesItsDirectoriesToTheService() {
    holder.heap.setFull(true);
    InodeId below = holder.create(directory, "below", FileType.DIRECTORY).inode();
    for (int i = 0; i < 3; i++) {
      holder.create(below, "f" + i, FileType.FILE);
    }
    assertThat(cluster.holder(directory)).isZero();
    assertThat(cluster.holder(below)).isZero();
    assertThat(other.metadata.list(directory, 0).entries()).hasSize(2);
  }
}
