package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.NodeId;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.monitor.activity.ClusterActivity.Host;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.Activity;
import io.regionfs.proto.LockUse;
import io.regionfs.proto.LockUses;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ClusterLocksTest {
  static ClusterNode node(int id, boolean alive) {
    InetSocketAddress address = InetSocketAddress.createUnresolved("unused", id);
    return new ClusterNode(
        new NodeId(id), "h" + id, address, address, alive, 0, 0, 0, "", false, false, "", false);
  }

  private static Host answer(int id, long total, long inode, boolean waits) {
    LockUses.Builder uses =
        LockUses.newBuilder()
            .setTotal(total)
            .addUses(LockUse.newBuilder().setInode(inode).setWaits(waits))
            .putPaths(inode, ByteString.copyFromUtf8("/seen" + inode));
    return new Host(node(id, true), Activity.newBuilder().setLocks(uses).build(), "");
  }

  @Test
  void aHostThatIsSilentOrOlderIsNamedButNotOneThatIsDown() {
    Locks locks =
        new ClusterLocks(
                List.of(
                    answer(1, 1, 5, false),
                    new Host(node(2, true), Activity.getDefaultInstance(), ""),
                    new Host(node(3, true), null, "does not answer"),
                    new Host(node(4, false), null, "")))
            .unnamed();
    assertThat(locks.silent()).containsExactly("h2", "h3");
    assertThat(locks.uses())
        .extracting(Locks.Use::host, Locks.Use::path)
        .containsExactly(tuple("h1", null));
  }

  @Test
  void objectsAreNamedByTheirLabelsAndTheSeatsOfABarrierComeLast() {
    LockUse.Builder word = LockUse.newBuilder().setKind(LockUse.Kind.WORD_AT_LEAST).setWaits(true);
    LockUses.Builder uses =
        LockUses.newBuilder()
            .addUses(LockUse.newBuilder().setInode(5).setKind(LockUse.Kind.FCNTL))
            .addUses(word.setInode(5))
            .addUses(word.setInode(6))
            .addUses(word.setInode(7))
            .addUses(word.setInode(8).setParty(true))
            .addUses(LockUse.newBuilder().setInode(6).setKind(LockUse.Kind.FLOCK));
    ClusterLocks all =
        new ClusterLocks(
            List.of(new Host(node(1, true), Activity.newBuilder().setLocks(uses).build(), "")));
    all.findObjects((hosts, query) -> {
      assertThat(query.getLabelsOfList()).containsExactly(5L, 6L, 7L, 8L);
      Activity.Builder home =
          Activity.newBuilder()
              .putLabels(5, 0x52465302_00000009L)
              .putLabels(6, 0x52465305_00000000L)
              .putLabels(7, 0x52465363_00000000L);
      return List.of(new Host(node(1, true), home.build(), ""));
    });
    assertThat(all.unnamed().uses())
        .extracting(Locks.Use::inode, Locks.Use::object, Locks.Use::tracksUser)
        .containsExactly(
            tuple(5L, "barrier", false),
            tuple(6L, null, false),
            tuple(6L, "queue", false),
            tuple(7L, null, false),
            tuple(8L, "barrier", false),
            tuple(5L, "barrier", true));
  }

  @Test
  void theHolderOfAnAwaitedFileComesFirstThoughItsHostHasLeftItOut() {
    ClusterLocks all = new ClusterLocks(List.of(answer(1, 1, 9, true), answer(2, 80, 5, false)));
    all.findHolders((hosts, query) -> {
      assertThat(hosts).containsExactly(node(2, true));
      assertThat(query.getLocks().getInodesList()).containsExactly(9L);
      return List.of(answer(2, 1, 9, false));
    });
    Locks locks = all.named(10, inodes -> Map.of(9L, ByteString.copyFromUtf8("/renamed")));
    assertThat(locks.uses())
        .extracting(Locks.Use::path, Locks.Use::host, Locks.Use::waits)
        .containsExactly(
            tuple("/renamed", "h2", false),
            tuple("/renamed", "h1", true),
            tuple("/seen5", "h2", false));
    assertThat(locks.omitted()).isEqualTo(78);
  }
}
