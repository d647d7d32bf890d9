package io.regionfs.cli.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Mounts with what people know from tmpfs, NFS and hugetlbfs. */
@Tag("full")
class ForeignOptionsIT {
  private final ClusterFixture mounts = new ClusterFixture();

  ForeignOptionsIT() throws Exception {}

  @AfterEach
  void nothingIsLeft() throws Exception {
    mounts.close();
  }

  @Test
  void theRootGetsItsModeAndOwnerFromWhoMayChangeThem() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to give a directory away").isZero();
    FabricUnderTest.assumePortsOfTheProcess();
    Path first = mounts.newMountPoint("a");
    Path second = mounts.newMountPoint("b");
    mounts.mount(first, "-o", "mode=1770,uid=1234,gid=56").succeeded();
    String source = mounts.metadataOf(first) + ":/";
    assertThat(mounts.mount(second, source, "-o", "squash=root,mode=777").err())
        .contains("cannot give the root directory mode=777", "squashed");
    Object[] withoutCapability =
        Shell.words(
            mounts.mountCommand(second, source, "-o", "uid=0"),
            "setpriv",
            "--bounding-set=-chown",
            "--inh-caps=-chown",
            Shell.REGIONFS);
    assertThat(mounts.shell.run(withoutCapability).err()).contains("lacks the permission");
    mounts.mount(second, source, "-o", "ro,hard,mode=1770").succeeded();
    assertThat(mounts.shell.run("stat", "-c", "%a %u %g", first, second).out().lines())
        .containsExactly("1770 1234 56", "1770 1234 56");
    mounts.end(second);
    mounts.end(first);
  }

  @Test
  void hugetlbfsIsRefusedWithTheCure() throws Exception {
    Path pages = mounts.newMountPoint("pages");
    assumeThat(mounts.shell.run("mount", "-t", "hugetlbfs", "pages", pages).exit())
        .as("a hugetlbfs can be mounted")
        .isZero();
    try {
      Shell.Result refused = mounts.mount(mounts.newMountPoint("a"), "--memory-dir", pages);
      assertThat(refused.exit()).isEqualTo(1);
      assertThat(refused.err()).contains("hugetlbfs", "--huge-pages always").hasLineCount(1);
      assertThat(pages).isEmptyDirectory();
    } finally {
      mounts.shell.run("umount", pages).succeeded();
    }
  }
}
