package io.regionfs.fs.fuse.transport;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An ordinary user's node that counts 64 processors, and so has parallel receivers, calls and
 * stores.
 */
class LargeHostIT extends SharedCluster {
  private static final Path PROGRAMS = Shell.TOP.resolve("src/test/resources");

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(
        2, "after-6.8", "-o", "transport=spin", "--metrics-listen", "127.0.0.1:9470");
  }

  @BeforeAll
  void enlarge() throws Exception {
    cluster.restartBehind(
        2, "bash", "-c", "REGIONFS_JAVA_OPTS+=' -XX:ActiveProcessorCount=64'; exec \"$@\"", "-");
  }

  @Test
  void manyReadersGetTheRightSamplesAndThenNeedNoRead(@TempDir Path origin) throws Exception {
    cluster
        .shell
        .run(
            "sh",
            "-c",
            "cd $0 && head -c 20M /dev/urandom | tee all | split -b 110000 && chmod -R a+rX .",
            origin)
        .succeeded();
    cluster
        .exec(1, Shell.REGIONFS, "cache", "add", origin, cluster.mnt(1).resolve("cached"))
        .succeeded();
    cluster.exec(1, "cp", "-r", origin, cluster.mnt(1).resolve("sealed")).succeeded();
    cluster.exec(1, Shell.REGIONFS, "seal", cluster.mnt(1).resolve("sealed")).succeeded();
    String program = Files.readString(PROGRAMS.resolve("page_cache.py"));
    for (String copy : List.of("cached", "sealed")) {
      cluster
          .exec(
              2,
              "/usr/bin/python3",
              "-c",
              program,
              "epochs",
              origin,
              cluster.mnt(2).resolve(copy),
              cluster.pid(2))
          .succeeded();
    }
  }

  @Test
  void eachOfSixtyFourReadersHasAReadInFlight(@TempDir Path origin) throws Exception {
    cluster
        .shell
        .run(
            "sh",
            "-c",
            "cd $0 && head -c 25600000 /dev/urandom | split -b 40000 && chmod -R a+rX .",
            origin)
        .succeeded();
    String share =
        "mkdir $2 && $0 cache add $1 $2/cached && cp -r $1 $2/sealed && $0 seal $2/sealed";
    cluster
        .exec(1, "sh", "-c", share, Shell.REGIONFS, origin, cluster.mnt(1).resolve("delayed"))
        .succeeded();
    for (String copy : List.of("delayed/cached", "delayed/sealed")) {
      Object[] program = {
        "python3",
        PROGRAMS.resolve("reads_in_flight.py"),
        cluster.mnt(2).resolve(copy),
        cluster.pid(2),
        cluster.pid(1)
      };
      System.out.print(
          cluster.cluster(Shell.words(program, "exec", 1, "--root")).succeeded().out());
    }
  }

  @Test
  void storesIntoMappingsAreWrittenBackBeforeAnUnlock() throws Exception {
    Files.createDirectory(cluster.mnt(1).resolve("mixed"));
    cluster
        .shell
        .run(
            "python3",
            PROGRAMS.resolve("shared_mappings.py"),
            "mixed_changes",
            cluster.mnt(1),
            cluster.mnt(2),
            "mixed")
        .succeeded();
  }
}
