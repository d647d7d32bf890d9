package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.RegionConcurrencyContract;
import io.regionfs.memory.Regions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** The home's own way to its regions. */
@SuppressWarnings("MustBeClosedChecker") // closed in nothingIsLeft
class LocalRegionTest extends RegionConcurrencyContract {
  private final FakeFabric fabric = new FakeFabric();
  private final List<Path> directories = new ArrayList<>();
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
    return memory;
  }

  @Override
  protected NodeId home() {
    return new NodeId(1);
  }

  @AfterEach
  void nothingIsLeft() throws IOException {
    // The contract's own clean-up comes after this one and closes them again.
    memories.forEach(LentMemory::close);
    for (Path directory : directories) {
      LentMemoryFixture.delete(directory);
    }
    assertThat(fabric.registrations()).isZero();
  }
}
