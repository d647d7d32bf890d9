package io.regionfs.kubernetes.csi;

import static io.grpc.Status.Code.ALREADY_EXISTS;
import static io.grpc.Status.Code.INVALID_ARGUMENT;
import static io.grpc.Status.Code.NOT_FOUND;
import static io.regionfs.testing.Polling.await;
import static io.regionfs.testing.Polling.awaitPassed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.assertj.core.api.Assumptions.assumeThat;

import csi.v1.Csi.CreateVolumeRequest;
import csi.v1.Csi.GetPluginInfoRequest;
import csi.v1.Csi.NodeGetInfoRequest;
import csi.v1.Csi.ProbeRequest;
import csi.v1.Csi.VolumeCapability;
import csi.v1.Csi.VolumeCapability.AccessMode.Mode;
import csi.v1.Csi.VolumeUsage;
import csi.v1.IdentityGrpc;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.restart.WatchdogNote;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.MockBucket;
import io.regionfs.net.s3.S3Server;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import pluginregistration.InfoRequest;
import pluginregistration.PluginInfo;
import pluginregistration.RegistrationGrpc;

/** The driver's contract over its socket, and the two supervisors of a mount. */
@SuppressWarnings("NullAway.Init") // set before the first test
@Tag("full")
class CsiIT extends SharedCluster {
  private static final long MIB = 1 << 20;
  private final Map<String, Process> pods = new HashMap<>();
  private Path mnt;
  private Path target;
  private int port;
  private CsiClient csi;

  @Override
  protected ClusterFixture start() throws Exception {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to bind mounts").isZero();
    cluster = new ClusterFixture();
    mnt = cluster.newMountPoint("alpha");
    target = cluster.directory.resolve("pod");
    port = ClusterFixture.freePort();
    csi = new CsiClient(cluster.directory.resolve("plugins/csi.regionfs.io/csi.sock"));
    startPod("mount");
    startPod("driver");
    await("the mount", () -> cluster.running.at(mnt).isPresent());
    return cluster;
  }

