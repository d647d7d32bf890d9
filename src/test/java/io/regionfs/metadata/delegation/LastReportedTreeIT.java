package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.jobs.agent.StageOutListing;
import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What programs and copies make of the private tree of a host that is killed at work. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LastReportedTreeIT {
  private static final String WRITER =
      """
      mkdir -p "$0/done/deep" "$0/bare" "$0/busy" && cd "$0" && seq 3 >done/deep/part.csv &&
      touch done/empty && ln -s deep done/link && sync . &&
      while echo x >busy/$((++i)); do ((i == 100)) && : >"$1"; done
      """;

  private static final String READER =
      """
      import errno, glob, os, pathlib, sys
      os.chdir(sys.argv[1])
      def fails(call, *arguments):
          try: call(*arguments)
          except OSError as error: assert error.errno == errno.EIO, error
          else: sys.exit(f'{call.__name__}{arguments} succeeds')
      assert glob.glob('*/done/*/*.csv').count('host/done/deep/part.csv') == 1
      assert [str(path) for path in pathlib.Path().rglob('*.csv')] == ['host/done/deep/part.csv']
      walked = [(top, sorted(below), files) for top, below, files in os.walk('host/done')]
      assert walked == [('host/done', ['deep', 'link'], ['empty']), ('host/done/deep', [], ['part.csv'])], walked
      assert [entry.name for entry in os.scandir('host/done') if entry.is_symlink()] == ['link']
      assert os.stat('host/done/link/part.csv').st_size == 6
      assert os.stat('host/done/empty').st_size > 0
      for path in 'host/done/link/part.csv', 'host/done/empty':
          fails(os.open, path, os.O_RDONLY)
      fails(os.stat, 'host/done/later')
      fails(os.mkdir, 'host/done/later')
      """;

  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void programsFindTheNamesAndCopiesFail() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Path out = Files.createDirectory(cluster.mnt(1).resolve("out"));
      Path done = out.resolve("host/done");
      killAtWork(cluster);

      cluster.exec(1, "python3", "-c", READER, out).succeeded();
      assertThat(cluster.exec(1, "ls", "-lR", out).succeeded().err()).isEmpty();
      assertThat(cluster.exec(1, "find", done, "-type", "f").succeeded().out()).hasLineCount(2);
      assertThat(throughLibrary(cluster).lines())
          .hasSize(2)
          .allMatch(line -> line.contains("EIO") && line.contains("host-2"));
      assertCopiesFail(cluster, out.resolve("host/bare"));
      assertCopiesFail(cluster, done);
      Shell.Result saved = cluster.regionfs("save", out, cluster.directory.resolve("all.tar"));
      assertThat(saved.exit()).isOne();
      assertThat(saved.err()).contains("host-2, which is down");

      cluster.cluster("start", 2).succeeded();
      assertThat(done.resolve("empty")).isEmptyFile();
      assertThat(done.resolve("deep/part.csv")).hasContent("1\n2\n3");
      Files.writeString(cluster.mnt(2).resolve("out/host/done/later"), "later");
      assertThat(done.resolve("later")).hasContent("later");
    }
  }

  private static void killAtWork(ClusterFixture cluster) throws Exception {
    Path begun = cluster.directory.resolve("begun");
    Process writer =
        cluster.start(2, "bash", "-c", WRITER, cluster.mnt(2).resolve("out/host"), begun);
    try {
      Polling.await(() -> Files.exists(begun));
      cluster.cluster("kill", 2).succeeded();
    } finally {
      writer.destroyForcibly().waitFor();
    }
  }

  private static void assertCopiesFail(ClusterFixture cluster, Path directory) throws Exception {
    Path target = cluster.directory.resolve("copy-of-" + directory.getFileName());
    for (Shell.Result copy :
        new Shell.Result[] {
          cluster.regionfs("save", directory, target + ".tar"),
          cluster.regionfs("persist", directory, target)
        }) {
      assertThat(copy.exit()).as(copy.err()).isOne();
      assertThat(copy.err()).contains("host-2");
    }
    assertThat(StageOutListing.failures(cluster.mnt(1), directory))
        .anyMatch(failure -> failure.contains("host-2"));
  }

  private static String throughLibrary(ClusterFixture cluster) throws Exception {
    Object[] java =
        Shell.java(
            "-Djava.library.path=" + Shell.TOP.resolve("target/native"),
            "-cp",
            Shell.jar() + ":" + Shell.TOP.resolve("target/test-classes"),
            Walker.class.getName());
    return cluster.exec(1, java).succeeded().out();
  }

  /** Prints for each file what reading it gives. */
  static final class Walker {
    private Walker() {}

    static void main() throws IOException {
      URI uri = URI.create("regionfs://" + ClusterFixture.METADATA);
      try (FileSystem cluster = FileSystems.newFileSystem(uri, Map.of());
          Stream<Path> all = Files.walk(cluster.getPath("/out/host/done"))) {
        all.filter(Files::isRegularFile).forEach(file -> IO.println(outcome(file)));
      }
    }

    private static String outcome(Path file) {
      try {
        return Files.readString(file);
      } catch (IOException e) {
        return e.toString();
      }
    }
  }
}
