package io.regionfs.cli;

import static io.grpc.Status.Code.ALREADY_EXISTS;
import static io.grpc.Status.Code.INVALID_ARGUMENT;
import static io.grpc.Status.Code.NOT_FOUND;
import static io.regionfs.testing.Polling.await;
import static io.regionfs.testing.Polling.awaitPassed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.assertj.core.api.Assumptions.assumeThat;

import csi.v1.Csi.GetPluginInfoRequest;
import csi.v1.Csi.NodeGetInfoRequest;
import csi.v1.Csi.ProbeRequest;
import csi.v1.Csi.VolumeCapability;
import csi.v1.Csi.VolumeCapability.AccessMode.Mode;
import csi.v1.Csi.VolumeUsage;
import csi.v1.IdentityGrpc;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.regionfs.posix.LibC;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import pluginregistration.InfoRequest;
import pluginregistration.PluginInfo;
import pluginregistration.RegistrationGrpc;

/** The driver's contract over its socket, and the two supervisors of a mount. */
@SuppressWarnings("NullAway.Init") // set before the first test
class CsiIT extends SharedCluster {
  private static final long MIB = 1 << 20;
  private final Map<String, Process> pods = new HashMap<>();
  private Path mnt;
  private Path target;
  private int port;
  private CsiClient csi;

  @Override
  ClusterFixture start() throws Exception {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to bind mounts").isZero();
    cluster = new ClusterFixture();
    mnt = cluster.newMountPoint("alpha");
    target = cluster.directory.resolve("pod");
    port = ClusterFixture.freePort(18_900);
    csi = new CsiClient(cluster.directory.resolve("plugins/csi.regionfs.io/csi.sock"));
    startPod("mount");
    startPod("driver");
    await("the mount", () -> cluster.running.at(mnt).isPresent());
    return cluster;
  }

  private void startPod(String role) throws IOException {
    List<Object> words =
        new ArrayList<>(
            List.of(
                "sh",
                "-c",
                "exec \"$@\" >>$0 2>&1",
                cluster.directory.resolve(role + ".log"),
                Shell.REGIONFS,
                "csi",
                role,
                "--standalone"));
    if (role.equals("driver")) {
      words.addAll(
          List.of(
              "--kubelet-dir",
              cluster.directory,
              "--origins",
              cluster.directory.resolve("origins"),
              "--inline-memory=8Mi"));
    }
    Object[] mount =
        cluster.mountCommand(mnt, "--listen=" + FabricUnderTest.address() + ":" + port);
    mount[0] = "--";
    if (role.equals("driver")) {
      mount[List.of(mount).indexOf("--memory=256M")] = "--memory=1G";
    }
    pods.put(role, cluster.shell.start(Shell.words(mount, words.toArray())));
  }

  private Process pod(String role) {
    return Objects.requireNonNull(pods.get(role));
  }

  @AfterEach
  void unpublish() {
    csi.unpublish("any", target);
  }

  @Override
  void end() throws Exception {
    csi.close();
    for (Process pod : pods.values()) {
      pod.destroyForcibly().waitFor();
    }
    cluster.discard(mnt);
    cluster.close();
  }

  private Shell.Result sh(String script) throws Exception {
    return cluster.shell.run("bash", "-ec", "cd $0; " + script, cluster.directory);
  }

  private static void assertRefused(Status.Code code, String text, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageStartingWith(code.name())
        .hasMessageContaining(text);
  }

  @Test
  void theKubeletFindsTheDriver() {
    assertThat(csi.node().nodeGetInfo(NodeGetInfoRequest.getDefaultInstance()).getNodeId())
        .isEqualTo("alpha");
    try (CsiClient registry =
        new CsiClient(cluster.directory.resolve("plugins_registry/csi.regionfs.io-reg.sock"))) {
      PluginInfo plugin =
          RegistrationGrpc.newBlockingStub(registry.channel)
              .withWaitForReady()
              .withDeadlineAfter(Shell.PATIENCE)
              .getInfo(InfoRequest.getDefaultInstance());
      try (CsiClient found = new CsiClient(Path.of(plugin.getEndpoint()))) {
        var identity = IdentityGrpc.newBlockingStub(found.channel);
        assertThat(identity.getPluginInfo(GetPluginInfoRequest.getDefaultInstance()).getName())
            .isEqualTo(plugin.getName());
        assertThat(identity.probe(ProbeRequest.getDefaultInstance()).getReady().getValue())
            .isTrue();
      }
    }
  }

