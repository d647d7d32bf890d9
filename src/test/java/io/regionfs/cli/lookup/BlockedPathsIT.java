package io.regionfs.cli.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Commands name the paths that wait for an absent host, and do their work on the others. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class BlockedPathsIT extends SharedCluster {
  private static final String NAME = "busy\033[2J\nnow";
  private static final String SHOWN = "busy\\u001b[2J\\nnow";

  /** A walk comes to the blocked directory before it comes to the two files. */
  @BeforeAll
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  void killAHostThatIsMakingFiles() throws Exception {
    Path rest = Files.createDirectories(root().resolve("rest/below"));
    Files.writeString(cluster.mnt(2).resolve("rest/below/there"), "there");
    Files.writeString(rest.resolve("here"), "here");
    assertThat(rest.resolve("there")).hasContent("there");
    Files.createSymbolicLink(root().resolve("link"), Path.of(NAME));
    Path begun = cluster.directory.resolve("begun");
    String script =
        "mkdir \"$0\" && while echo x >\"$0/$((++i))\"; do ((i == 100)) && : >\"$1\"; done";
    Process maker = cluster.start(2, "bash", "-c", script, cluster.mnt(2).resolve(NAME), begun);
    try {
      Polling.await(() -> Files.exists(begun));
      cluster.cluster("kill", 2).succeeded();
    } finally {
      maker.destroyForcibly().waitFor();
    }
    assertThat(incomplete("find", "--lost", root())).as("it waits for the lease to end").isEmpty();
  }

  private Path root() {
    return cluster.mnt(1);
  }

  private String line(String below) {
    return root() + "/" + SHOWN + below + ": delegated to host-2, which is away";
  }

  private void assertListed(String json) {
    assertThat(Json.parseObject(json).get("blocked"))
        .isEqualTo(List.of(Map.of("path", root() + "/" + NAME, "host", "host-2")));
  }

  /** Returns the output of a command that must fail and name the blocked directory. */
  private String incomplete(Object... arguments) throws Exception {
    Shell.Result result = cluster.regionfs(arguments);
    assertThat(result.err()).containsOnlyOnce(line(""));
    assertThat(result.exit()).isOne();
    return result.out();
  }

  @Test
  void statusListsThePathOutsideOfWhatAllUsersRead() throws Exception {
    assertThat(cluster.regionfs("status", root()).succeeded().out()).containsOnlyOnce(line(""));
    assertListed(cluster.regionfs("status", "--json", root()).succeeded().out());
    assertThat(String.valueOf(cluster.status(1).get("trouble")))
        .contains("host-2")
        .doesNotContain("busy");
  }

  @Test
  void findGoesOnAndPipesNoBlockedPath() throws Exception {
    assertThat(incomplete("find", "--away", "-0", root()))
        .isEqualTo(root() + "/rest/below/there\0");
    assertListed(incomplete("find", "--away", "--json", root()));
    cluster.regionfs("find", "--away", root().resolve("rest")).succeeded();
  }

  @Test
  void aBlockedStartIsNamed() throws Exception {
    assertListed(incomplete("find", "--away", "--json", root().resolve(NAME)));
    assertThat(incomplete("du", root().resolve("link"))).isEmpty();
    assertThat(cluster.regionfs("region", root().resolve("link/1")).err()).contains(line("/1"));
  }

  @Test
  void otherCommandsDoTheRestAndFail() throws Exception {
    assertThat(incomplete("du", root())).contains("rest");
    assertThat(incomplete("check", root())).doesNotContain("all replicas");
    assertListed(incomplete("balance", "--json", root()));
    assertListed(incomplete("evict", "--json", root()));
    Path here = root().resolve("rest/below/here");
    assertThat(incomplete("move", "--to", "host-1", root().resolve(NAME), here)).contains("1 file");
    assertThat(incomplete("seal", root().resolve(NAME), here)).contains("1 file sealed");
    assertListed(incomplete("drain", "--json", "host-1", root()));
    cluster.regionfs("drain", "--undo", "host-1", root()).succeeded();
  }
}
