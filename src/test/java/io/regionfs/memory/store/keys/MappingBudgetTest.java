package io.regionfs.memory.store.keys;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.Region;
import io.regionfs.memory.store.LentMemoryFixture;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.net.verbs.Access;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class MappingBudgetTest {
  private static final int DEFAULT_LIMIT = 65_530;

  /** A page in each chunk takes as many mappings and keys as full chunks do. */
  @Tag("slow")
  @Test
  void twoTebibytesInUseNeedNoLoanAndLeaveMappingsForThreads() throws IOException {
    MappingBudget budget = MappingBudget.of(DEFAULT_LIMIT, Long.MAX_VALUE);
    int chunks = MappedChunk.indexOf(2L << 40);
    long bytes = (long) chunks * KernelPage.BYTES;
    try (LentMemoryFixture host =
            new LentMemoryFixture(bytes, 4 * bytes, budget.softKeys(), budget.chunks());
        Region file = host.open(1)) {
      LentRegion region = host.memory.find(new InodeId(1));
      Wanted writing = Wanted.of(true, Access.REMOTE_WRITE);
      for (int chunk = 0; chunk < chunks; chunk++) {
        long at = MappedChunk.start(chunk);
        assertThat(region.expose(new KeyRequest(at, at + 1, writing, at, at + 1, 0)).loan())
            .isZero();
      }
      assertThat(file.stat().allocatedBytes()).isEqualTo(bytes);
      assertThat(Files.readAllLines(Path.of("/proc/self/maps")).size())
          .isLessThan(DEFAULT_LIMIT * 2 / 3);
    }
  }

  @Test
  void allChunksTogetherStayWithinBothLimits() {
    MappingBudget usual = MappingBudget.of(DEFAULT_LIMIT, Long.MAX_VALUE);
    assertThat(
            Math.max(usual.softKeys(), 2 * usual.deviceKeys())
                + usual.chunks()
                + usual.cachedChunks())
        .isLessThan(DEFAULT_LIMIT - 9000);
    MappingBudget limited = MappingBudget.of(DEFAULT_LIMIT, 20L << 30);
    assertThat((limited.softKeys() + limited.chunks() + limited.cachedChunks()) * MappedChunk.BYTES)
        .isLessThan(10L << 30);
  }
}