  private void startPod(String role, Object... more) throws IOException {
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
              "--bucket-secrets",
              cluster.directory.resolve("secrets"),
              "--inline-memory=8Mi"));
    }
    Object[] mount =
        cluster.mountCommand(
            mnt, Shell.words(more, "--listen=" + FabricUnderTest.address() + ":" + port));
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
  protected void end() throws Exception {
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
    assertRegistered();
  }

  private void assertRegistered() {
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
    awaitPassed(() ->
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
    for (Path other : List.of(Path.of("some/path"), Path.of("/"), mnt)) {
      assertRefused(NOT_FOUND, "small", () -> csi.stats("small", other));
    }
  }

  @Test
  void aClaimIsReadOnlyIfAllItsModesAre() throws Exception {
    VolumeCapability.Builder first = CsiClient.capability(Mode.MULTI_NODE_READER_ONLY);
    for (Mode second : List.of(Mode.MULTI_NODE_MULTI_WRITER, Mode.SINGLE_NODE_READER_ONLY)) {
      var claim =
          CreateVolumeRequest.newBuilder()
              .setName("modes")
              .addVolumeCapabilities(first)
              .addVolumeCapabilities(CsiClient.capability(second));
      csi.publish(
          "modes",
          target,
          first,
          csi.controller().createVolume(claim.build()).getVolume().getVolumeContextMap());
      assertThat(sh("touch pod/f").exit() == 0).isEqualTo(second == Mode.MULTI_NODE_MULTI_WRITER);
      csi.unpublish("modes", target);
      csi.delete("modes");
    }
  }

  @Test
  void theHostBeforeOneOfTheSameNameCanBeForgotten() throws Exception {
    Path gamma = cluster.newMountPoint("gamma");
    cluster.join(gamma, mnt);
    Files.writeString(gamma.resolve("of-the-first"), "bytes");
    cluster.end(gamma);
    sh("rm -r state-gamma").succeeded();
    awaitPassed(() -> cluster.join(gamma, mnt));
    assertThat(cluster.regionfs("host", "forget", "gamma", mnt).err()).contains("Remove the files");
    Files.delete(mnt.resolve("of-the-first"));
    awaitPassed(() -> cluster.regionfs("host", "forget", "gamma", mnt).succeeded());
    assertThat(cluster.regionfs("host", "forget", "gamma", mnt).err()).contains("it is up");
    cluster.end(gamma);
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
    parameters.forEach((key, value) ->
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
  void aCacheOfABucketFollowsItsSecret() throws Exception {
    try (S3Server server = S3Server.start(cluster.directory.resolve("s3"))) {
      server.createBucket("data").put("f", ByteBuffer.allocate(3));
      Path secret = Files.createDirectories(cluster.directory.resolve("secrets/keys"));
      Files.writeString(secret.resolve("AWS_ENDPOINT_URL"), server.endpoint());
      Files.writeString(secret.resolve("AWS_ACCESS_KEY_ID"), S3Server.KEYS.id() + "\n");
      Files.writeString(secret.resolve("AWS_SECRET_ACCESS_KEY"), S3Server.KEYS.secret());
      assertRefused(
          INVALID_ARGUMENT,
          "secret",
          () -> csi.create("bucket", MIB, Map.of("origin", "s3://data")));
      csi.create("bucket", MIB, Map.of("origin", "s3://data", "secret", "keys"));
      csi.publish("bucket", target);

      server.restartWith(new AccessKeys(S3Server.KEYS.id(), "renewed-secret", ""));
      Files.writeString(secret.resolve("AWS_SECRET_ACCESS_KEY"), "renewed-secret");
      awaitPassed(() -> sh("head -c 3 /dev/zero | cmp - pod/f").succeeded());
      csi.unpublish("bucket", target);
      csi.delete("bucket");
    }
  }

  @Test
  void aSecretNamesTheProxyThePayerAndTheAddressingStyle() throws Exception {
    try (MockBucket proxy = new MockBucket()) {
      proxy.objects.put("f", new byte[3]);
      Path secret = Files.createDirectories(cluster.directory.resolve("secrets/site"));
      Files.writeString(secret.resolve("AWS_ENDPOINT_URL"), "http://localhost:1");
      Files.writeString(secret.resolve("AWS_ACCESS_KEY_ID"), "id");
      Files.writeString(secret.resolve("AWS_SECRET_ACCESS_KEY"), "secret");
      Files.writeString(secret.resolve("AWS_S3_ADDRESSING_STYLE"), "virtual\n");
      Files.writeString(secret.resolve("AWS_REQUEST_PAYER"), "yes");
      changeLogin(proxy, secret, "user:first");
      Map<String, String> parameters = Map.of("origin", "s3://data", "secret", "site");
      assertRefused(
          INVALID_ARGUMENT, "AWS_REQUEST_PAYER", () -> csi.create("site", MIB, parameters));
      Files.writeString(secret.resolve("AWS_REQUEST_PAYER"), "requester");
      csi.create("site", MIB, parameters);
      csi.publish("site", target);

      changeLogin(proxy, secret, "user:second");
      awaitPassed(() -> sh("head -c 3 /dev/zero | cmp - pod/f").succeeded());
      csi.unpublish("site", target);
      csi.delete("site");
    }
  }

  /** The proxy also insists on a virtual host, and on a reader who pays. */
  private static void changeLogin(MockBucket proxy, Path secret, String login) throws IOException {
    List<String> wanted =
        List.of(
            "data.localhost:1",
            "requester",
            "Basic " + Base64.getEncoder().encodeToString(login.getBytes(StandardCharsets.UTF_8)));
    proxy.rule =
        call ->
            !Stream.of("Host", "x-amz-request-payer", "Proxy-Authorization")
                    .map(call.getRequestHeaders()::getFirst)
                    .toList()
                    .equals(wanted)
                && proxy.refuse(call, 407, "");
    Files.writeString(
        secret.resolve("HTTP_PROXY"), proxy.endpoint().url().replace("//", "//" + login + "@"));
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
    awaitPassed(() ->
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
    assertRegistered();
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
      awaitConnectionAt("driver");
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
    startPod("mount");
    awaitServedBy("mount");
  }

  @Test
  void aDescriptorWaitsWhileNoNodeCanStartAndBothSupervisorsAreReplaced() throws Exception {
    Path note = cluster.running.watchdogNote(mnt);
    assumeThat(note).as("a kernel that can restart a mount").exists();
    Path identity = cluster.stateOf(mnt).resolve("node.properties");
    String intact = Files.readString(identity);
    awaitConnectionAt("driver");
    // With a file open in this process, the start of any other would wait for the mount.
    Process program =
        cluster.shell.start(
            "sh",
            "-ec",
            "cd $0; exec >alpha/patient; printf a; touch open; until [ -e go ]; do sleep 0.1; done; printf b",
            cluster.directory);
    await(() -> Files.exists(cluster.directory.resolve("open")));
    try {
      Files.writeString(identity, "damaged");
      ClusterFixture.kill(cluster.node(mnt));
      await("no watchdog counts the time", () -> !WatchdogNote.read(note).isHeld());
      assertThat(cluster.regionfs("status", mnt).err()).contains("Programs wait for it");
      assertThat(cluster.mount(mnt).err()).contains("is being restarted");
      assertThat(cluster.regionfs("umount", mnt).err()).contains("is in use by process");
      for (String role : List.of("mount", "driver")) {
        pod(role).destroy();
        await(role + " ends", () -> !pod(role).isAlive());
        startPod(role);
        awaitConnectionAt(role);
      }
      assertThat(cluster.node(mnt).isRunning()).isFalse();
    } finally {
      Files.writeString(identity, intact);
      Files.createFile(cluster.directory.resolve("go"));
    }
    await("the program ends", () -> !program.isAlive());
    assertThat(mnt.resolve("patient")).hasContent("ab");
    awaitServedBy("mount");
  }

  @Test
  void aSupervisorStaysIfOnlyItsOwnNodesCanStart() throws Exception {
    assumeThat(cluster.running.watchdogNote(mnt)).as("a kernel that can restart a mount").exists();
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      pod("driver").destroyForcibly().waitFor();
      startPod("driver", "--metrics-listen=127.0.0.1:" + taken.getLocalPort());
      long first = cluster.node(mnt).pid();
      pod("mount").destroy();
      await("another node", () -> cluster.node(mnt).pid() != first);
      awaitServedBy("mount");
    }
    awaitServedBy("driver");
    assertThat(pod("mount").waitFor()).isZero();
    startPod("mount");
    awaitServedBy("mount");
  }

  private void awaitConnectionAt(String role) {
    await(
        role + " has the connection",
        () -> sh("ls -l /proc/" + pod(role).pid() + "/fd").out().contains("/dev/fuse"));
  }
}
