package io.regionfs.kubernetes;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Pods that keep a descriptor, a mapping and a lock in one claim, and must see no error. */
final class SteadyPods {
  private final KubeCluster kube;

  /** For each pod, how many lines of its log have been checked. */
  private final Map<String, Integer> linesSeen = new TreeMap<>();

  /** Starts one on each node. The first node is the home of the file that they share. */
  SteadyPods(KubeCluster kube) throws Exception {
    this.kube = kube;
    String claim = kube.claim("steady", "64Mi");
    for (int node : kube.nodes()) {
      String name = "on-" + node;
      kube.start(
          KubeCluster.pod(name, node, claim, "exec python3 /srv/steady.py")
              .replace("limits:", "requests: {cpu: 100m}, limits:"));
      await(() -> kube.sh("kubectl logs " + name).contains("running"));
      linesSeen.put(name, 1);
    }
  }

  /** Also prints the longest pause since the last check. */
  void assertUnharmedBy(String what) throws Exception {
    for (Map.Entry<String, Integer> pod : linesSeen.entrySet()) {
      List<String> lines = kube.sh("kubectl logs " + pod.getKey()).lines().toList();
      assertThat(lines).as(what).allMatch(line -> line.matches("running|pause .*"));
      double longest =
          lines.stream()
              .skip(pod.getValue())
              .mapToDouble(line -> Double.parseDouble(line.replace("pause ", "")))
              .max()
              .orElse(0);
      pod.setValue(lines.size());
      System.out.printf("longest pause %s, %s: %.2f s%n", pod.getKey(), what, longest);
    }
  }

  void stopAndCheck() throws Exception {
    for (String holder : linesSeen.keySet()) {
      for (String name : linesSeen.keySet()) {
        assertThat(kube.inPod(name, "flock -n -E 9 /v/" + holder + ".lock true").exit())
            .isEqualTo(9);
      }
    }
    for (String name : linesSeen.keySet()) {
      kube.inPod(name, "touch /tmp/stop");
      assertThat(kube.sh("kubectl logs -f " + name)).endsWith("all records are there once\n");
    }
  }
}
