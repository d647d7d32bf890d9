package io.regionfs.memory;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.SharedCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Files whose bytes are spread over several hosts. */
@Timeout(120)
class StripesIT extends SharedCluster {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(3, "64M");
  }

  private Path directory(String name, String stripe) throws Exception {
    Path directory = Files.createDirectory(cluster.mnt(1).resolve(name));
    cluster.exec(1, "setfattr", "-n", "user.regionfs.stripe", "-v", stripe, directory).succeeded();
    return directory;
  }

  @AfterEach
  void remove() throws Exception {
    cluster.exec(1, "sh", "-c", "rm -rf " + cluster.mnt(1) + "/*").succeeded();
  }

  private long used(int host) {
    return JsonFields.map(cluster.status(host), "capacity").get("ownUsedBytes")
            instanceof Long bytes
        ? bytes
        : -1;
  }

  private String sumAt(int host, String file) throws Exception {
    return cluster
        .exec(host, "sh", "-c", "md5sum < " + cluster.mnt(host).resolve(file))
        .succeeded()
        .out();
  }

  @Test
  void aFileIsLargerThanTheMemoryOfAnyHost() throws Exception {
    Path large = directory("large", "3").resolve("file");
    String write = "head -c 150M /dev/urandom | tee " + large + " | md5sum";
    String sum = cluster.exec(1, "sh", "-c", write).succeeded().out();
    assertThat(Files.size(large)).isEqualTo(150L << 20);
    for (int host = 1; host <= 3; host++) {
      assertThat(sumAt(host, "large/file")).isEqualTo(sum);
      assertThat(used(host)).isBetween(50L << 20, 54L << 20);
    }
    assertThat(
            cluster.exec(2, "getfattr", "--only-values", "-n", "user.regionfs.stripe", large).out())
        .isEqualTo("3x256K");
    Files.delete(large);
    for (int host = 1; host <= 3; host++) {
      int one = host;
      await("host " + host + " frees its part", () -> used(one) < 4 << 20);
    }
  }

  @Test
  void programsAppendAndMapIt() throws Exception {
    Path file = directory("shared", "2x64K").resolve("file");
    Files.createFile(file);
    String append = "for i in $(seq 500); do echo line $i of $0 >> ";
    Process two =
        cluster.start(2, "sh", "-c", append + cluster.mnt(2).resolve("shared/file") + "; done");
    cluster.exec(1, "sh", "-c", append + file + "; done").succeeded();
    assertThat(two.waitFor()).isZero();
    assertThat(Files.readAllLines(file)).hasSize(1000);
    cluster.exec(3, "truncate", "-s", "1M", cluster.mnt(3).resolve("shared/file")).succeeded();
    String store =
        """
        import mmap, sys
        with open(sys.argv[1], "r+b") as file:
            with mmap.mmap(file.fileno(), 0) as map:
                map[600000:600005] = b"apple"
        """;
    cluster.exec(2, "python3", "-c", store, cluster.mnt(2).resolve("shared/file")).succeeded();
    String read = "tail -c +600001 " + file + " | head -c 5";
    assertThat(cluster.exec(1, "sh", "-c", read).out()).isEqualTo("apple");
  }

  @Test
  void stripesDoNotMoveOntoOthersOfTheSameFile() throws Exception {
    Path file = directory("everywhere", "3").resolve("file");
    cluster.exec(1, "sh", "-c", "seq 1000000 > " + file).succeeded();
    String sum = sumAt(1, "everywhere/file");
    String refusals = "";
    for (int host = 1; host <= 3; host++) {
      refusals += cluster.regionfs("move", "--to", "host-" + host, file).err();
    }

    assertThat(refusals).contains("has other stripes of the file");
    assertThat(sumAt(3, "everywhere/file")).isEqualTo(sum);
    Files.delete(file);
  }

  @Test
  void stripesLeaveAHostThatIsDrained() throws Exception {
    Path file = directory("drained", "2").resolve("file");
    cluster.exec(1, "sh", "-c", "seq 1000000 > " + file).succeeded();
    String sum = sumAt(1, "drained/file");
    String home = String.valueOf(JsonFields.map(cluster.status(1), "node").get("name"));
    cluster.regionfs("drain", home, cluster.mnt(3)).succeeded();
    assertThat(used(1)).isZero();
    assertThat(sumAt(2, "drained/file")).isEqualTo(sum);
    cluster.regionfs("drain", "--undo", home, cluster.mnt(3)).succeeded();
  }
}
