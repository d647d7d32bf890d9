package io.regionfs.base.posix.mounts;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class MountTableTest {
  private static MountTable.Mount only(String table) {
    assertThat(MountTable.parse(table).mounts()).hasSize(1);
    return MountTable.parse(table).mounts().get(0);
  }

  @Test
  void linesHaveOptionalFieldsAndEscapes() {
    MountTable.Mount mount =
        only(
            "36 35 0:47 / /mnt/my\\040dir rw,nosuid shared:7 master:1 - fuse.regionfs regionfs rw");
    assertThat(mount)
        .isEqualTo(
            new MountTable.Mount(
                "0:47", Path.of("/mnt/my dir"), "fuse.regionfs", "regionfs", "rw"));
    assertThat(mount.isRegionFs()).isTrue();
    assertThat(only("21 1 8:1 / / rw - ext4 /dev/sda1 rw").isRegionFs()).isFalse();
  }

  @Test
  void aCarriageReturnBelongsToItsName() {
    assertThat(only("36 35 0:47 / /a\rb rw - tmpfs tmpfs rw\n").mountPoint())
        .isEqualTo(Path.of("/a\rb"));
  }

  @Test
  void theRootIsMountedAndNothingIsMountedOnNothing() {
    assertThat(MountTable.now().at(Path.of("/"))).isPresent();
    assertThat(MountTable.now().at(Path.of("/no/such/directory"))).isEmpty();
  }
}
