package io.regionfs.caching.disk;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.posix.FilesystemStat;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountTable.Mount;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A made-up host with a disk, a tmpfs, and block devices on both. */
class MediumTest {
  private final Path root;

  MediumTest(@TempDir Path root) throws IOException {
    this.root = root.toRealPath();
    for (String directory :
        List.of("asked", "disk/up", "memory/u p", "dev", "proc", "sys/dev/block", "sys/class")) {
      Files.createDirectories(this.root.resolve(directory));
    }
    Files.writeString(this.root.resolve("proc/meminfo"), "MemTotal: 1024 kB\n");
    Files.createFile(this.root.resolve("dev/zram0"));
    Path sda = device("8:0", "sda");
    Files.createSymbolicLink(this.root.resolve("sys/class/block"), sda.getParent());
    device("252:0", "zram0");
    Path loop = loop("7:0", "loop0", "memory/image");
    loop("7:1", "loop1", "disk/image");
    Files.createFile(device("259:0", "loop0/loop0p1").resolve("partition"));
    Path lower = Files.createDirectory(device("253:0", "dm-0").resolve("slaves"));
    Files.createSymbolicLink(lower.resolve("a"), sda);
    Files.createSymbolicLink(lower.resolve("b"), loop);
    lower = Files.createDirectory(device("253:1", "dm-1").resolve("slaves"));
    Files.createSymbolicLink(lower.resolve("a"), sda);
  }

  @CanIgnoreReturnValue
  private Path device(String number, String name) throws IOException {
    Path device = Files.createDirectories(root.resolve("sys/devices/" + name));
    Files.createSymbolicLink(root.resolve("sys/dev/block/" + number), device);
    return device;
  }

  @CanIgnoreReturnValue
  private Path loop(String number, String name, String file) throws IOException {
    Path device = device(number, name);
    Path loop = Files.createDirectory(device.resolve("loop"));
    Files.writeString(loop.resolve("backing_file"), root.resolve(file) + "\n");
    return device;
  }

  @ParameterizedTest
  @CsvSource({
    "0:9, tmpfs, tmpfs, , a tmpfs",
    "0:9, rootfs, rootfs, , a rootfs",
    "0:9, nfs4, server:/home, , network filesystem (nfs4)",
    "0:9, lustre, 10.0.0.1@o2ib:/scratch, , network",
    "0:9, fuse, mfs#master:9421, , network",
    "0:9, dvs, /global, , network",
    "0:9, overlay, overlay, memory/u\\040p, an overlay on a tmpfs",
    "0:9, overlay, overlay, disk/up, ",
    "0:9, overlay, overlay, asked, ",
    "0:9, overlay, overlay, memory/of-another-namespace, ",
    "252:0, ext4, /dev/zram0, , the RAM disk zram0",
    "0:9, btrfs, /dev/zram0, , the RAM disk zram0",
    "7:0, ext4, /dev/loop0, , a loop device on a tmpfs",
    "259:0, ext4, /dev/loop0p1, , a loop device on a tmpfs",
    "253:0, xfs, /dev/mapper/live, , a loop device on a tmpfs",
    "7:1, ext4, /dev/loop1, , ",
    "253:1, xfs, /dev/mapper/local, , ",
    "8:0, xfs, /dev/sda, , ",
    "0:9, zfs, pool/local, , "
  })
  void onlyADiskOfThisHostIsAccepted(
      String device, String type, String source, String upper, String reason) throws IOException {
    String options = upper == null ? "rw" : "rw,upperdir=" + root + "/" + upper + ",workdir=/w";
    MountTable mounts =
        new MountTable(
            List.of(
                new Mount("8:0", Path.of("/"), "xfs", "/dev/sda", ""),
                new Mount("0:1", root.resolve("memory"), "tmpfs", "tmpfs", ""),
                new Mount(device, root.resolve("asked"), type, source, options)));
    var refusal = new Medium(mounts, root).refusal(root.resolve("asked/not/yet"));
    if (reason == null) {
      assertThat(refusal).isEmpty();
    } else {
      assertThat(refusal.orElseThrow()).contains(reason);
    }
  }

  @Test
  void anUpperLayerWithoutAPathIsKnownByItsFigures() {
    long memory = 2_000_000L * KernelPage.BYTES;
    assertThat(Medium.isLikeTmpfs(figures(995_000, 0), memory)).isTrue();
    assertThat(Medium.isLikeTmpfs(figures(995_000, 4096), memory)).isFalse();
    assertThat(Medium.isLikeTmpfs(figures(1_500_000, 0), memory)).isFalse();
  }

  private static FilesystemStat figures(long inodes, long bytesForRoot) {
    return new FilesystemStat(1 << 30, 1 << 20, (1 << 20) - bytesForRoot, inodes, 1, false, false);
  }
}
