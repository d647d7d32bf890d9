package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FakeHeap;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.simulation.Consensus.Room;
import io.regionfs.simulation.NodeHost;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A directory is delegated when the service's disk or the holder's heap fills up. */
class ShortOfRoomTest extends DelegationScript {
  private final NodeHost holder = add();
  private final NodeHost other = add();
  private final InodeId top = file(holder, InodeId.ROOT, "top");
  private final InodeId directory = mkdir(holder, InodeId.ROOT, "d");
  private final InodeId file = file(holder, directory, "f");

  private static void hasNoSpace(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
  }

  private long commands() {
    return cluster.consensus.read(Namespace::commands);
  }

  @Test
  void theReserveTakesReturnsClosesAndRemovals() {
    holder.metadata().open(file, true);
    cluster.consensus.setRoom(Room.RESERVE);
    assertThat(other.metadata().list(directory, 0).entries()).hasSize(1);
    hasNoSpace(() -> file(holder, directory, "g"));
    holder.metadata().close(file, new RegionStat(5, 4096, Instant.EPOCH, Instant.EPOCH));
    assertThat(other.metadata().attributes(file).size()).isEqualTo(5);
    other.metadata().unlink(directory, Name.of("f"));
    other.metadata().rmdir(InodeId.ROOT, Name.of("d"));
    assertThat(holder.metadata().list(InodeId.ROOT, 0).entries()).hasSize(1);
  }

  @Test
  void aHolderStopsTakingChangesAndLosesNone() {
    cluster.consensus.setRoom(Room.RESERVE);
    int[] made = {1};
    hasNoSpace(() -> {
      while (made[0] < Integer.MAX_VALUE) {
        file(holder, directory, "f" + made[0]);
        made[0]++;
      }
    });
    assertThat(cluster.consensus.<Integer>read(names -> names.inodes().count()))
        .isEqualTo(3 + made[0]);
  }

  @Test
  void readersDoNotUseTheReserveAndKeepTheirFiles() {
    cluster.consensus.setRoom(Room.RESERVE);
    other.metadata().list(directory, 0);
    cluster.awaitRenewals(); // an open that overlaps the directory's return has to enter the log
    long before = commands();
    other.metadata().open(file, false);
    other.metadata().closeAll(List.of(new Metadata.Closing(file, null)));
    other.metadata().open(top, false);
    assertThat(commands()).isEqualTo(before);
    holder.metadata().unlink(InodeId.ROOT, Name.of("top"));
    assertThat(other.metadata().attributes(top).links()).isZero();
    other.metadata().close(top, null);
    assertThat(cluster.consensus.<Boolean>read(names -> names.isSettled(top.value()))).isFalse();
  }

  @Test
  void withoutAnyRoomOnlyTheDelegatedDirectoryIsRefused() {
    cluster.consensus.setRoom(Room.NONE);
    hasNoSpace(() -> other.metadata().list(directory, 0));
    hasNoSpace(() -> holder.metadata().attributes(file));
    assertThat(holder.metadata().list(InodeId.ROOT, 0).entries()).hasSize(2);
    assertThat(holder.metadata().open(top, false).inode()).isEqualTo(top);
  }

  @Test
  void aHolderWithAFullHeapLeavesItsDirectoriesToTheService(@TempDir Path journal)
      throws IOException {
    NodeHost full = add(ALWAYS_ASKS);
    FakeHeap heap = new FakeHeap();
    try (LocalDirectories local =
        new LocalDirectories(
            full.metadata().delegationService(),
            full.id(),
            List.of(journal.resolve("0"), journal.resolve("1")),
            null,
            new FakeRegions(),
            JournalBackups.NONE,
            heap.limit)) {
      full.metadata().delegate(local);
      InodeId own = mkdir(full, InodeId.ROOT, "own");
      file(full, own, "f");
      assertThat(holderOf(own)).isEqualTo(full.id());
      heap.setFull(true);
      InodeId below = mkdir(full, own, "below");
      for (int i = 0; i < 3; i++) {
        file(full, below, "f" + i);
      }
      assertThat(holderOf(own)).isEqualTo(NodeId.NONE);
      assertThat(holderOf(below)).isEqualTo(NodeId.NONE);
      assertThat(names(other, own)).hasSize(2);
    }
  }
}
