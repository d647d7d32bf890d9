package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RoomTest extends WorstMoments {
  private static final int MIB = 1 << 20;

  @ParameterizedTest
  @CsvSource({"1, true", "2, false", "8, false"})
  void aFullHomeExcusesARefusalOnlyIfTheFileCanNeitherSpillNorMove(int otherMib, boolean lacking) {
    NodeHost.Node home = cluster.add(2 * MIB, "dirsync").node();
    cluster.addAll(1, (long) otherMib * MIB);
    InodeId file = makeFile(home, InodeId.ROOT);
    Room room = new Room(cluster, new Outages(cluster), file, cluster.consensus.layoutOf(file));
    try (OpenFile open = open(home, file)) {
      for (int at = 0; at < 2 * MIB; at += MIB) {
        assertThat(room.isLacking(at, 8)).isFalse();
        new Program(home).write(open, at, MIB, 1, false);
      }
      assertThat(room.isLacking(2 * MIB, 8)).isEqualTo(lacking);
    }
  }
}
