package io.regionfs.kubernetes;

import static io.regionfs.testing.Polling.awaitPassed;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The cluster of scripts/kube with two nodes, in a directory of its own. */
final class KubeCluster {
  static final String MOUNT = "/var/lib/regionfs-csi/mnt";
  private static final Path SCRIPT = Shell.TOP.resolve("scripts/kube");

  final Path directory = Path.of("/var/tmp/regionfs-kube-" + ProcessHandle.current().pid());
  private final Shell shell = new Shell(Map.of("REGIONFS_KUBE_DIR", directory.toString()));

  void up() throws Exception {
    kube("up", 2);
    sh(
        "cp '%1$s'/target/package/regionfs-*.tgz .; cp '%1$s'/src/test/resources/kubernetes/* srv"
            .formatted(Shell.TOP));
  }

  String kube(Object... arguments) throws Exception {
    return shell.run(Shell.words(arguments, SCRIPT)).succeeded().out();
  }

  /** Runs bash beside the chart, with kubectl and helm. */
  Shell.Result run(String script) throws IOException, InterruptedException {
    return shell.run(SCRIPT, "run", "bash", "-eo", "pipefail", "-c", "cd $0\n" + script, directory);
  }

  String sh(String script) throws Exception {
    return run(script).succeeded().out();
  }

  String onNode(int node, String script) throws Exception {
    return kube("exec", node, "sh", "-ec", script);
  }

  Shell.Result inPod(String pod, String script) throws Exception {
    return run("kubectl exec " + pod + " -- sh -ec " + ShellQuoting.quote(script));
  }

  /** The chart's pod on a node, as arguments of kubectl. */
  String podOf(String component, int node) throws Exception {
    return "-n regionfs "
        + sh("kubectl -n regionfs get pod -o name -l app.kubernetes.io/component=%s --field-selector spec.nodeName=node-%d"
                .formatted(component, node))
            .strip();
  }

  List<Integer> nodes() throws Exception {
    return sh("kubectl get node -o name")
        .lines()
        .map(name -> Integer.valueOf(name.replace("node/node-", "")))
        .toList();
  }

  /** Starts a pod that requests all the node's remaining processor time, and uses all it gets. */
  void occupy(int node) throws Exception {
    int processors =
        Integer.parseInt(
            sh("kubectl get node node-" + node + " -o jsonpath={.status.allocatable.cpu}"));
    int requested =
        Integer.parseInt(
            sh("kubectl describe node node-"
                    + node
                    + " | awk '$1 == \"cpu\" { print $2 ~ /m/ ? $2 + 0 : $2 * 1000 }'")
                .strip());
    start(
        pod("busy-" + node, node, "emptyDir: {}", "yes >/dev/null & ".repeat(processors) + "wait")
            .replace(
                "limits: {memory: 48Mi}",
                "requests: {cpu: " + (1000 * processors - requested) + "m}"));
  }

  String regionfs(String arguments) throws Exception {
    return regionfs(1, arguments);
  }

  String regionfs(int node, String arguments) throws Exception {
    return inPod(podOf("node", node), "regionfs " + arguments).succeeded().out();
  }

  void awaitReady(String component, int node) {
    awaitPassed(() -> {
      sh("kubectl wait --for=condition=Ready " + podOf(component, node));
      inPod(podOf(component, node), "test ! -s /tmp/trouble").succeeded();
    });
  }

  void create(String manifests) throws Exception {
    sh("kubectl create --validate=false -f - <<'END'\n" + manifests + "\nEND");
  }

  /** Makes a claim, and returns it as the volume of a pod. */
  String claim(String name, String size) throws Exception {
    create(
        """
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: %s, labels: {of: test}}
        spec: {storageClassName: regionfs, accessModes: [ReadWriteMany], resources: {requests: {storage: %s}}}
        """
            .formatted(name, size));
    sh("kubectl wait pvc/" + name + " --for=jsonpath='{.status.phase}'=Bound --timeout=2m");
    return "persistentVolumeClaim: {claimName: " + name + "}";
  }

  /** A pod of an ordinary user with little memory. It has the volume at /v. */
  static String pod(String name, int node, String volume, String script) {
    return """
    ---
    apiVersion: v1
    kind: Pod
    metadata: {name: %s, labels: {of: test}}
    spec:
      nodeName: node-%d
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      securityContext: {runAsUser: 1000, fsGroup: 2000}
      volumes: [{name: v, %s}, {name: srv, hostPath: {path: /srv}}]
      containers:
        - name: main
          image: python:3-slim
          command: [sh, -ec, %s]
          resources: {limits: {memory: 48Mi}}
          volumeMounts: [{name: v, mountPath: /v}, {name: srv, mountPath: /srv}]
    """
        .formatted(name, node, volume, Json.write(script));
  }

  void start(String pods) throws Exception {
    create(pods);
    sh("kubectl wait pod -l of=test --for=condition=Ready --timeout=2m");
  }

  void removeWorkloads() throws Exception {
    sh("kubectl delete pod,pvc -l of=test");
  }

  void saveLogs(Path file) throws Exception {
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    Files.writeString(
        file,
        run("kubectl get pod,event -A -o wide; tail -n 200 host-*/var/log/pods/*/*/*.log").out());
  }
}
