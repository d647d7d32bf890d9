package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.AfterEach;

/** The contract for a region that two simulated nodes and an outsider use. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
abstract class SimulatedRegionContract extends SharedRegionContract {
  final SimulatedHomes homes;
  final InodeId inode;

  SimulatedRegionContract(AtomicCapability atomics, int hosts, int replicas) throws IOException {
    SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
    cluster.useAtomics(atomics);
    homes = new SimulatedHomes(hosts, cluster);
    inode = homes.make(replicas);
  }

  @Override
  List<Regions> ways() {
    return List.of(homes.regionsAt(ONE), homes.regionsAt(TWO), homes.outsider.regions());
  }

  @Override
  Region open(int way) {
    return ways().get(way).open(inode, homes.layout(inode).home(), false);
  }

  @Override
  void inParallel(int threads, IntConsumer work) {
    homes.inParallel(threads, work);
  }

  /** A thread at the home may never wait otherwise. */
  @Override
  void letOthersRun() {
    homes.pause(Duration.ofMillis(2));
  }

  @Override
  long seed() {
    return SimulatedCluster.SEED;
  }

  @AfterEach
  void close() throws IOException {
    try (homes) {
      homes.outsider.remote().close();
      assertThat(homes.outsider.transports().fabric().registrations()).isZero();
    }
  }
}
