package io.regionfs.base.posix.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** On files as the kernel shows them. */
class MemoryGroupTest {
  private static final long MIB = 1 << 20;

  @TempDir private Path root = Path.of("");

  private void write(String file, Object content) throws IOException {
    Path path = root.resolve(file);
    Files.createDirectories(path.getParent());
    Files.writeString(path, content + "\n");
  }

  private void two(String group, Object limit, long used, long files) throws IOException {
    String directory = "sys/fs/cgroup" + group;
    write(directory + "/memory.max", limit);
    write(directory + "/memory.current", used);
    write(directory + "/memory.stat", "anon 5\ninactive_file " + files + "\nshmem 7");
  }

  @Test
  void theGroupAndItsParentsOfVersionTwo() throws IOException {
    write("proc/self/cgroup", "0::/a/b/c");
    write("sys/fs/cgroup/cgroup.procs", "");
    two("/a", 400 * MIB, 300 * MIB, 50 * MIB);
    two("/a/b", "max", 200 * MIB, 0);
    two("/a/b/c", 500 * MIB, 100 * MIB, 0);
    List<MemoryGroup> groups = MemoryGroup.of(root, "self");
    assertThat(groups).extracting(MemoryGroup::path).containsExactly("/a/b/c", "/a");
    assertThat(groups).extracting(MemoryGroup::freeBytes).containsExactly(400 * MIB, 150 * MIB);
    assertThat(groups.get(1).limitFile()).isEqualTo(root.resolve("sys/fs/cgroup/a/memory.max"));
  }

  @Test
  void aContainerSeesItsOwnGroupAsTheTopOne() throws IOException {
    write("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/");
    String top = "sys/fs/cgroup/memory/memory.";
    write(top + "limit_in_bytes", 64 * MIB);
    write(top + "usage_in_bytes", 10 * MIB);
    write(top + "stat", "cache 1\ntotal_inactive_file " + 4 * MIB);
    List<MemoryGroup> groups = MemoryGroup.of(root, "self");
    assertThat(groups).extracting(MemoryGroup::freeBytes).containsExactly(58 * MIB);
    write("proc/7/cgroup", "4:memory:/docker/1");
    write("proc/8/cgroup", "4:memory:/docker/2");
    assertThat(MemoryGroup.of(root, "7")).isEqualTo(groups);
    assertThat(MemoryGroup.of(root, "8")).as("of another container").isEmpty();
    write(top + "limit_in_bytes", 9223372036854771712L);
    assertThat(MemoryGroup.of(root, "self")).isEmpty();
  }

  @Test
  void withoutGroupsThereIsNoLimit() {
    assertThat(MemoryGroup.of(root, "self")).isEmpty();
  }
}
