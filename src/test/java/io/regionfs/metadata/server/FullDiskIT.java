package io.regionfs.metadata.server;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A metadata service on a disk that fills up: a small tmpfs. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class FullDiskIT {

  private ClusterFixture mounts = new ClusterFixture();
  private Path disk = Path.of("");

  FullDiskIT() throws Exception {}

  @BeforeEach
  void makeDisk() throws Exception {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to mount a small disk").isZero();
    disk = mounts.newMountPoint("disk");
    mounts.shell.run("mount", "-t", "tmpfs", "-o", "size=96m", "tmpfs", disk).succeeded();
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    ClusterFixture.killReplica(disk.resolve("state"));
    mounts.shell.run("umount", disk);
    mounts.close();
  }

  @Test
  void withoutRoomNothingChangesAndStatusSaysSo() throws Exception {
    String address = FabricUnderTest.address() + ":" + ClusterFixture.freePort();
    startReplica(address);
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt, "--meta", address).succeeded();
    Files.createDirectory(mnt.resolve("before"));
    Path filler = fill();

    await("no change is taken", () -> !tryToMake(mnt.resolve("during")));
    assertThatThrownBy(() -> Files.createDirectory(mnt.resolve("other")))
        .hasMessageContaining("No space left");
    assertThat(mnt.resolve("before")).isEmptyDirectory();
    Files.delete(mnt.resolve("before"));
    assertThat(mounts.regionfs("status", mnt).succeeded().out()).contains("PROBLEM");
    Object trouble = JsonFields.map(mounts.status(mnt), "metadata").get("trouble");
    assertThat(trouble).asString().contains("replica 1").isNotEqualTo("");
    Files.delete(filler);
    await("it goes on by itself", () -> tryToMake(mnt.resolve("after")));
    assertThat(mounts.regionfs("status", mnt).succeeded().out()).doesNotContain("PROBLEM");
    mounts.regionfs("umount", mnt).succeeded();
  }

  @Test
  void aServiceStartsOnADiskThatFilledWhileItWasDown() throws Exception {
    Path state = disk.resolve("state");
    Path mnt = mounts.newMountPoint("a");
    String address = FabricUnderTest.address() + ":" + ClusterFixture.freePort();
    startReplica(address);
    mounts.mount(mnt, "--meta", address, "-o", "dirsync").succeeded();
    Files.createDirectory(mnt.resolve("before"));
    await("it has its reserve", () -> state.resolve("log/reserve").toFile().length() == 24 << 20);
    ClusterFixture.killReplica(state);
    fill();

    startReplica(address);

    Files.delete(mnt.resolve("before"));
    assertThat(mnt).isEmptyDirectory();
    mounts.regionfs("umount", mnt).succeeded();
  }

  @Test
  void aMountWithItsOwnServiceStartsFromTheReserveOrSaysThatThereIsNoRoom() throws Exception {
    mounts.shell.run("mount", "-o", "remount,size=120m", disk).succeeded();
    Path state = disk.resolve("own");
    Path mnt = mounts.newMountPoint("a");
    Object[] mount =
        Shell.words(
            FabricUnderTest.mountOptions().toArray(),
            "mount",
            mnt,
            "--state-dir",
            state,
            "--memory=16M");
    mounts.regionfs(mount).succeeded();
    Files.createDirectory(mnt.resolve("before"));
    await(
        "it has its reserve",
        () -> state.resolve("metadata/log/reserve").toFile().length() == 24 << 20);
    mounts.regionfs("umount", mnt).succeeded();

    fill();
    mounts.regionfs(mount).succeeded();
    mounts.regionfs("umount", mnt).succeeded();

    Path filler = fill();
    mounts.shell.run("truncate", "--size=-12M", filler).succeeded(); // enough to open the log
    assertThat(mounts.regionfs(mount).err()).contains("no room for the log");

    Files.delete(filler);
    mounts.regionfs(mount).succeeded();
    assertThat(mnt.resolve("before")).isDirectory();
    mounts.regionfs("umount", "--discard", mnt).succeeded();
  }

  private void startReplica(String address) throws Exception {
    Path state = disk.resolve("state");
    mounts
        .regionfs(
            "meta",
            "--listen",
            address,
            "--state-dir",
            state,
            "--min-free",
            "16M",
            FabricUnderTest.option())
        .succeeded();
  }

  private Path fill() throws Exception {
    Path filler = disk.resolve("filler");
    mounts.shell.run("sh", "-c", "head -c 200M /dev/zero >" + filler);
    return filler;
  }

  /** Makes the directory and removes it again. */
  private static boolean tryToMake(Path made) {
    try {
      if (!Files.exists(made)) {
        Files.createDirectory(made);
      }
      Files.delete(made);
      return true;
    } catch (IOException e) {
      assertThat(e).hasMessageContaining("No space left");
      return false;
    }
  }
}
