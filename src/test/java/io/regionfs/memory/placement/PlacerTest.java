package io.regionfs.memory.placement;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.ClusterNode;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PlacerTest {
  private final Random random = new Random(1);

  private static final int CAPACITY = 1600;

  private static ClusterNode host(int id, long freeBytes, boolean alive) {
    InetSocketAddress address = InetSocketAddress.createUnresolved("host-" + id, 1);
    return new ClusterNode(
        id(id),
        "host-" + id,
        address,
        address,
        alive,
        CAPACITY,
        CAPACITY - freeBytes,
        0,
        "soft",
        false,
        false,
        "",
        false);
  }

  private static NodeId id(int value) {
    return new NodeId(value);
  }

  private final Placer placer =
      Placer.among(
          List.of(
              host(1, 50, true),
              host(2, 400, true),
              host(3, 900, true),
              host(4, 1600, false),
              host(5, 880, true)));

  @Test
  void theEmptiestLivingHostsComeFirstAndKeepASixteenth() {
    assertThat(placer.emptiest(5, 0)).containsExactly(id(3), id(5), id(2));
    assertThat(placer.emptiest(5, 300)).containsExactly(id(3), id(5));
    assertThat(placer.except(List.of(id(3))).emptiest(1, 0)).containsExactly(id(5));
  }

  @Test
  void onlyAPartThatFillsAHostIsRepairedInTheLastSixteenth() {
    Placer nearlyEmpty = Placer.among(List.of(host(1, CAPACITY - 10, true), host(2, 400, true)));
    assertThat(nearlyEmpty.forRepair(CAPACITY - 20)).containsExactly(id(1));
    assertThat(nearlyEmpty.forRepair(CAPACITY - 5)).isEmpty();
    assertThat(nearlyEmpty.forRepair(390)).containsExactly(id(1));
    assertThat(nearlyEmpty.forRepair(200)).containsExactly(id(1), id(2));
  }

  @Test
  void newFilesSpreadOverEquallyEmptyHosts() {
    assertThat(Stream.generate(() -> placer.forNewFile(random).orElseThrow()).limit(100).distinct())
        .containsExactlyInAnyOrder(id(3), id(5));
    assertThat(Placer.among(List.of(host(4, 1600, false))).forNewFile(random)).isEmpty();
  }

  @Test
  void aGrowingPartGoesToItsBackupButToNoHostOfAnotherPart() {
    Layout layout = Layout.striped(4096, List.of(id(1), id(3)));
    assertThat(placer.forGrowth(layout, 0, 100, 100)).contains(id(5));
    assertThat(placer.forGrowth(layout, 0, 1000, 100)).isEmpty();
    Layout replicated = layout.withPart(0, layout.part(0).withInSync(id(2)));
    assertThat(placer.forGrowth(replicated, 0, 1000, 100)).contains(id(2));
    assertThat(placer.forGrowth(replicated, 1, 1000, 100)).isEmpty();
  }

  @Test
  void aPrimaryWithoutAnotherHostGoesToItsBackupAndABackupStays() {
    Layout plain = Layout.plain(id(3));
    Layout replicated = plain.withPart(0, plain.part(0).withInSync(id(2)));
    assertThat(placer.forMove(random, replicated, id(3), 500)).contains(id(5));
    assertThat(placer.forMove(random, replicated, id(3), 890)).contains(id(2));
    assertThat(placer.forMove(random, replicated, id(2), 890)).isEmpty();
    assertThatThrownBy(() -> placer.forMove(random, plain, id(3), 890))
        .hasMessageContaining("no other host has room");
    Layout everywhere = Layout.striped(4096, List.of(id(1), id(2), id(3), id(5)));
    assertThatThrownBy(() -> placer.forMove(random, everywhere, id(3), 1))
        .hasMessageContaining("add a host");
  }

  @Test
  void balancingStopsWhenHostsAreEquallyFull() {
    Balance.Load full = new Balance.Load(1, "full", 1000, 900);
    Balance.Load empty = new Balance.Load(2, "empty", 2000, 0);
    Balance balance = new Balance(List.of(full, empty));
    assertThat(balance.choose(id -> id == 1, 700)).isEmpty();
    assertThat(balance.choose(id -> true, 100)).isEmpty();
    assertThat(balance.choose(id -> id == 1, 590)).contains(new Balance.Move(full, empty));
    assertThat(balance.choose(id -> id == 1, 5)).isEmpty();
  }
}
