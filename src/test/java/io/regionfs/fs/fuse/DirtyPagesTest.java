package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.memory.MemoryGroup;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class DirtyPagesTest {
  private static MemoryGroup group(String limitFile, long mib) {
    return new MemoryGroup("/job", Path.of("/sys/fs/cgroup/job", limitFile), mib << 20, 0);
  }

  @Test
  void theTightestGroupOfVersion1LimitsThem() {
    List<MemoryGroup> groups =
        List.of(group("memory.limit_in_bytes", 65_536), group("memory.limit_in_bytes", 512));

    assertThat(DirtyPages.mostBytes(groups)).hasValue(32 << 20);
  }

  @Test
  void aGroupOfVersion2DoesNotBecauseItsReclaimNeverWaitsForThem() {
    assertThat(DirtyPages.mostBytes(List.of(group("memory.max", 512)))).isEmpty();
  }
}
