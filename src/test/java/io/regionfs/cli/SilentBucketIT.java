package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.s3.MockBucket;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A bucket is silent until {@code run} has said so. The job then succeeds. */
@SuppressWarnings("try") // closing a cluster waits
@Tag("full")
class SilentBucketIT {
  private static final String JOB =
      """
      R=$1; url=$2; options=$3; before=$4; command=$5
      $before
      "$R" run "$PWD/mnt" --hosts localhost --memory 16M --endpoint-url "$url" --no-sign-request $options -- sh -ec "$command" 2>said
      """;

  @ParameterizedTest
  @CsvSource({
    "--persist out=s3://data/job, touch silent, true, still trying s3://data",
    "--persist out=s3://data/job, true, touch silent mnt/out/f, still trying s3://data",
    "--persist out=s3://data/job --persist-every 1s, true, touch silent mnt/out/f; until grep -q still said; do sleep 1; done, still trying s3://data",
    "--cache set=s3://data/set, touch silent, cat mnt/set/f, waiting for s3://data/set",
    "--cache set=s3://data/set, true, touch silent; cat mnt/set/f, the origin"
  })
  void runNamesIt(String options, String before, String command, String line) throws Exception {
    try (ClusterFixture none = new ClusterFixture();
        MockBucket server = new MockBucket()) {
      Path said = none.directory.resolve("said");
      server.objects.put("set/f", new byte[1]);
      server.rule =
          call -> {
            while (Files.exists(none.directory.resolve("silent"))
                && !Files.readString(said).contains(line)) {
              Thread.sleep(100);
            }
            return false;
          };
      String url = server.endpoint().url();
      Shell.Result job =
          none.shell.run(
              "env",
              "-C",
              none.directory,
              "sh",
              "-ec",
              JOB,
              "job",
              Shell.REGIONFS,
              url,
              options,
              before,
              command);
      assertThat(Files.readString(said)).contains(line);
      assertThat(job.exit()).as(Files.readString(said)).isZero();
    }
  }
}
