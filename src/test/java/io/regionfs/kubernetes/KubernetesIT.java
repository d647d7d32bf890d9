package io.regionfs.kubernetes;

import static io.regionfs.kubernetes.KubeCluster.MOUNT;
import static io.regionfs.kubernetes.KubeCluster.pod;
import static io.regionfs.testing.Polling.await;
import static io.regionfs.testing.Polling.awaitPassed;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Release;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.daemon.admin.Json;
import io.regionfs.manual.ManualScript;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.cluster.Printed;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The chart on real Kubernetes. Times are printed, and not asserted. */
@EnabledIfSystemProperty(
    named = "regionfs.kubernetes",
    matches = "true",
    disabledReason = "scripts/test --kubernetes runs it")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class KubernetesIT {
  private static final String IDLE = "exec sleep infinity";
  private static final String INLINE =
      "csi: {driver: csi.regionfs.io, volumeAttributes: {size: 8Mi}}";
  private static final String UPGRADE =
      "helm upgrade regionfs regionfs-*.tgz -n regionfs --reuse-values --wait ";
  private static final String DRAIN =
      "kubectl drain node-2 --ignore-daemonsets --delete-emptydir-data ";
  private static final String SECRET =
      "kubectl -n regionfs get secret regionfs-secret -o jsonpath={.data}";

  /** Plain manifests for nodes that have a taint. */
  private static final String TEMPLATE =
      "helm template regionfs regionfs-*.tgz -n regionfs --set meta.replicas=1,encrypt=true"
          + " --set={node,meta}.tolerations[0].{key=pool,operator=Exists}"
          + " --set node.updateStrategy.rollingUpdate.maxUnavailable=2 ";

  private final KubeCluster kube = new KubeCluster();

  @BeforeAll
  void install() throws Exception {
    kube.up();
    manual().get(0).run(kube::run);
  }

  @AfterEach
  void cleanUp(TestInfo test) throws Exception {
    kube.saveLogs(
        Path.of(
            "target/kubernetes-reports", test.getTestMethod().orElseThrow().getName() + ".log"));
    kube.removeWorkloads();
  }

  @AfterAll
  void down() throws Exception {
    try {
      kube.saveLogs(Path.of("target/kubernetes-reports/end.log"));
    } finally {
      kube.kube("down");
    }
    assertThat(kube.directory).doesNotExist();
  }

  private static List<ManualScript> manual() throws IOException {
    return ManualScript.of("docs/kubernetes.md");
  }

  @Test
  @Tag("quick")
  @Order(1)
  void podsShareAClaimThatEndsAtItsSize() throws Exception {
    String claim = kube.claim("shared", "128Mi");
    kube.start(
        pod("a", 1, claim, IDLE)
            + pod("b", 2, claim, IDLE).replace("mountPath: /v}", "mountPath: /v, subPath: sub}"));
    // More than the pod's own memory.
    assertThat(kube.inPod("a", "dd if=/dev/zero of=/v/sub/f bs=1M count=200").err())
        .contains("No space left on device", "128+0 records out");
    assertThat(kube.inPod("b", "wc -c </v/f; stat -c %g /v/f").out())
        .isEqualTo("134217728\n2000\n");
    kube.sh("kubectl patch pvc shared -p 'spec: {resources: {requests: {storage: 256Mi}}}'");
    awaitPassed(() -> kube.inPod("b", "dd if=/dev/zero of=/v/g bs=1M count=100").succeeded());
    awaitPassed(() ->
        assertThat(
                kube.sh("kubectl get --raw /api/v1/nodes/node-1/proxy/metrics | grep volume_stats"))
            .containsPattern("capacity_bytes.*shared.* 2.68435456e.08")
            .containsPattern("health_status_abnormal.*shared.* 0"));
  }

  @Test
  @Tag("quick")
  @Order(2)
  void wrongValuesAreRefused() throws Exception {
    for (String value :
        List.of(
            "node.memory=32GB",
            "node.memory=32",
            "node.memroy=1Gi",
            "meta.replicas=2",
            "meta.replicas=1",
            "storageClasses.c.parameters.origin=none")) {
      assertThat(kube.run(UPGRADE + "--set " + value).err())
          .contains(value.replaceAll(".*\\.|=.*", ""));
    }
    String template =
        "helm template regionfs-*.tgz --no-hooks -n regionfs --set node.memory=32Gi,rdma.enabled=true,ipv6=true,monitoring.enabled=true";
    assertThat(kube.sh(template + ",monitoring.operator=true"))
        .contains("--memory=32768Mi", "memory: 34048Mi", "IPC_LOCK", "kind: PodMonitor");
    assertThat(
            kube.sh(template + " --set=storageClasses.c.parameters.{origin=s3://data,secret=keys}"))
        .contains("mountPath: /bucket-secrets/keys", "secretName: \"keys\"");
    kube.sh(
        template
            + ",existingSecret=own | grep -v regionfs.io/fixed: | kubectl replace --dry-run=server -f -");
  }

  @Test
  @Tag("quick")
  @Order(3)
  void programsOutliveThePodsOfTheChart() throws Exception {
    SteadyPods programs = new SteadyPods(kube);
    for (String component : List.of("node", "driver")) {
      for (int round = 0; round < Rounds.of(1, 20); round++) {
        kube.sh("kubectl delete " + kube.podOf(component, 1));
        kube.awaitReady(component, 1);
      }
      programs.assertUnharmedBy("deletions of the pod of the " + component);
    }
    for (int round = 0; round < Rounds.of(0, 1); round++) {
      crashAndUpgrade(programs);
    }
    programs.stopAndCheck();
  }

  private void crashAndUpgrade(SteadyPods programs) throws Exception {
    for (int round = 0; round < 3; round++) { // the kubelet's back-off grows beyond the lease
      kill(kube.podOf("node", 1));
    }
    programs.assertUnharmedBy("kills of the node's container");
    String before = kube.sh(SECRET);
    kube.sh(UPGRADE + "--set meta.cpu=90m,node.overhead=512Mi,node.memory=1Gi");
    assertThat(kube.sh(SECRET)).isEqualTo(before);
    programs.assertUnharmedBy("helm upgrade");
    long leader =
        (Long)
            Objects.requireNonNull(
                Json.parseObject(kube.regionfs("meta status --json")).get("leader"));
    kill("-n regionfs pod/regionfs-meta-" + (leader - 1));
    programs.assertUnharmedBy("a killed leader");
  }

  /**
   * Kills all processes of a container, as the kernel does for lack of memory, and waits for the
   * next one.
   */
  private void kill(String pod) throws Exception {
    String get = "kubectl get " + pod + " -o jsonpath=";
    String container = kube.sh(get + "{..containerStatuses[0].containerID}");
    kube.onNode(
        Integer.parseInt(kube.sh(get + "{.spec.nodeName}").replace("node-", "")),
        "ctr -n k8s.io tasks kill -a -s KILL " + container.replace("containerd://", ""));
    await(() -> !kube.sh(get + "{..containerStatuses[0].containerID}").equals(container));
    kube.sh("kubectl wait --for=condition=Ready --timeout=5m " + pod);
    if (pod.contains("regionfs-node")) {
      assertThat(kube.sh("kubectl logs " + pod))
          .as("the new container's log")
          .contains("This pod: ready");
    }
    kube.awaitReady("node", 1);
  }

  @Test
  @Order(2)
  void eachWorkloadTakesItsPlacement() throws Exception {
    String template =
        "helm template regionfs-*.tgz -n regionfs --set existingSecret=regionfs-secret"
            + " --set={node,meta,controller}.{priorityClassName=own,updateStrategy.type=RollingUpdate}"
            + " --set={node,meta}.tolerations[0].key=pool"
            + " --set={node,meta}.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution"
            + ".nodeSelectorTerms[0].matchExpressions[0].{key=lends,operator=Exists}";
    for (String file : List.of("hosts", "meta", "controller", "uninstall")) {
      assertThat(kube.sh(template + " -s templates/" + file + ".yaml"))
          .contains("priorityClassName: \"own\"", "\"pool\"", "\"lends\"");
    }
    kube.sh(
        template
            + " --no-hooks | grep -v regionfs.io/fixed: | kubectl replace --dry-run=server -f -");
  }

  /** GKE admits no other pods of the system's priority classes. */
  @Test
  @Tag("quick")
  @Order(2)
  void aQuotaCoversThePriorityOfEachPod() throws Exception {
    String get = "kubectl -n regionfs get -o jsonpath=";
    assertThat(kube.sh(get + "'{..matchExpressions[*].values[*]}' quota").split(" "))
        .contains(kube.sh(get + "{..priorityClassName} pod").split(" "));
  }

  @Test
  @Order(4)
  void inlineVolumesLeaveNothing() throws Exception {
    for (int i = 0; i < 8; i++) {
      long start = System.currentTimeMillis();
      String volume = i % 2 == 0 ? INLINE : "emptyDir: {}";
      kube.start(pod("timed", 1, volume, "date +%s%3N; " + IDLE));
      System.out.printf(
          "ms to start a pod: %d with %s%n",
          Long.parseLong(kube.sh("kubectl logs -f timed --limit-bytes 13")) - start, volume);
      kube.removeWorkloads();
    }
    for (int wave = 0; wave < 4; wave++) {
      kube.start(
          IntStream.range(25 * wave, 25 * (wave + 1))
              .mapToObj(
                  i -> pod("inline-" + i, 1 + i % 2, INLINE, "head -c 1M /dev/zero >/v/f; " + IDLE))
              .collect(Collectors.joining()));

      if (wave == 1) {
        kube.sh("kubectl delete pod -l of=test --wait=false");
        kube.kube("restart-kubelet", 1);
      }
      kube.removeWorkloads();
    }
    for (int node : List.of(1, 2)) {
      awaitPassed(() ->
          assertThat(
                  kube.onNode(
                      node,
                      "grep kubernetes.io~csi /proc/mounts || :; find /var/lib/kubelet/pods -path '*~csi/*'; ls "
                          + MOUNT
                          + "/inline/node-"
                          + node))
              .isEmpty());
    }
    awaitPassed(
        () -> assertThat(kube.regionfs("status --json")).contains("\"clusterUsedBytes\":0"));
  }

  @Test
  @Order(5)
  void aPodDoesTheSameWorkAsItsHost() throws Exception {
    // As the same user, and with the same weight at the processors.
    kube.start(
        pod("speed", 1, kube.claim("speed", "1Gi"), IDLE)
            .replace("runAsUser: 1000", "runAsUser: 0")
            .replace("limits: {memory: 48Mi}", "requests: {cpu: 1}"));
    String directory =
        MOUNT
            + "/volumes/"
            + kube.sh("kubectl get pvc speed -o jsonpath={.spec.volumeName}")
            + "/data";
    for (int round = 0; round < 11; round++) {
      System.out.printf(
          "seconds for small files and dd: pod %s, host %s",
          kube.inPod("speed", "python3 /srv/speed.py /v").succeeded().out().strip(),
          kube.onNode(1, "/usr/bin/python3 /srv/speed.py " + directory));
    }
    assertThat(kube.inPod("speed", "ls -A /v").succeeded().out()).isEmpty();
  }

  @Test
  @Order(6)
  void theManualWorks() throws Exception {
    kube.sh("mkdir -p srv/datasets/train; echo sample >srv/datasets/train/f");
    List<ManualScript> sections = manual();
    for (ManualScript section : sections.subList(1, sections.size() - 1)) {
      section
          .replacing("nfs: {server: 10.0.0.9, path: /datasets}", "hostPath: {path: /srv/datasets}")
          .run(kube::run);
    }
    kube.start(pod("reader", 2, "persistentVolumeClaim: {claimName: train}", IDLE));
    assertThat(kube.inPod("reader", "cat /v/f; touch /v/g 2>&1").out())
        .contains("sample", "Read-only");
  }

  @Test
  @Order(7)
  void aRebootEmptiesInlineVolumesAndSpoilsNoDrain() throws Exception {
    String claim = kube.claim("spoilt", "8Mi");
    awaitGuarded();
    // The other node keeps a majority of the three replicas.
    int lost = kube.podOf("meta", 2).lines().count() > 1 ? 1 : 2;
    int other = 3 - lost;
    String node = "node-" + lost;
    kube.start(
        (pod("inline", lost, INLINE, IDLE) + pod("claim", lost, claim, IDLE))
            .replace("Never", "Always"));
    for (String name : List.of("inline", "claim")) {
      kube.inPod(name, "echo bytes >/v/f; sync /v/f /v").succeeded();
    }
    kube.kube("power-off", lost);
    awaitPassed(
        () -> assertThat(kube.regionfs(other, "status")).contains(node + " is down", "--away"));
    String remedies = kube.regionfs(other, "status");
    assertThat(kube.sh(Printed.command(remedies, "get pods -o wide"))).contains(node);
    assertThat(kube.run(Printed.command(remedies, "host forget")).err()).contains(node + " stays");
    kube.kube("start", lost);
    awaitPassed(() -> assertThat(kube.inPod("inline", "ls /v").succeeded().out()).isEmpty());
    awaitPassed(() ->
        assertThat(
                kube.sh(
                    "kubectl get --raw /api/v1/nodes/%s/proxy/metrics | grep volume_stats"
                        .formatted(node)))
            .containsPattern("abnormal.*spoilt.* 1"));
    kube.sh((DRAIN + "--force; kubectl uncordon node-2").replace("node-2", node));
  }

  @Test
  @Order(8)
  void programsOutliveThePodsOfFullAndBusyNodes() throws Exception {
    awaitGuarded();
    SteadyPods programs = new SteadyPods(kube);
    for (int node : kube.nodes()) {
      kube.occupy(node);
    }
    kill(kube.podOf("node", 1));
    programs.assertUnharmedBy("a kill on a busy node");
    kube.sh(UPGRADE + "--wait=false --set node.overhead=768Mi");
    awaitRollout();
    programs.assertUnharmedBy("helm upgrade on busy nodes");
    kube.sh("kubectl get pod busy-1 busy-2"); // not preempted
    programs.stopAndCheck();
  }

  private void awaitRollout() throws Exception {
    for (String workload : List.of("sts/regionfs-meta", "ds/regionfs-driver", "ds/regionfs-node")) {
      awaitPassed(() -> kube.sh("kubectl -n regionfs rollout status --timeout=1m " + workload));
    }
    for (int node : kube.nodes()) {
      kube.awaitReady("node", node);
      kube.awaitReady("driver", node);
    }
  }

  @Test
  @Order(8)
  void theDrainOfAFullAndBusyNodeWaits() throws Exception {
    kube.awaitReady("guard", 2);
    kube.sh(DRAIN);
    kube.occupy(2);
    kube.sh("kubectl uncordon node-2");
    awaitGuarded();
    kube.onNode(2, "echo bytes >" + MOUNT + "/only");
    assertThat(homeOf("only")).isEqualTo("node-2");

    kube.sh(DRAIN + "--force");
    assertThat(homeOf("only")).isEqualTo("node-1");
    kube.onNode(1, "rm " + MOUNT + "/only");
    kube.sh("kubectl uncordon node-2");
  }

  private void awaitGuarded() {
    kube.awaitReady("guard", 2);
    awaitPassed(() -> kube.onNode(2, "test ! -e /var/lib/regionfs-csi/run/drained"));
  }

  private String homeOf(String file) throws Exception {
    return kube.inPod(
            kube.podOf("node", 1),
            "getfattr --only-values -n user.regionfs.home " + MOUNT + "/" + file)
        .succeeded()
        .out();
  }

  @Test
  @Order(9)
  void aDrainedNodeWithoutAGuardSaysSoAndTakesNoFiles() throws Exception {
    kube.awaitReady("guard", 2);
    kube.sh(
        DRAIN + "; kubectl -n regionfs create quota none --hard pods=0; kubectl uncordon node-2");
    awaitPassed(() ->
        assertThat(kube.sh("kubectl events --for node/node-2"))
            .contains("RegionFSUnguarded", "exceeded quota"));
    kube.sh("kubectl wait --for=condition=Ready=false --timeout=2m " + kube.podOf("driver", 2));
    kube.onNode(2, "echo bytes >" + MOUNT + "/elsewhere");
    assertThat(homeOf("elsewhere")).isEqualTo("node-1");
    kube.onNode(2, "rm " + MOUNT + "/elsewhere");
    kube.sh("kubectl -n regionfs delete quota none");
    awaitGuarded();
    kube.awaitReady("driver", 2);
  }

  @Test
  @Order(10)
  void aLostSecretIsNotMadeAnew() throws Exception {
    String before = kube.sh(SECRET);
    kube.sh("kubectl -n regionfs delete secret regionfs-secret");
    assertThat(kube.run(UPGRADE).err()).contains("would split the cluster");
    kube.sh(
        "kubectl -n regionfs exec ds/regionfs-node -- cat /etc/regionfs/secret"
            + " | kubectl -n regionfs create secret generic regionfs-secret --from-file=secret=/dev/stdin");
    kube.sh(UPGRADE);
    assertThat(kube.sh(SECRET)).isEqualTo(before);
  }

  @Test
  @Order(10)
  void aPodWithAWrongSecretIsNotReadyAndGetsNoMount() throws Exception {
    SteadyPods programs = new SteadyPods(kube);
    kube.sh(
        "kubectl -n regionfs create secret generic wrong --from-literal=secret=" + "2b".repeat(32));
    try {
      giveDriversTheSecret("wrong", "OnDelete");
      kube.sh("kubectl delete " + kube.podOf("driver", 2));
      awaitTroubleOfDriver("no metadata service takes this host");
      kube.sh("kubectl wait --for=condition=Ready=false " + kube.podOf("driver", 2));
      kube.sh("kubectl delete --wait=false " + kube.podOf("node", 2));
      awaitTroubleOfDriver("the new one cannot start");
      kube.inPod("on-2", "mkdir /v/served").succeeded();
    } finally {
      giveDriversTheSecret("regionfs-secret", "RollingUpdate");
      kube.sh("kubectl -n regionfs delete secret wrong");
    }
    awaitRollout();
    programs.stopAndCheck();
  }

  private void giveDriversTheSecret(String name, String strategy) throws Exception {
    kube.sh(
        "kubectl -n regionfs patch ds regionfs-driver -p 'spec: {updateStrategy: {type: %s}, template: {spec: {volumes: [{name: secret, secret: {secretName: %s}}]}}}'"
            .formatted(strategy, name));
  }

  private void awaitTroubleOfDriver(String text) {
    awaitPassed(() ->
        assertThat(kube.inPod(kube.podOf("driver", 2), "cat /tmp/trouble").out()).contains(text));
  }

  @Test
  @Order(11)
  void aClaimWaitsForItsPodAndHasItsWidestMode() throws Exception {
    kube.sh(UPGRADE + "--set storageClasses.late.volumeBindingMode=WaitForFirstConsumer");
    kube.start(
        """
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: late, labels: {of: test}}
        spec: {storageClassName: late, accessModes: [ReadOnlyMany, ReadWriteMany], resources: {requests: {storage: 1Mi}}}
        """
            + pod("late", 1, "persistentVolumeClaim: {claimName: late}", IDLE)
                .replace("nodeName: node-1", ""));
    assertThat(kube.inPod("late", "touch /v/f; ls /v").out()).isEqualTo("f\n");
  }

  @Test
  @Order(12)
  void aReplicaThatHasLostItsVolumeRejoins() throws Exception {
    kube.sh(
        "kubectl -n regionfs wait pod -l app.kubernetes.io/component=meta --for=condition=Ready --timeout=2m");
    kube.sh(
        "kubectl -n regionfs delete pvc state-regionfs-meta-2 --wait=false; kubectl -n regionfs delete pod regionfs-meta-2");
    awaitPassed(
        () -> kube.sh("kubectl -n regionfs wait pod/regionfs-meta-2 --for=condition=Ready"));
    assertThat(kube.regionfs("meta status")).contains("1003");
  }

  @Test
  @Order(13)
  void aDrainedNodeCanBeLost() throws Exception {
    String claim = kube.claim("kept", "64Mi");
    awaitGuarded();
    kube.start(pod("writer", 2, claim, IDLE) + pod("reader", 1, claim, IDLE));
    String sums =
        kube.inPod(
                "writer",
                "for i in $(seq 30); do head -c 1M /dev/urandom >/v/$i; done; md5sum /v/*")
            .succeeded()
            .out();
    kube.sh("kubectl delete pod writer");
    kube.regionfs("drain node-1"); // then no node has room

    // As the autoscaler does.
    kube.sh(
        "kubectl taint node node-2 ToBeDeletedByClusterAutoscaler=1:NoSchedule; kubectl delete --wait=false "
            + kube.podOf("guard", 2));
    awaitPassed(() ->
        assertThat(kube.sh("kubectl events --for node/node-2"))
            .contains("RegionFSCannotDrain", "cannot move"));
    assertThat(kube.run(DRAIN + "--timeout=5s").err()).contains("regionfs-guard-node-2");

    kube.kube("start", 3);
    kube.sh(DRAIN);
    kube.kube("power-off", 2);
    kube.sh("kubectl delete node node-2");
    awaitPassed(
        () -> assertThat(kube.regionfs("host list")).contains("node-3").doesNotContain("node-2"));
    assertThat(kube.inPod("reader", "md5sum /v/*").succeeded().out()).isEqualTo(sums);
  }

  @Test
  @Order(14)
  void aNodeThatIsMadeAnewIsListedOnce() throws Exception {
    kube.regionfs("drain --undo node-1");
    kube.regionfs("drain node-3");
    kube.kube("power-off", 3);
    kube.sh("rm -r host-3/var/lib/regionfs-csi");
    kube.kube("start", 3);
    kube.awaitReady("node", 3);
    awaitPassed(() -> assertThat(kube.regionfs("host list")).containsOnlyOnce("node-3"));
  }

  @Test
  @Tag("quick")
  @Order(15)
  void uninstallingLeavesNothing() throws Exception {
    kube.start(pod("user", 1, INLINE, IDLE));
    assertThat(kube.run("helm uninstall regionfs -n regionfs 2>&1").out()).contains("default/user");
    kube.inPod("user", "echo still >/v/there").succeeded();
    kube.removeWorkloads();
    kube.onNode(1, "echo bytes >" + MOUNT + "/left");
    manual()
        .get(manual().size() - 1)
        .replacing("kubectl delete", "kubectl delete --ignore-not-found")
        .run(kube::run);
    assertNothingIsLeft();
  }

  private void assertNothingIsLeft() throws Exception {
    for (int node : kube.nodes()) {
      assertThat(
              kube.onNode(node, "grep regionfs-csi /proc/mounts || :; ls -A /dev/shm/regionfs-csi"))
          .isEmpty();
    }
    awaitPassed(
        () -> assertThat(kube.sh("kubectl -n regionfs get pod,pvc,secret -o name")).isEmpty());
  }

  @Test
  @Order(16)
  void aReleaseWithoutItsImageCanBeRemoved() throws Exception {
    kube.sh(
        "helm install regionfs regionfs-*.tgz -n regionfs --set image.tag=none,image.pullPolicy=Never");
    awaitPassed(
        () -> assertThat(kube.sh("kubectl -n regionfs get pod")).contains("ErrImageNeverPull"));
    kube.sh(
        "helm uninstall regionfs -n regionfs --no-hooks --wait; kubectl -n regionfs delete pvc -l app.kubernetes.io/name=regionfs");
    assertNothingIsLeft();
  }

  @Test
  @Order(16)
  void theLastChartIsUpgradedWithItsValuesUnderPrograms() throws Exception {
    kube.sh(
        "ln -s " + ShellQuoting.quote(System.getProperty("regionfs.kubernetes.last")) + " last");
    kube.kube("load", kube.sh("realpath last/*.oci.tar").strip());
    kube.sh(
        "helm install regionfs last/*.tgz -n regionfs --wait --set node.memory=256Mi,monitoring.enabled=true --set-string storageClasses.regionfs.parameters.replicas=2");
    String last = ClusterVersion.name(ClusterVersion.PREVIOUS);
    assertThat(kube.regionfs("--version")).contains(last);
    String secret = kube.sh(SECRET);
    SteadyPods programs = new SteadyPods(kube);
    String sums =
        kube.inPod("on-1", "mkdir /v/d; cd /v/d; head -c 8M /dev/urandom | split -b 64K; md5sum *")
            .succeeded()
            .out();

    kube.sh(UPGRADE + "--wait=false"); // which also keeps the defaults of the last chart
    awaitRollout();

    programs.assertUnharmedBy("the upgrade from " + last);
    assertThat(kube.regionfs("host list --json")).contains(Release.version()).doesNotContain(last);
    assertThat(kube.sh(SECRET)).isEqualTo(secret);
    for (int node : kube.nodes()) {
      assertThat(kube.inPod("on-" + node, "cd /v/d; md5sum *").out()).isEqualTo(sums);
    }
    programs.stopAndCheck();
    kube.removeWorkloads();
    kube.sh("helm uninstall regionfs -n regionfs --wait");
    assertNothingIsLeft();
  }

  @Test
  @Order(17)
  void plainManifestsInstallUpgradeAndUninstall() throws Exception {
    kube.sh("kubectl taint node --all pool:NoSchedule");
    kube.sh(TEMPLATE + "| kubectl apply -f -"); // with the hook, by mistake
    kube.sh(
        "kubectl -n regionfs wait job/regionfs-uninstall --for=condition=Failed --timeout=2m; kubectl -n regionfs delete job --all");
    kube.awaitReady("driver", 1);
    kube.start(pod("again", 1, kube.claim("again", "8Mi"), IDLE));
    kube.inPod("again", "echo new >/v/f").succeeded();
    String secret = kube.sh(SECRET);
    assertThat(kube.run(TEMPLATE + "--no-hooks --set encrypt=false | kubectl apply -f -").err())
        .contains("cannot change");
    kube.sh(
        TEMPLATE
            + "--no-hooks --set node.driverCpu=200m,controller.priorityClassName=system-node-critical | kubectl apply -f -");
    kube.sh("kubectl -n regionfs rollout status ds/regionfs-driver deploy/regionfs-controller");
    assertThat(kube.sh(SECRET)).isEqualTo(secret);
    assertThat(kube.inPod("again", "cat /v/f").out()).isEqualTo("new\n");
    kube.removeWorkloads();
    kube.sh(
        TEMPLATE
            + "-s templates/uninstall.yaml --set uninstallWithoutHelm=true | kubectl apply -f -");
    kube.sh(
        "kubectl -n regionfs wait job/regionfs-uninstall --for=condition=Complete --timeout=3m");
    kube.sh(TEMPLATE + "| kubectl delete --ignore-not-found -f -");
    assertNothingIsLeft();
  }

  @Test
  @Order(18)
  void deletedManifestsKeepTheFilesAndADeletedNamespaceFreesThem() throws Exception {
    kube.sh(TEMPLATE + "--no-hooks | kubectl apply -f -");
    kube.awaitReady("guard", 1);
    kube.onNode(1, "cd " + MOUNT + "; echo bytes >kept; sync kept .");
    kube.sh("kubectl wait --for=condition=Ready --timeout=2m -n regionfs pod --all");
    kube.sh("kubectl -n regionfs delete statefulset regionfs-meta");
    kube.sh("kubectl wait --for=condition=Ready=false --timeout=2m " + kube.podOf("node", 1));
    kube.sh(TEMPLATE + "| kubectl delete --ignore-not-found -f -");
    awaitNoPods();

    kube.sh(TEMPLATE + "--no-hooks | kubectl apply -f -");
    kube.awaitReady("guard", 1);
    assertThat(kube.onNode(1, "cat " + MOUNT + "/kept")).isEqualTo("bytes\n");
    for (String early :
        List.of(
            "kubectl get namespace regionfs -o json | kubectl replace --raw /api/v1/namespaces/regionfs/status -f -",
            "kubectl -n regionfs delete pod regionfs-meta-0")) {
      assertThat(kube.run(early + " --as system:serviceaccount:regionfs:regionfs-node").err())
          .contains("only while their namespace is being deleted");
    }
    kube.sh("kubectl delete namespace regionfs --timeout=150s");
    assertNothingIsLeft();
  }

  private void awaitNoPods() {
    awaitPassed(() -> assertThat(kube.sh("kubectl -n regionfs get pod -o name")).isEmpty());
  }
}
