package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.SharedCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Programs end a lock by close(2), and take the next before the kernel has reported that. */
@Tag("full")
class ReopenedLocksIT extends SharedCluster {
  private static final String COUNT =
      """
      import fcntl, os, struct, sys
      for path in sys.argv[2:]:
          if os.fork() == 0:
              for _ in range(1000):
                  file = os.open(path, os.O_RDWR)
                  if sys.argv[1] == 'flock':
                      fcntl.flock(file, fcntl.LOCK_EX)
                  else:
                      fcntl.fcntl(file, fcntl.F_OFD_SETLKW, struct.pack('h30x', fcntl.F_WRLCK))
                  os.pwrite(file, b'%d' % (int(os.pread(file, 9, 0)) + 1), 0)
                  os.close(file)
              os._exit(0)
      assert os.wait()[1] == os.wait()[1] == 0
      """;

  @ParameterizedTest
  @ValueSource(strings = {"flock", "ofd"})
  void twoHostsLoseNoUpdate(String kind) throws Exception {
    Path counter = Files.writeString(cluster.mnt(1).resolve(kind), "0");

    cluster
        .shell
        .run("python3", "-c", COUNT, kind, counter, cluster.mnt(2).resolve(kind))
        .succeeded();

    assertThat(counter).hasContent("2000");
  }
}
