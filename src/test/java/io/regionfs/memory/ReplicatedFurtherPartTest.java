package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A replicated file for which none of six hosts has room. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class ReplicatedFurtherPartTest {
  private static final int MIB = 1 << 20;
  private static final List<NodeId> HOSTS =
      IntStream.range(0, 6).mapToObj(i -> new NodeId(ONE.value() + i)).toList();

  private final SimulatedHomes homes = new SimulatedHomes(HOSTS.size());
  private final RegionBytes bytes = new RegionBytes(homes.outsider.remote());
  private final InodeId inode = homes.make(1);

  ReplicatedFurtherPartTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    bytes.close();
    homes.close();
  }

  private Layout layout() {
    return homes.layout(inode);
  }

  /** Leaves 10 MiB at each host, and less at the file's last backup. */
  private void makeFile(int wanted, int lessMib) {
    homes.want(inode, wanted);
    homes.regionsAt(ONE).keepCopies(inode, ONE, wanted);
    NodeId tight = layout().part(0).inSync().get(wanted - 2);
    for (NodeId host : HOSTS) {
      homes.leaveFree(host, (host.equals(tight) ? 10L - lessMib : 10L) * MIB);
    }
    homes.awaitFigures();
  }

  private static byte[] block(int number) {
    return RegionBytes.pattern(MIB, number);
  }

  /**
   * @param how "lease" writes from a host that takes a write lease
   */
  @ParameterizedTest
  @CsvSource({"2,0,append", "2,2,append", "2,2,lease", "3,2,write", "3,2,fallocate"})
  @Tag("slow")
  void allPartsKeepTheirReplicas(int wanted, int lessMib, String how) {
    makeFile(wanted, lessMib);
    NodeId idle =
        HOSTS.stream().filter(host -> layout().partOf(host) < 0).findFirst().orElseThrow();
    Regions regions = how.equals("lease") ? homes.regionsAt(idle) : homes.outsider.regions();
    try (Region file = regions.open(inode, layout(), false);
        RegionBytes writer = new RegionBytes(regions)) {
      if (how.equals("fallocate")) {
        file.allocate(FallocateMode.ALLOCATE, 0, 14L * MIB);
      }
      for (int i = 0; i < 14; i++) {
        if (how.equals("append")) {
          assertThat(writer.append(file, block(i))).isEqualTo((long) i * MIB);
        } else {
          writer.write(file, (long) i * MIB, block(i));
        }
        assertThat(layout().parts()).noneMatch(ReplicaSet::lacksReplicas);
      }
      assertThat(file.finalStat().allocatedBytes()).isEqualTo(14L * MIB);
    }
    assertThat(layout().parts()).hasSize(2);

    layout().primaries().forEach(homes::kill);
    try (Region file = homes.outsider.regions().open(inode, layout(), false)) {
      for (int i = 0; i < 14; i++) {
        assertThat(Arrays.mismatch(bytes.read(file, (long) i * MIB, MIB), block(i))).isEqualTo(-1);
      }
    }
  }

  @Test
  void noPartIsMadeWithTooFewReplicas() {
    makeFile(2, 0);
    List<NodeId> idle = HOSTS.stream().filter(host -> layout().partOf(host) < 0).toList();
    idle.subList(1, idle.size()).forEach(homes::kill);
    try (Region file = homes.outsider.regions().open(inode, layout(), false)) {
      bytes.write(file, 0, block(0));
      assertThatThrownBy(() -> file.allocate(FallocateMode.ALLOCATE, 0, 12L * MIB))
          .hasMessageContaining("ENOSPC");
    }
    assertThat(layout().parts()).hasSize(1);
  }
}
