package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DefaultDirectoriesTest {
  @Test
  void differentPathsHaveDifferentNames() {
    List<String> names =
        List.of("/mnt/a-b", "/mnt/a/b", "/mnt/a b", "/mnt/%61", "/", "/mnt/ä", "/mnt/a%2db")
            .stream()
            .map(path -> DefaultDirectories.nameOf(Path.of(path)))
            .toList();
    assertThat(names).doesNotHaveDuplicates().allMatch(name -> name.matches("[A-Za-z0-9_.%-]+"));
    assertThat(DefaultDirectories.nameOf(Path.of("/mnt/region"))).isEqualTo("mnt-region");
  }

  @Test
  void longPathsHaveShortNames() {
    Path one = Path.of("/" + "x".repeat(200) + "/a");
    Path other = Path.of("/" + "x".repeat(200) + "/b");
    assertThat(DefaultDirectories.nameOf(one)).hasSizeLessThanOrEqualTo(120);
    assertThat(DefaultDirectories.nameOf(one)).isNotEqualTo(DefaultDirectories.nameOf(other));
  }

  @Test
  void rootTakesNoDirectoryThatAnybodyCanHaveMade(@TempDir Path top) throws IOException {
    assumeThat(Processes.ownUser()).as("root, to give a directory away").isZero();
    Path taken = Files.createDirectory(top.resolve("regionfs-0-state"));
    Files.setAttribute(taken, "unix:uid", 1236);
    assertThat(DefaultDirectories.makePrivate(taken)).isEqualTo(taken);

    Files.setAttribute(top, "unix:mode", 01777);
    assertThatThrownBy(() -> DefaultDirectories.makePrivate(taken))
        .hasMessageContaining("belongs to");
  }

  @Test
  void severalProcessesMakeTheSameDirectory(@TempDir Path top) {
    IntStream.range(0, 200)
        .forEach(round ->
            IntStream.range(0, 8)
                .parallel()
                .forEach(process ->
                    assertThat(DefaultDirectories.makePrivate(top.resolve("run" + round)))
                        .isDirectory()));
  }

  @Test
  void followsTheCustomsOfTheSystem() {
    Path mountPoint = Path.of("/mnt/region");
    DefaultDirectories root = new DefaultDirectories(0, Map.of());
    assertThat(root.state(mountPoint)).isEqualTo(Path.of("/var/lib/regionfs/mnt-region"));
    assertThat(root.runtime()).isEqualTo(Path.of("/run/regionfs"));
    DefaultDirectories user = new DefaultDirectories(1000, Map.of("HOME", "/home/u"));
    assertThat(user.state(mountPoint))
        .isEqualTo(Path.of("/home/u/.local/state/regionfs/mnt-region"));
    assertThat(user.runtime()).isEqualTo(Path.of("/tmp/regionfs-1000"));
    assertThat(user.memory(user.state(mountPoint)))
        .isEqualTo(Path.of("/dev/shm/regionfs-1000-home-u-.local-state-regionfs-mnt%2dregion"));
    DefaultDirectories told =
        new DefaultDirectories(1000, Map.of("XDG_STATE_HOME", "/s", "REGIONFS_RUNTIME_DIR", "/r"));
    assertThat(told.state(mountPoint)).isEqualTo(Path.of("/s/regionfs/mnt-region"));
    assertThat(told.runtime()).isEqualTo(Path.of("/r"));
  }

  @Test
  void readsTheMountTable() {
    MountTable table =
        MountTable.parse(
            """
            22 27 0:21 / /proc rw,relatime - proc proc rw
            90 27 0:50 / /mnt/a\\040b rw,nosuid shared:1 - fuse.regionfs regionfs rw,user_id=0
            91 27 0:51 / /mnt/c rw - tmpfs none rw
            92 91 0:52 / /mnt/c rw - fuse.regionfs regionfs rw
            93 91 0:52 / /mnt/d rw - fuse.regionfs regionfs rw
            94 91 0:53 / /mnt/d rw - tmpfs none rw
            nonsense
            """);
    assertThat(table.isRegionFs(Path.of("/mnt/a b"))).isTrue();
    assertThat(table.isRegionFs(Path.of("/mnt/c"))).isTrue();
    assertThat(table.isRegionFs(Path.of("/mnt/d"))).isFalse();
    assertThat(table.isRegionFs(Path.of("/proc"))).isFalse();
    assertThat(table.contains(Path.of("/proc"))).isTrue();
  }
}
