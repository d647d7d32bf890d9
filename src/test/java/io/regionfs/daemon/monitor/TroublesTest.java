package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.ManualDeployment;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.monitor.activity.ClusterActivity.Host;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.proto.Activity;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileLayout;
import io.regionfs.proto.PersistedDirectory;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class TroublesTest {
  private static final Activity WELL =
      Activity.newBuilder().setLentBytes(100).setUsedBytes(10).setFiles(3).build();
  private static final NodeStatus.Service SERVICE = service(true, "");

  private static NodeStatus.Service service(boolean reachable, String trouble) {
    return Json.convert(
        Map.of("reachable", reachable, "trouble", trouble), NodeStatus.Service.class);
  }

  private static final FileLayout AT_A = FileLayout.newBuilder().setHome(1).build();
  private static final FileLayout AT_A_AND_B = AT_A.toBuilder().setReplicas(2).addCopies(2).build();

  private static Host host(String name, boolean alive, @Nullable Activity now) {
    InetSocketAddress address = InetSocketAddress.createUnresolved(name, 1);
    NodeId id = new NodeId(name.equals("a") ? 1 : 2);
    ClusterNode node =
        new ClusterNode(id, name, address, address, alive, 0, 0, 0, "", false, false, "", false);
    return new Host(node, now, alive && now == null ? "does not answer" : "");
  }

  private static Host up(String name, FileGroup... lost) {
    return host(name, true, WELL.toBuilder().addAllLost(List.of(lost)).build());
  }

  private static Host down(String name) {
    return host(name, false, null);
  }

  private static FileGroup files(long count, FileLayout layout) {
    return FileGroup.newBuilder().setLayout(layout).setCount(count).build();
  }

  private static HurtFiles hurt(List<Host> hosts, FileGroup... groups) {
    return new HurtFiles(hosts, FileGroups.newBuilder().addAllGroups(List.of(groups)).build());
  }

  private static List<String> of(List<Host> hosts, FileGroup... groups) {
    return texts(hosts, hurt(hosts, groups), SERVICE);
  }

  private static List<String> texts(
      List<Host> hosts, @Nullable HurtFiles files, NodeStatus.Service service) {
    List<NodeStatus.Trouble> found =
        new Troubles(new ManualDeployment(null)).of(hosts, files, service);
    assertThat(found).allSatisfy(one -> assertThat(one.cure()).isNotEmpty());
    return found.stream().map(one -> one.host() + ": " + one.text()).toList();
  }

  @Test
  void aFailingPersistIsATrouble() {
    PersistedDirectory well =
        PersistedDirectory.newBuilder().setPath("/ck").setTarget("/nfs/run").build();
    Activity.Builder activity = WELL.toBuilder().addPersisted(well);
    assertThat(of(List.of(host("a", true, activity.build())))).isEmpty();

    activity.addPersisted(well.toBuilder().setFailure("no space"));
    List<Host> hosts = List.of(host("a", true, activity.build()));
    assertThat(of(hosts)).containsExactly("a: does not persist /ck to /nfs/run: no space");
  }

  @Test
  void hostsThatAreWellOrHaveLeftWithoutFilesAreNoTrouble() {
    assertThat(of(List.of(up("a"), down("b")), files(3, AT_A))).isEmpty();
  }

  @Test
  void aHostThatIsDownWithoutHavingLeftIsNamedOnce() {
    List<Host> hosts = List.of(down("a"), up("b"));
    FileGroups.Builder silent = FileGroups.newBuilder().addSilentHosts(1);
    assertThat(texts(hosts, new HurtFiles(hosts, silent.build()), SERVICE))
        .containsExactly("a: is down, and was not unmounted");
    silent.addGroups(files(3, AT_A));
    assertThat(texts(hosts, new HurtFiles(hosts, silent.build()), SERVICE))
        .containsExactly("a: is down: 3 files cannot be read");
  }

  @Test
  void aHostThatHasLeftIsMissedOnlyForFilesWithoutACopy() {
    assertThat(of(List.of(down("a"), up("b")), files(3, AT_A), files(5, AT_A_AND_B)))
        .containsExactly(
            "a: is down: 3 files cannot be read",
            "b: has 5 files with fewer replicas than requested");
    assertThat(of(List.of(down("a"), down("b")), files(3, AT_A), files(5, AT_A_AND_B)))
        .containsExactly("a: is down: 8 files cannot be read");
  }

  @Test
  void aHostIsMissedForItsStripesAndDirectories() {
    FileLayout striped = AT_A.toBuilder().addStripeHosts(1).addStripeHosts(2).build();
    List<Host> hosts = List.of(up("a"), down("b"));
    assertThat(of(hosts, files(1, striped))).containsExactly("b: is down: 1 file cannot be read");
    FileGroups held =
        FileGroups.newBuilder().addAbsentWithDirectories(2).putReleaseSeconds(2, 290).build();
    assertThat(texts(hosts, new HurtFiles(hosts, held), SERVICE))
        .containsExactly(
            "b: is down: its delegated directories cannot be used until it is back, or for 290 s more");
  }

  @Test
  void everyPartHasItsOwnBackups() {
    NodeId a = new NodeId(1);
    NodeId b = new NodeId(2);
    Layout grown = Layout.plain(a).withComponent(4096, List.of(b));
    FileGroup plain = files(2, FileLayouts.message(grown, false));
    assertThat(of(List.of(up("a"), up("b", plain)), plain))
        .containsExactly("b: has lost the bytes of 2 files");
    // Node 3 is down.
    Layout copied = grown.withPart(1, ReplicaSet.of(new NodeId(3), 4096).withInSync(b));
    FileGroup group = files(2, FileLayouts.message(copied, false));
    HurtFiles hurt = hurt(List.of(up("a"), up("b")), group);
    assertThat(hurt.total(FileHealth.AWAY)).isZero();
    assertThat(hurt.onlyAt(b)).isEqualTo(2);
  }

  @Test
  void lostCopiesCountAlthoughTheServiceStillListsThem() {
    List<Host> hosts = List.of(up("a"), up("b", files(4, AT_A_AND_B)));
    assertThat(HurtFiles.suspects(hosts)).containsExactly(new NodeId(2));
    assertThat(of(hosts, files(10, AT_A_AND_B)))
        .containsExactly("a: has 4 files with fewer replicas than requested");
    assertThat(hurt(hosts, files(10, AT_A_AND_B)).onlyAt(new NodeId(1))).isEqualTo(4);
    assertThat(hurt(hosts, files(10, AT_A_AND_B)).onlyAt(new NodeId(2))).isZero();
  }

  @Test
  void aFileIsLostOnlyIfAllItsHostsHaveLostIt() {
    Host a = up("a", files(2, AT_A), files(7, AT_A_AND_B));
    List<Host> hosts = List.of(a, up("b", files(4, AT_A_AND_B)));
    HurtFiles files = hurt(hosts, files(3, AT_A), files(10, AT_A_AND_B));
    assertThat(texts(hosts, files, SERVICE))
        .containsExactly(
            "a: has lost the bytes of 6 files",
            "b: has 3 files with fewer replicas than requested");
    assertThat(files.onlyAt(new NodeId(2))).as("copies without a home").isEqualTo(3);

    HurtFiles waiting = hurt(List.of(a, down("b")), files(10, AT_A_AND_B));
    assertThat(waiting.total(FileHealth.LOST)).isZero();
    assertThat(waiting.total(FileHealth.AWAY)).isEqualTo(7);
    assertThat(waiting.total(FileHealth.DEGRADED)).isEqualTo(3);
  }

  @Test
  void aNewFileLacksCopiesOnlyIfItsHomeCouldNotMakeThem() {
    FileGroup created = files(1, AT_A.toBuilder().setReplicas(2).setUnreported(true).build());
    assertThat(of(List.of(up("a")), created)).isEmpty();
    Host failed = host("a", true, WELL.toBuilder().setUncopiedFiles(1).build());
    assertThat(of(List.of(failed), created))
        .containsExactly("a: has 1 file with fewer replicas than requested");
  }

  @Test
  void silenceFullMemoryAndTroubleOfTheNodeAreNamed() {
    assertThat(of(List.of(host("a", true, null)))).containsExactly("a: does not answer");
    Activity bad = WELL.toBuilder().setUsedBytes(96).setTrouble("port down").build();
    assertThat(of(List.of(host("a", true, bad))))
        .containsExactly("a: port down", "a: has used 96 B of 100 B of its memory");
  }

  @Test
  void theMetadataServiceIsNamed() {
    assertThat(texts(List.of(), null, service(false, "")))
        .singleElement()
        .asString()
        .contains("metadata service does not answer");
    assertThat(texts(List.of(), null, service(true, "replica 2 x")))
        .containsExactly(": metadata service: replica 2 x");
    assertThat(texts(List.of(), null, SERVICE)).singleElement().asString().contains("cannot count");
  }
}
