package io.regionfs.cli;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The commands against real mounts, as a user types them. */
@Tag("full")
class CliIT {
  private static final int SIGTERM = 15;

  private ClusterFixture mounts = new ClusterFixture();

  CliIT() throws Exception {}

  @BeforeEach
  void pathIsThere() {
    assertThat(Shell.REGIONFS).isExecutable();
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    mounts.close();
  }

  @Test
  void aMountIsUsableWhenTheCommandReturnsAndGoneAfterUmount() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    Shell.Result mounted = mounts.mount(mnt).succeeded();
    assertThat(mounted.err()).isEmpty();
    assertThat(Files.getAttribute(mnt, "unix:uid")).isEqualTo(LibC.INSTANCE.getuid());
    assertThat(Files.getLastModifiedTime(mnt)).isGreaterThan(FileTime.fromMillis(0));
    Files.writeString(mnt.resolve("hello"), "bytes of this host");
    assertThat(mnt.resolve("hello")).hasContent("bytes of this host");
    RunningMounts.Entry node = mounts.node(mnt);
    assertThat(node.isRunning()).isTrue();
    assertThat(mounts.stateOf(mnt).resolve(BackgroundProcess.LOG_FILE)).isNotEmptyFile();
    mounts.discard(mnt).succeeded();
    mounts.assertGone(node);
    assertThat(mnt).isEmptyDirectory();
  }

  @Test
  void statusAndRegionSayWhatThereIs() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    Files.write(mnt.resolve("file"), new byte[12345]);
    Map<?, ?> status =
        Json.parseObject(mounts.regionfs("status", "--json", mnt).succeeded().out().strip());
    assertThat(status.keySet().stream().map(Object::toString))
        .contains("node", "nodes", "capacity", "fabric", "metadata", "homeCalls");
    assertThat(JsonFields.map(status, "fabric").get("description"))
        .asString()
        .startsWith(FabricUnderTest.name());
    assertThat(JsonFields.map(status, "capacity").get("ownBytes")).isEqualTo(256L << 20);
    assertThat(mounts.regionfs("status").succeeded().out()).contains("fabric", "lent here");
    Map<?, ?> top =
        Json.parseObject(mounts.regionfs("top", "--json", "-n1", mnt).succeeded().out().strip());
    assertThat(top.get("hosts")).asString().contains("name=a", "state=up", "path=/file");
    assertThat(mounts.regionfs("top", "-n1").succeeded().out()).contains("HOST", "%MEM");
    Map<?, ?> region =
        Json.parseObject(
            mounts.regionfs("region", "--json", mnt.resolve("file")).succeeded().out());
    assertThat(region.get("size")).isEqualTo(12345L);
    assertThat(JsonFields.map(region, "home").get("name")).isEqualTo("a");
    Shell.Result wrong = mounts.regionfs("region", mnt);
    assertThat(wrong.exit()).isEqualTo(1);
    assertThat(wrong.err().lines()).hasSize(1);
    mounts.end(mnt);
  }

  @Test
  void aSecondMountOnTheSameStateDirectoryIsRefused() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    Path other = mounts.newMountPoint("b");
    mounts.mount(mnt).succeeded();
    long pid = mounts.node(mnt).pid();
    Shell.Result refused = mounts.regionfs("mount", other, "--state-dir", mounts.stateOf(mnt));
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err().lines()).hasSize(1);
    assertThat(refused.err()).contains("in use by process " + pid);
    mounts.regionfs("umount", mnt).succeeded();
  }

  @Test
  void aKilledNodeIsReplacedByTheNextMount() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    Files.writeString(mnt.resolve("x"), "x");
    ClusterFixture.kill(mounts.node(mnt));
    mounts.mount(mnt).succeeded();
    assertThat(mnt.resolve("x")).hasContent("x");
    Files.writeString(mnt.resolve("y"), "y");
    assertThat(mnt.resolve("y")).hasContent("y");
    RunningMounts.Entry node = mounts.node(mnt);
    mounts.discard(mnt).succeeded();
    mounts.assertGone(node);
  }

  @Test
  void umountCleansUpAfterAKilledNode() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    Files.writeString(mnt.resolve("x"), "x");
    RunningMounts.Entry node = mounts.node(mnt);
    assertThat(node.memoryDirectory()).exists();
    ClusterFixture.kill(node);
    assertThat(mounts.regionfs("status", mnt).err()).contains("was killed");
    Shell.Result unmounted = mounts.regionfs("umount", mnt).succeeded();
    assertThat(unmounted.out()).contains("kept", node.memoryDirectory().toString(), "--discard");
    assertThat(node.memoryDirectory()).exists();
    mounts.discardKept(mnt).succeeded();
    mounts.assertGone(node);
  }

  @Test
  void sigtermEndsAForegroundNodeCleanly() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    Process process =
        mounts.shell.start(Shell.words(mounts.mountCommand(mnt, "-f"), Shell.REGIONFS));
    try {
      await("mounted", () -> mounts.running.at(mnt).isPresent() || !process.isAlive());
      assertThat(process.isAlive()).isTrue();
      Files.writeString(mnt.resolve("x"), "x");
      Files.delete(mnt.resolve("x"));
      RunningMounts.Entry node = mounts.node(mnt);
      LibC.INSTANCE.kill(Math.toIntExact(process.pid()), SIGTERM);
      assertThat(process.waitFor(Shell.PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(process.exitValue()).isZero();
      mounts.assertGone(node);
    } finally {
      process.destroyForcibly();
    }
  }

  @Test
  void fusermountEndsTheNodeToo() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    RunningMounts.Entry node = mounts.node(mnt);
    mounts.shell.run("fusermount", "-u", mnt).succeeded();
    await("the node ends", () -> !node.isRunning());
    mounts.assertGone(node);
  }

  @Test
  void aMountInUseIsNotTakenAway() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    RunningMounts.Entry node = mounts.node(mnt);
    Files.writeString(mnt.resolve("x"), "still there");
    try (InputStream in = Files.newInputStream(mnt.resolve("x"))) {
      Shell.Result busy = mounts.shell.run("env", "-C", mnt, Shell.REGIONFS, "umount", ".");
      assertThat(busy.exit()).isEqualTo(1);
      assertThat(busy.err())
          .contains(
              "is in use by process " + ProcessHandle.current().pid() + " (java): ", "--lazy");
      assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8)).isEqualTo("still there");
      mounts.regionfs("umount", "--lazy", mnt).succeeded();
      assertThat(mnt.resolve("x")).doesNotExist();
    }
    await("the node ends", () -> !node.isRunning());
    mounts.discardKept(mnt).succeeded();
    mounts.assertGone(node);
  }

  @Test
  void filesAreThereAgainWithTheNextMount() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    byte[] data = new byte[3 << 20];
    new Random(11).nextBytes(data);
    Files.createDirectories(mnt.resolve("d"));
    Files.write(mnt.resolve("d/file"), data);
    RunningMounts.Entry node = mounts.node(mnt);
    Shell.Result kept = mounts.regionfs("umount", mnt).succeeded();
    assertThat(kept.out()).contains("kept 2 files, 3.0 MiB", "--discard", "--state-dir");
    assertThat(node.isRunning()).isFalse();
    assertThat(mounts.mount(mnt).succeeded().err()).isEmpty();
    assertThat(mnt.resolve("d/file")).hasBinaryContent(data);
    ClusterFixture.kill(mounts.node(mnt));
    mounts.mount(mnt).succeeded();
    assertThat(mnt.resolve("d/file")).hasBinaryContent(data);
    mounts.discard(mnt).succeeded();
    mounts.assertGone(node);
    mounts.mount(mnt).succeeded();
    assertThat(mnt).isEmptyDirectory();
    mounts.regionfs("umount", mnt).succeeded();
    mounts.assertGone(node);
  }

  @Test
  void whatANodeOfAClusterLeftIsFreedLater() throws Exception {
    FabricUnderTest.assumePortsOfTheProcess();
    Path mnt = mounts.newMountPoint("a");
    Path other = mounts.newMountPoint("b");
    mounts.mount(mnt).succeeded();
    mounts.join(other, mnt);
    Files.writeString(other.resolve("x"), "x");
    Files.writeString(mnt.resolve("y"), "y");
    RunningMounts.Entry node = mounts.node(other);
    Shell.Result unmounted = mounts.regionfs("umount", other).succeeded();
    assertThat(unmounted.err()).contains("1 file has", "other hosts (a) cannot use them");
    assertThat(unmounted.out()).contains("kept 1 file", node.memoryDirectory() + "; ", "--discard");
    Shell.Result wrong =
        mounts.regionfs("umount", "--discard", mnt, "--state-dir", mounts.stateOf(other));
    assertThat(wrong.exit()).isEqualTo(1);
    assertThat(wrong.err()).contains("nothing was removed").hasLineCount(1);
    assertThat(mounts.discardKept(other).succeeded().out())
        .contains("freed the memory of 1 file in " + node.memoryDirectory());
    mounts.assertGone(node);
    assertThat(mnt.resolve("y")).hasContent("y");
    mounts.end(mnt);
  }

  @Test
  void namesWithoutMemoryReadAsErrorsAndCanBeRemoved() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    Files.writeString(mnt.resolve("file"), "lost with the host");
    RunningMounts.Entry node = mounts.node(mnt);
    mounts.regionfs("umount", mnt).succeeded();
    LentDirectory.remove(node.memoryDirectory());
    assertThat(mounts.mount(mnt).succeeded().err()).contains("memory", "gone", "EIO");
    assertThat(mounts.regionfs("status", mnt).succeeded().out()).contains("PROBLEM");
    assertThatThrownBy(() -> Files.readString(mnt.resolve("file")))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("Input/output error");
    Files.delete(mnt.resolve("file"));
    mounts.regionfs("umount", mnt).succeeded();
    mounts.assertGone(node);
  }

  @Test
  void whatCannotBeMountedIsSaidInOneLine() throws Exception {
    Path file = Files.writeString(mounts.directory.resolve("file"), "x");
    Path mnt = mounts.newMountPoint("a");
    Object[][] wrong = {
      {1, "mkdir -p", mounts.directory.resolve("missing/too"), "--memory=64M"},
      {1, "not a directory", file, "--memory=64M"},
      {1, "127.0.0.1:1", mnt, "--meta=127.0.0.1:1"},
      {1, "no RDMA device", mnt, "--rdma-device=missing"},
      {1, "192.0.2.1", mnt, "--listen=192.0.2.1:7470"},
      {2, "64Q", mnt, "--memory=64Q"},
      {2, "--huge-pages", mnt, "--huge-pages=sometimes"},
      {2, "big_writes", mnt, "-obig_writes"},
      {2, "0.0.0.0", mnt, "--listen=nowhere:7470:x"},
    };
    for (Object[] one : wrong) {
      Shell.Result result =
          mounts.regionfs("mount", one[2], one[3], "--state-dir", mounts.directory.resolve("s"));
      assertThat(result.exit()).as("%s", result).isEqualTo(one[0]);
      if (!one[1].equals("0.0.0.0")) {
        assertThat(result.err()).contains((String) one[1]);
      }
      assertThat(result.err().lines()).as("%s", result).hasSize(1);
    }
  }

  @Test
  void hugePagesAreRefusedWhereThereAreNone() throws Exception {
    Path mnt = mounts.newMountPoint("a");
    Shell.Result refused = mounts.mount(mnt, "--huge-pages=always", "-onopassthrough");
    assertThat(refused.exit()).isEqualTo(1);
    assertThat(refused.err()).contains("has no huge pages").hasLineCount(1);
    mounts.mount(mnt, "--huge-pages=never").succeeded();
    assertThat(JsonFields.map(mounts.status(mnt), "fabric").get("hugePages")).isEqualTo("never");
    mounts.end(mnt);
  }

  @Test
  void hostsMeetAtIpv6Addresses() throws Exception {
    String address = FabricUnderTest.ipv6Address().orElse("");
    assumeThat(address).as("an IPv6 address").isNotEmpty();
    String listen = "--listen=" + address;
    Path one = mounts.newMountPoint("a");
    Path two = mounts.newMountPoint("b");
    mounts.mount(one, listen).succeeded();
    mounts.mount(two, listen, mounts.metadataOf(one)).succeeded();
    Files.writeString(one.resolve("x"), "over IPv6");
    assertThat(two.resolve("x")).hasContent("over IPv6");
    assertThat(String.valueOf(JsonFields.map(mounts.status(two), "node").get("dataAddress")))
        .startsWith("[" + address + "]:");
    mounts.end(two);
    mounts.end(one);
  }

  @Test
  void doctorFindsThisMachineUsable() throws Exception {
    Shell.Result doctor = mounts.regionfs("doctor", "--json").succeeded();
    assertThat(Json.parseObject(doctor.out().strip())).containsEntry("usable", true);
  }

  @Test
  void nonsenseOnTheListeningPortsHarmsNobody() throws Exception {
    FabricUnderTest.assumePortsOfTheProcess();
    Path mnt = mounts.newMountPoint("a");
    mounts.mount(mnt).succeeded();
    Map<?, ?> node = JsonFields.map(mounts.status(mnt), "node");
    Random random = new Random(Seeds.choose());
    for (String key : new String[] {"rpcAddress", "dataAddress"}) {
      InetSocketAddress address = Addresses.service(String.valueOf(node.get(key)));
      for (int i = 0; i < 20; i++) {
        send(address, random);
      }
    }
    Files.writeString(mnt.resolve("x"), "alive");
    assertThat(mnt.resolve("x")).hasContent("alive");
    mounts.end(mnt);
  }

  private static void send(InetSocketAddress address, Random random) throws IOException {
    byte[] bytes = new byte[1 + random.nextInt(5000)];
    random.nextBytes(bytes);
    try (Socket socket = new Socket()) {
      socket.connect(address, (int) Duration.ofSeconds(20).toMillis());
      try {
        OutputStream out = socket.getOutputStream();
        out.write(bytes);
        out.flush();
      } catch (IOException e) {
        assertThat(e).as("the peer may hang up on nonsense").isNotNull();
      }
    }
  }
}
