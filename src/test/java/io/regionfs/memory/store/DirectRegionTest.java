package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.DirectRegions;
import io.regionfs.memory.RegionConcurrencyContract;
import io.regionfs.memory.Regions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** The home's own way to regions that its kernel uses too. */
@SuppressWarnings("MustBeClosedChecker") // closed in nothingIsLeft
class DirectRegionTest extends RegionConcurrencyContract {
  private final FakeFabric fabric = new FakeFabric();
  private final List<Path> directories = new ArrayList<>();
  private final List<DirectRegions> ways = new ArrayList<>();
  private final List<LentMemory> memories = new ArrayList<>();

  @Override
  protected Regions start(long capacityBytes) throws IOException {
    Path directory = LentMemoryFixture.newDirectory();
    directories.add(directory);
    LentMemoryOptions options = TestMemory.options(directory, capacityBytes, capacityBytes);
    LentMemory memory =
        LentMemory.open(
            SystemEnvironment.ofProcess(),
            options,
            fabric,
            LentMemoryFixture.SELF,
            AnonymousBuffer::new);
    memories.add(memory);
    DirectRegions way = new DirectRegions(memory, memory);
    ways.add(way);
    return way;
  }

  @Override
  protected NodeId home() {
    return new NodeId(1);
  }

  @Override
  protected long bytesOfHoleAtEnd() {
    return KernelPage.BYTES;
  }

  @AfterEach
  void nothingIsLeft() throws IOException {
    // The contract's own clean-up comes after this one and closes them again.
    ways.forEach(DirectRegions::close);
    memories.forEach(LentMemory::close);
    for (Path directory : directories) {
      LentMemoryFixture.delete(directory);
    }
    assertThat(fabric.registrations()).isZero();
  }
}
