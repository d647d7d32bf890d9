package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the commands tell people is true, and what they advise works and harms nobody. */
@Tag("full")
class MessagesIT {
  /** Nobody listens there. */
  private static final String SILENT = "127.0.0.1:17998";

  private final ClusterFixture mounts = new ClusterFixture();

  MessagesIT() throws Exception {}

  @AfterEach
  void nothingIsLeft() throws Exception {
    mounts.close();
  }

  @Test
  void aMissingDirectoryIsMadeAndAFullOneIsMountedOverIfAsked() throws Exception {
    Path mnt = mounts.directory.resolve("missing");
    mounts.mount(mnt).succeeded();
    mounts.discard(mnt).succeeded();
    Files.writeString(mnt.resolve("beneath"), "x");
    Shell.Result refused = mounts.mount(mnt);
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err()).contains("not empty", "-o nonempty").hasLineCount(1);
    mounts.mount(mnt, "-o", "nonempty").succeeded();
    assertThat(mnt).isEmptyDirectory();
    mounts.discard(mnt).succeeded();
    assertThat(mnt.resolve("beneath")).hasContent("x");
  }

  @Test
  void aMountThatIsRefusedLeavesNothing() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    Path state = mounts.directory.resolve("state");
    Shell.Result refused = mounts.regionfs("mount", mnt, "--memory=999T", "--state-dir", state);
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err()).contains("does not fit", "give").hasLineCount(1);
    assertThat(state.resolve("metadata")).doesNotExist();
    assertThat(mounts.regionfs("umount", "--discard", mnt, "--state-dir", state).succeeded().out())
        .contains("nothing was kept");
  }

  @Test
  void ofAFileWhoseHomeIsDownOnlyWhatIsKnownIsSaid() throws Exception {
    FabricUnderTest.assumePortsOfTheProcess();
    Path mnt = mounts.newMountPoint("a");
    Path other = mounts.newMountPoint("b");
    mounts.mount(mnt).succeeded();
    mounts.join(other, mnt);
    Files.writeString(other.resolve("x"), "x");
    mounts.regionfs("umount", other).succeeded();
    assertThat(mounts.regionfs("region", mnt.resolve("x")).succeeded().out())
        .contains("(down)", "not known, as its home is down")
        .doesNotContain("null");
    mounts.discardKept(other).succeeded();
    mounts.end(mnt);
  }

  @Test
  void severalMountsAreListed() throws Exception {
    Path one = mounts.newMountPoint("a");
    Path other = mounts.newMountPoint("b");
    mounts.mount(one).succeeded();
    mounts.mount(other).succeeded();
    assertThat(mounts.regionfs("status").succeeded().out().lines())
        .hasSize(2)
        .anyMatch(line -> line.startsWith(one + " ") && line.endsWith("status " + one))
        .anyMatch(line -> line.startsWith(other + " "));
    Object listed =
        Json.parseObject(mounts.regionfs("status", "--json").succeeded().out().strip())
            .get("mounts");
    assertThat((List<?>) listed)
        .extracting(mount -> ((Map<?, ?>) mount).get("mountPoint"))
        .isEqualTo(List.of(one.toString(), other.toString()));
    mounts.end(one);
    mounts.end(other);
  }

  @Test
  void printedCommandsCanBePasted() throws Exception {
    Path mnt = Files.createDirectories(mounts.directory.resolve("it's one/a"));
    mounts.mount(mnt).succeeded();
    Files.writeString(mnt.resolve("x"), "x");
    RunningMounts.Entry node = mounts.node(mnt);
    String kept = mounts.regionfs("umount", mnt).succeeded().out().strip();
    String command = kept.substring(kept.lastIndexOf(": ") + 2);
    assertThat(mounts.shell.run("sh", "-c", command).succeeded().out()).contains("freed");
    mounts.assertGone(node);
  }

  @Test
  void whoTakesTheMetadataServiceAwaySaysSo() throws Exception {
    FabricUnderTest.assumePortsOfTheProcess();
    Path mnt = mounts.newMountPoint("a");
    Path other = mounts.newMountPoint("b");
    mounts.mount(mnt).succeeded();
    mounts.join(other, mnt);
    Files.writeString(mnt.resolve("x"), "x");
    assertThat(mounts.regionfs("umount", mnt).succeeded().err())
        .contains("other hosts (b) use the metadata service of this mount", "1 file has");
    RunningMounts.Entry left = mounts.node(other);
    mounts.discard(other).succeeded();
    mounts.assertGone(left);
    mounts.discardKept(mnt).succeeded();
  }

  @Test
  void nothingIsSaidOfAServiceThatDoesNotAnswer() throws Exception {
    Shell.Result status = mounts.regionfs("meta", "status", "--meta", SILENT);
    assertThat(status.exit()).isEqualTo(1);
    assertThat(status.out()).contains("not known", "does not answer").doesNotContain("not founded");
  }

  @Test
  void anotherUsersStateIsNotToBeRemoved() throws Exception {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to be another user").isZero();
    Files.setPosixFilePermissions(mounts.directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    Path state = Files.createDirectory(mounts.directory.resolve("state"));
    Shell.Result refused =
        mounts.shell.run(
            "setpriv",
            "--reuid=65534",
            "--regid=65534",
            "--clear-groups",
            Shell.REGIONFS,
            "meta",
            "-f",
            "--listen=" + SILENT,
            "--state-dir=" + state);
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err())
        .contains(state + " belongs to user root: run this as that user")
        .doesNotContain("remove")
        .hasLineCount(1);
  }

  @Test
  void aDamagedFileIsNamedWithItsCure() throws Exception {
    Path state = Files.createDirectory(mounts.directory.resolve("state"));
    Path file = state.resolve("replica.properties");
    Files.writeString(file, "cluster=811b1n?9wolh?-45d1\nid=1\nvoters=1\\=" + SILENT + "\n");
    Shell.Result refused = mounts.regionfs("meta", "-f", "--listen", SILENT, "--state-dir", state);
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err().lines().reduce((first, last) -> last).orElse(""))
        .contains(file + " is damaged: restore it")
        .doesNotContain("internal error");
  }
}
