package io.regionfs.net.verbs.lanes;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Real hosts with two links each. With RDMA, each link has a device of its own. */
@SuppressWarnings("try") // closing may be interrupted
@Tag("full")
class LanesIT {
  private static final int BLOCK = 1 << 20;
  private static final int BLOCKS = 8;

  private static byte[] block(int number) {
    byte[] bytes = new byte[BLOCK];
    new Random(number).nextBytes(bytes);
    return bytes;
  }

  /** A figure of host 2's lanes, for each address of host 1. */
  private static List<Long> lanes(ClusterFixture cluster, String figure) {
    List<?> all =
        (List<?>) Objects.requireNonNull(JsonFields.map(cluster.status(2), "fabric").get("lanes"));
    return all.stream().map(one -> (Long) ((Map<?, ?>) one).get(figure)).toList();
  }

  @Test
  void eitherLinkCanBeCutInTheMiddleOfAWrite() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.withLinks(2, 2, "--lanes=6")) {
      for (int link = 2; link >= 1; link--) {
        String name = "cut-" + link;
        Files.write(cluster.mnt(1).resolve(name), block(0));
        int last = writeAcrossCut(cluster, cluster.mnt(2).resolve(name), link);
        for (int host = 1; host <= 2; host++) {
          try (InputStream in = Files.newInputStream(cluster.mnt(host).resolve(name))) {
            for (int i = 0; i < BLOCKS; i++) {
              assertThat(Arrays.mismatch(in.readNBytes(BLOCK), block(last + i))).isEqualTo(-1);
            }
            assertThat(in.read()).isEqualTo(-1);
          }
        }
        assertThat(lanes(cluster, "open").get(link - 1)).isZero();
        Files.createDirectory(cluster.mnt(2).resolve(name + ".done"));
        assertThat(cluster.mnt(1).resolve(name + ".done")).isDirectory();
        cluster.cluster("heal", 2).succeeded();
      }
      assertThat(cluster.regionfs("status", cluster.mnt(2), "--verbose").succeeded().out())
          .contains("lanes:", " to 10.78.1.1:7471");
    }
  }

  @Test
  void aLinkThatBeginsToDropLargeFramesIsLeftOutAndReportedUntilItHeals() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.withLinks(2, 2)) {
      for (String fault : List.of("2 out", "2 in", "1 out", "1 in")) {
        String[] words = fault.split(" ", -1);
        await(
            "both links are used",
            () -> {
              exchangeFiles(cluster);
              return lanes(cluster, "open").stream().filter(open -> open > 0).count() == 2;
            });
        cluster.cluster("narrow", 1, words[0], words[1]).succeeded();

        exchangeFiles(cluster);
        await(
            "the link is reported",
            () -> {
              exchangeFiles(cluster);
              return trouble(cluster).contains("drops large ones");
            });
        int link = Integer.parseInt(words[0]) - 1;
        long bytes = lanes(cluster, "bytes").get(link);
        exchangeFiles(cluster);
        assertThat(lanes(cluster, "bytes").get(link)).as(fault).isEqualTo(bytes);

        cluster.cluster("heal", 1).succeeded();
        await("the report ends", () -> !trouble(cluster).contains("the link"));
      }
    }
  }

  private static String trouble(ClusterFixture cluster) {
    return String.valueOf(cluster.status(2).get("trouble"));
  }

  /** Host 2 reads and overwrites files of host 1. */
  private static void exchangeFiles(ClusterFixture cluster) throws IOException {
    for (int i = 0; i < BLOCKS; i++) {
      Path atHome = Files.write(cluster.mnt(1).resolve("file"), block(i));
      Path remote = cluster.mnt(2).resolve("file");
      assertThat(Arrays.mismatch(Files.readAllBytes(remote), block(i))).isEqualTo(-1);
      try (RandomAccessFile out = new RandomAccessFile(remote.toFile(), "rw")) {
        out.write(block(i + 1)); // in one call, which several lanes share
      }
      assertThat(Arrays.mismatch(Files.readAllBytes(atHome), block(i + 1))).isEqualTo(-1);
      Files.delete(atHome);
    }
  }

  /** Writes the file again and again until after the cut. Returns the number of its first block. */
  private static int writeAcrossCut(ClusterFixture cluster, Path file, int link) throws Exception {
    AtomicBoolean isCut = new AtomicBoolean();
    FutureTask<Integer> writer =
        new FutureTask<>(() -> {
          try (RandomAccessFile out = new RandomAccessFile(file.toFile(), "rw")) {
            for (int first = 0; ; first += BLOCKS) {
              boolean isLast = isCut.get();
              out.seek(0);
              for (int i = 0; i < BLOCKS; i++) {
                out.write(block(first + i));
              }
              if (isLast) {
                return first;
              }
            }
          }
        });
    DaemonThreads.start(writer, "writer");
    try {
      await("all lanes are open", () -> lanes(cluster, "open").equals(List.of(6L, 6L)));
      long before = lanes(cluster, "bytes").get(link - 1);
      await("the link carries bytes", () -> lanes(cluster, "bytes").get(link - 1) > before + BLOCK);
      cluster.cluster("cut", 2, link).succeeded();
    } finally {
      isCut.set(true);
    }
    return writer.get(2, TimeUnit.MINUTES);
  }
}