  @Test
  void aVolumeEndsAtItsSizeAndEveryCallCanBeRepeated() throws Exception {
    for (int i = 0; i < 2; i++) {
      assertThat(csi.create("small", 2 * MIB - 1, Map.of()).getCapacityBytes()).isEqualTo(2 * MIB);
      csi.publish("small", target);
    }
    assertRefused(ALREADY_EXISTS, "smaller size", () -> csi.create("small", 3 * MIB, Map.of()));
    assertThat(sh("dd if=/dev/zero of=pod/f bs=1M count=9").err())
        .contains("No space left", "2+0 records out");
    assertThat(csi.expand("small", 4 * MIB)).isEqualTo(csi.expand("small", MIB)).isEqualTo(4 * MIB);
    sh("dd if=/dev/zero of=pod/g bs=1M count=1; sync pod").succeeded();
    awaitPassed(
        () ->
            assertThat(csi.stats("small", target).getUsageList())
                .extracting(VolumeUsage::getTotal, VolumeUsage::getUsed)
                .containsExactly(tuple(4 * MIB, 3 * MIB), tuple(1024L, 2L)));
    for (int i = 0; i < 2; i++) {
      csi.unpublish("small", target);
      csi.delete("small");
    }
    assertThat(target).doesNotExist();
    assertThat(mnt.resolve("volumes/small")).doesNotExist();
    assertRefused(NOT_FOUND, "small", () -> csi.publish("small", target));
    assertRefused(NOT_FOUND, "small", () -> csi.expand("small", MIB));
    assertRefused(NOT_FOUND, "small", () -> csi.stats("small", target));
  }

  @Test
  void parametersBecomeAttributes() throws Exception {
    Map<String, String> parameters =
        Map.of(
            "replicas",
            "2",
            "stripe",
            "2x64K",
            "sealed",
            "1",
            "evict",
            "lru",
            "ttl",
            "7d",
            "home",
            "emptiest");
    csi.create("all", MIB, parameters);
    parameters.forEach(
        (key, value) ->
            assertThat(MountedPath.attribute(mnt.resolve("volumes/all/data"), "regionfs." + key))
                .isEqualTo(value));
    for (String key :
        List.of(
            "replicas", "stripe", "sealed", "evict", "ttl", "home", "origin", "size", "colour")) {
      assertRefused(INVALID_ARGUMENT, key, () -> csi.create("wrong", MIB, Map.of(key, "blue")));
      assertThat(mnt.resolve("volumes/wrong")).doesNotExist();
    }
  }

  @Test
  void nothingLeadsOutOfAVolumeAndOnlyMarkedOnesAreDeleted() throws Exception {
    csi.create("linked", 16 * MIB, Map.of());
    sh("""
    mkdir outside alpha/volumes/foreign; touch outside/f alpha/volumes/foreign/f
    cd alpha/volumes/linked/data; ln -s $0/outside out; ln -s ../../foreign in; touch $'\\xff'
    mkdir -p $(printf 'a-long-name-of-a-directory/%.0s' {1..200})
    """)
        .succeeded();
    for (String name : List.of("", ".", "..", "../x", "a/b", "/x", "a\0b")) {
      assertRefused(INVALID_ARGUMENT, "name", () -> csi.create(name, MIB, Map.of()));
    }
    for (String id :
        List.of(
            "..",
            "foreign",
            "linked/data/out",
            "/volumes/linked/data/out",
            "/volumes/linked/data/in/.")) {
      assertRefused(NOT_FOUND, id, () -> csi.publish(id, target));
    }
    assertRefused(INVALID_ARGUMENT, "..", () -> csi.publish("/../outside", target));
    assertRefused(ALREADY_EXISTS, "has not made", () -> csi.create("foreign", MIB, Map.of()));
    List.of("foreign", "/volumes/foreign", "..", "/", "linked").forEach(csi::delete);
    sh("ls outside/f alpha/volumes/foreign/f; test ! -e alpha/volumes/linked").succeeded();
  }

  @Test
  void aStaticVolumeGetsItsGroupWithoutAWalk() throws Exception {
    sh("mkdir -m 700 alpha/static; touch alpha/static/old").succeeded();
    VolumeCapability.Builder ofGroup = CsiClient.shared();
    ofGroup.getMountBuilder().setVolumeMountGroup("2000");
    csi.publish("/static", target, ofGroup, Map.of());
    assertThat(
            sh("cd pod; setpriv --reuid 7 --regid 7 --groups 2000 touch new; stat -c %g old new")
                .succeeded()
                .out())
        .isEqualTo("0\n2000\n");
    assertThat(
            sh("exec 3<>pod/old; echo x >&3; '"
                    + Shell.REGIONFS
                    + "' region --json alpha/static/old")
                .out())
        .contains("\"passedThrough\":false");
    assertRefused(ALREADY_EXISTS, "another volume", () -> csi.publish("/", target));
    csi.unpublish("/static", target);
    csi.publish("/static", target, CsiClient.capability(Mode.MULTI_NODE_READER_ONLY), Map.of());
    assertThat(sh("rm pod/new").err()).contains("Read-only");
    assertRefused(ALREADY_EXISTS, "other options", () -> csi.publish("/static", target));
  }

