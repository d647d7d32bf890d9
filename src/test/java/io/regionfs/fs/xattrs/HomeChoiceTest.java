package io.regionfs.fs.xattrs;

import static io.regionfs.fs.Files.refusal;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FakeRegions;
import io.regionfs.fs.TestService;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.HostLoad;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class HomeChoiceTest {
  private static final NodeId SELF = new NodeId(1);
  private static final NodeId TWO = new NodeId(2);
  private static final NodeId THREE = new NodeId(3);

  private final FakeRegions regions = new FakeRegions();
  private final AtomicInteger calls = new AtomicInteger();
  private final List<ClusterNode> nodes = new ArrayList<>();
  private final Set<NodeId> drained = new HashSet<>();
  private Runnable afterListing = () -> {};
  private final HomeChoice choice =
      new HomeChoice(SystemEnvironment.ofProcess(), metadata(), regions, SELF);

  private Metadata metadata() {
    return (Metadata)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {Metadata.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("distrustRecentNodes")) {
                return null;
              }
              assertThat(method.getName()).isEqualTo("recentNodes");
              calls.incrementAndGet();
              List<ClusterNode> listed = List.copyOf(nodes);
              afterListing.run();
              return listed;
            });
  }

  private void host(NodeId id, long capacity, long used) {
    host(id, capacity, used, false, "soft");
  }

  private void host(NodeId id, long capacity, long used, boolean readOnly, String fabric) {
    var address = TestService.loopback(1);
    nodes.add(
        new ClusterNode(
            id,
            "node" + id,
            address,
            address,
            true,
            capacity,
            used,
            0,
            fabric,
            readOnly,
            false,
            "",
            drained.contains(id)));
  }

  @Test
  void itIsThisHostWhileThatHasRoomAndCostsNoCall() {
    assertThat(choice.choose("")).isEqualTo(SELF);
    assertThat(choice.choose("here")).isEqualTo(SELF);
    assertThat(calls).hasValue(0);
  }

  @Test
  void thenItIsTheEmptiest() {
    regions.room = false;
    host(SELF, 1600, 1550);
    host(TWO, 1600, 1000);
    host(THREE, 1000, 100);
    assertThat(choice.choose("")).isEqualTo(THREE);
    assertThat(choice.choose("here")).isEqualTo(THREE);
  }

  @Test
  void hostsThatAreEquallyEmptyTakeTurns() {
    host(SELF, 1000, 500);
    host(TWO, 1000, 100);
    host(THREE, 1000, 120);
    Set<NodeId> chosen = new HashSet<>();
    for (int i = 0; i < 200; i++) {
      chosen.add(choice.choose("emptiest"));
    }
    assertThat(chosen).containsExactlyInAnyOrder(TWO, THREE);
  }

  @Test
  void whoChangesNothingOrLendsNothingIsNotChosen() {
    regions.room = false;
    host(SELF, 0, 0);
    host(TWO, 1000, 990);
    host(THREE, 5000, 0, true, "soft");
    assertThat(choice.choose("")).isEqualTo(TWO);
    assertThat(choice.choose("node3")).isEqualTo(TWO);
  }

  @Test
  void aNamedHostIsChosenWhileItHasRoom() {
    host(TWO, 1600, 1400);
    assertThat(choice.choose("node2")).isEqualTo(TWO);
    nodes.clear();
    host(TWO, 1600, 1500);
    assertThat(choice.choose("node2")).isEqualTo(SELF);
    nodes.clear();
    assertThat(choice.choose("node2")).isEqualTo(SELF);
  }

  @Test
  void afterAChangeOfTheLeaderANamedHostHasToReportFirst() {
    afterListing =
        () -> {
          nodes.clear();
          host(TWO, 1600, 0);
        };
    host(TWO, 0, 0, false, "");
    assertThat(choice.choose("node2")).isEqualTo(TWO);

    nodes.clear();
    host(TWO, 0, 0, false, "");
    drained.add(TWO);
    assertThat(choice.choose("node2")).isEqualTo(SELF);
  }

  @Test
  void aDrainedHostIsNotChosenEvenIfAllOthersAreFull() {
    regions.room = false;
    drained.add(SELF);
    host(SELF, 100, 100);
    assertThatThrownBy(() -> choice.choose("")).hasMessageContaining("drain --undo");
    assertThat(choice.takesFiles(SELF)).isFalse();

    host(TWO, 1000, 1000);
    for (int i = 0; i < 50; i++) {
      assertThat(choice.choose("")).isEqualTo(TWO);
    }
  }

  /** The service would refuse the file. */
  @Test
  void aHostStaysDrainedUntilTheServiceKnowsThatItIsNot() {
    host(SELF, 1000, 0);
    drained.add(TWO);
    host(TWO, 0, 0);
    regions.loads = listed -> listed.with(HostLoad.newBuilder().setCapacityBytes(1000).build());
    assertThat(choice.choose("node2")).isEqualTo(SELF);
    assertThat(choice.others(SELF, 1)).isEmpty();
  }

  @Test
  void aHostThatStaysFullCostsTheOthersNoFurtherCallAndIsUsedAsSoonAsItHasRoom() {
    HomeChoice timeless = new HomeChoice(new ManualEnvironment(), metadata(), regions, SELF);
    host(SELF, 1000, 0);
    host(TWO, 1000, 0);
    host(THREE, 1000, 1000);
    assertThat(timeless.others(SELF, 2)).containsExactly(TWO);
    List<NodeId> asked = new CopyOnWriteArrayList<>();
    regions.loads =
        listed -> {
          asked.add(listed.id());
          return listed;
        };
    assertThat(timeless.others(SELF, 2)).containsExactly(TWO);
    assertThat(timeless.choose("node3")).isEqualTo(SELF);
    assertThat(asked).containsOnlyOnce(TWO);
    regions.loads = listed -> listed.with(HostLoad.newBuilder().setCapacityBytes(1000).build());
    assertThat(timeless.others(SELF, 2)).containsExactlyInAnyOrder(TWO, THREE);
  }

  @Test
  void withoutAnyMemoryItSaysSo() {
    regions.room = false;
    host(SELF, 0, 0);
    assertThat(refusal(() -> choice.choose(""))).contains(Errno.ENOSPC);
    assertThatThrownBy(() -> choice.choose("emptiest"))
        .isInstanceOf(FsException.class)
        .hasMessageContaining("no living host lends memory");
  }
}
