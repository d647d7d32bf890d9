package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.CommonCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** copy_file_range(2) on one of three hosts, from and to files of each. */
class CopyFileRangeIT extends CommonCluster {
  private static final int HOSTS = 3;

  private static final String PROGRAM =
      """
      import os, sys
      source, target, start, to, length = sys.argv[1], sys.argv[2], *map(int, sys.argv[3:])
      s, t, done = os.open(source, os.O_RDONLY), os.open(target, os.O_RDWR), 0
      try:
          while done < length:
              count = os.copy_file_range(s, t, length - done, start + done, to + done)
              if count == 0: break
              done += count
          print(done)
      except OSError as e: print(-e.errno)
      """;

  private static final String EINVAL = "-22";

  /** On the first host. */
  private String copy(String source, int from, String target, int to, long length)
      throws Exception {
    Path directory = cluster.mnt(1);
    return cluster
        .shell
        .run(
            "python3",
            "-c",
            PROGRAM,
            directory.resolve(source),
            directory.resolve(target),
            from,
            to,
            length)
        .succeeded()
        .out()
        .strip();
  }

  private byte[] make(int host, String name, int length) throws Exception {
    byte[] data = new byte[length];
    new Random(host).nextBytes(data);
    Files.write(cluster.mnt(host).resolve(name), data);
    return data;
  }

  private long copiesBetweenHomes(int host) {
    return cluster.counter(host, "homeCalls", "copy_from_home");
  }

  @Test
  void fromEachHomeToEach() throws Exception {
    long bySecond = copiesBetweenHomes(2);
    long byThird = copiesBetweenHomes(3);
    for (int home = 1; home <= HOSTS; home++) {
      byte[] data = make(home, "from" + home, 3_000_000);
      for (int other = 1; other <= HOSTS; other++) {
        String name = "to" + home + other;
        byte[] expected = make(other, name, 4000);
        assertThat(copy("from" + home, 5, name, 1000, 1L << 30)).isEqualTo("2999995");
        expected = Arrays.copyOf(expected, 1000 + data.length - 5);
        System.arraycopy(data, 5, expected, 1000, data.length - 5);
        for (int host = 1; host <= HOSTS; host++) {
          assertThat(Files.readAllBytes(cluster.mnt(host).resolve(name)))
              .as("%s on host %d", name, host)
              .isEqualTo(expected);
        }
      }
    }
    assertThat(copiesBetweenHomes(2)).as("of host 3's file").isGreaterThan(bySecond);
    assertThat(copiesBetweenHomes(3)).as("of host 2's file").isGreaterThan(byThird);
  }

  @Test
  void withinOneFile() throws Exception {
    for (int home = 1; home <= HOSTS; home++) {
      String name = "one" + home;
      byte[] data = make(home, name, 20_000);
      assertThat(copy(name, 0, name, 9_999, 10_000)).isEqualTo(EINVAL);
      assertThat(copy(name, 9_999, name, 0, 10_000)).isEqualTo(EINVAL);
      assertThat(copy(name, 0, name, 10_000, 10_000)).isEqualTo("10000");
      System.arraycopy(data, 0, data, 10_000, 10_000);
      assertThat(Files.readAllBytes(cluster.mnt(HOSTS).resolve(name))).isEqualTo(data);
    }
  }
}