  @Test
  void anInlineVolumeEndsWithItsPod() throws Exception {
    assertRefused(INVALID_ARGUMENT, "size", () -> csi.publishInline("csi-1", target, Map.of()));
    assertRefused(
        INVALID_ARGUMENT, "100m", () -> csi.publishInline("csi-1", target, Map.of("size", "100m")));
    assertRefused(
        INVALID_ARGUMENT,
        "together",
        () -> csi.publishInline("csi-1", target, Map.of("size", "1Gi")));
    assertRefused(
        INVALID_ARGUMENT,
        "origin",
        () -> csi.publishInline("csi-1", target, Map.of("size", "1Mi", "origin", "data")));
    for (String size : List.of("4000Ki", "4.096M", "4096k", "4096e3")) {
      csi.publishInline("csi-1", target, Map.of("size", size));
      assertThat(sh("dd if=/dev/zero of=pod/f bs=1000K count=9").err())
          .contains("No space left", "4+0 records out");
      csi.unpublish("csi-1", target);
      assertThat(mnt.resolve("inline/alpha")).isEmptyDirectory();
    }
  }

  @Test
  void aCacheShowsOnlyWhatIsBelowTheOrigins() throws Exception {
    sh("mkdir -p origins/data private; echo sample >origins/data/f; ln -s ../private origins/link")
        .succeeded();
    for (String origin : List.of("", "../private", "link", cluster.directory + "/private")) {
      assertRefused(
          INVALID_ARGUMENT, "origin", () -> csi.create("cache", MIB, Map.of("origin", origin)));
    }
    csi.create("cache", MIB, Map.of("origin", "data"));
    csi.publish("cache", target);
    assertThat(target.resolve("f")).hasContent("sample");
    csi.unpublish("cache", target);
    csi.delete("cache");
    sh("ls origins/data/f; test ! -e alpha/volumes/cache").succeeded();
  }

  @Test
  void aVolumeWithoutSomeFilesIsAbnormal() throws Exception {
    csi.create("hurt", MIB, Map.of());
    csi.publish("hurt", target);
    Path beta = cluster.newMountPoint("beta");
    cluster.join(beta, mnt);
    Files.writeString(beta.resolve("volumes/hurt/data/f"), "bytes");
    assertThat(csi.stats("hurt", target).getVolumeCondition().getAbnormal()).isFalse();
    cluster.end(beta);
    awaitPassed(
        () ->
            assertThat(csi.stats("hurt", target).getVolumeCondition().toString())
                .contains("abnormal: true", "1 file on nodes that are down"));
    Files.delete(target.resolve("f"));
    assertThat(csi.stats("hurt", target).getVolumeCondition().getAbnormal()).isFalse();
  }

  @Test
  void aDriverThatEndsLateLeavesTheSocketsOfTheNext() throws Exception {
    Path socket = cluster.directory.resolve("plugins_registry/csi.regionfs.io-reg.sock");
    await(() -> Files.exists(socket));
    Object inode = Files.getAttribute(socket, "unix:ino");
    Process earlier = pod("driver");
    startPod("driver");
    await(() -> !Files.getAttribute(socket, "unix:ino").equals(inode));
    earlier.destroy();
    assertThat(earlier.waitFor()).isZero();
    theKubeletFindsTheDriver();
  }

  private void awaitServedBy(String role) {
    await(
        "the node runs in " + role,
        () -> pod(role).children().anyMatch(child -> child.pid() == cluster.node(mnt).pid()));
  }

  @Test
  void aDescriptorOutlivesBothSupervisors() throws Exception {
    assumeThat(cluster.running.watchdogNote(mnt)).as("a kernel that can restart a mount").exists();
    csi.create("kept", MIB, Map.of());
    csi.publish("kept", target);
    try (OutputStream file = Files.newOutputStream(target.resolve("log"))) {
      pod("mount").destroy();
      awaitServedBy("driver");
      assertThat(pod("mount").waitFor()).isZero();
      pod("driver").destroy(); // it stays, because nobody can take over
      file.write('a');
      startPod("mount");
      awaitServedBy("mount");
      assertThat(pod("driver").waitFor()).isZero();
      file.write('b');
      startPod("driver");
      awaitConnectionAtDriver();
      String container =
          Stream.concat(Stream.of(pod("mount").toHandle()), pod("mount").descendants())
              .map(one -> " " + one.pid())
              .collect(Collectors.joining());
      sh("kill -STOP" + container + "; kill -KILL" + container).succeeded();
      awaitServedBy("driver");
      file.write('c');
    }
    assertThat(target.resolve("log")).hasContent("abc");
    assertThat(cluster.node(mnt).lentBytes()).as("what the stand-in lends").isEqualTo(256 * MIB);
  }

  private void awaitConnectionAtDriver() {
    await(
        "the driver has the connection",
        () -> sh("ls -l /proc/" + pod("driver").pid() + "/fd").out().contains("/dev/fuse"));
  }
}
