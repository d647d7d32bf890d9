package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.s3.S3Server;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code run --cache}, and what {@code run} says about caches and generations. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class RunCacheIT {
  @Test
  void theCommandFindsItsCachesOnAllHosts() throws Exception {
    String script =
        """
        mkdir a b; echo one >a/f; echo left out >a/f.tmp; head -c 3M /dev/zero >b/g
        regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --cache in/a=a --cache in/b=b --cache-exclude '*.tmp' \\
          --cache-writable --persist ck=saved -- ssh gpu02 'cd /tmp/m; touch in/a/index ck/f; ls in/a; cat in/a/f; cat in/b/g | wc -c'\
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result result = hosts.on("gpu01", script).succeeded();
      assertThat(result.out()).isEqualTo("f\nindex\none\n3145728\n");
      assertThat(result.err()).containsPattern("/tmp/m/in/b shows \\S+/b: 1 file with 3");
      assertThat(result.err())
          .containsPattern("summary: the start took [0-9.]+ s, the command")
          .containsPattern(
              "summary: /tmp/m/in/b loaded 3.0 MiB from its origin for 1 open of 3.0 MiB")
          .containsPattern("summary: /tmp/m/ck has generation 2 of \\S+/saved, .*: 1 file")
          .doesNotContain("generation 1");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aStageOutCopiesTheNewFilesOfACacheAndKeepsLinksToThem() throws Exception {
    String script =
        """
        mkdir -p a/d; echo one >a/d/f
        regionfs run /tmp/m --hosts gpu01 --memory 32M --cache ck/in=a --cache-writable --stage-out out -- sh -ec '
          cd /tmp/m/ck; echo index >in/d/i; mkdir in/more; echo deep >in/more/x
          ln -s in/d/i near; ln -s $PWD/in/more far; ln -s $PWD/in/d/f old'
        cd out/ck; ls; cat near far/x; readlink old\
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      Shell.Result result = hosts.on("gpu01", script).succeeded();
      assertThat(result.out()).isEqualTo("far\nin\nnear\nold\nindex\ndeep\n/tmp/m/ck/in/d/f\n");
      assertThat(result.err()).contains("/tmp/m/ck/in shows an origin", "old stays a link");
    }
  }

  /** The options of buckets must not make the relative target look like a misspelled bucket. */
  @Test
  void aBucketIsCachedWithoutAProcessForItsKeys() throws Exception {
    String script =
        """

        start_s3 env
        regionfs run /tmp/m --hosts gpu01 --memory 32M --cache in=s3://datasets/imagenet --endpoint-url "$AWS_ENDPOINT_URL" \\
          --persist ck=saved -- sh -c 'cat /tmp/m/in/train/shard-0.tar; pgrep -c -f "cache [l]ogin"; true'\
        """;
    String functions = S3Server.shellFunctions();
    try (SshHosts hosts = new SshHosts(1)) {
      assertThat(hosts.on("gpu01", functions + script).succeeded().out()).isEqualTo("sample\n0\n");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void theCommandDoesNotStartWithoutItsCache() throws Exception {
    String script =
        """
        mkdir -p a staged/in; touch staged/in/f
        regionfs run /tmp/m --hosts gpu01 --memory 32M --stage-in staged --cache in=a -- echo started\
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      Shell.Result result = hosts.on("gpu01", script);
      assertThat(result.err()).contains("the command was not started: /tmp/m/in was not added");
      assertThat(result.out()).isEmpty();
      assertThat(result.exit()).isOne();
      hosts.awaitNoTraces();
    }
  }
}
