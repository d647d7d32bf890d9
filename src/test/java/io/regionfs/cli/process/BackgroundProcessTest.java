package io.regionfs.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackgroundProcessTest {
  private static final int GROUP = 2;
  private static final int SESSION = 3;

  /** Reports the process group in which it has started, and waits to be ended. */
  public static final class Daemon {
    private Daemon() {}

    public static void main(String[] arguments) throws IOException, InterruptedException {
      BackgroundProcess.ready(stat("self", GROUP));
      TimeUnit.MINUTES.sleep(1);
    }
  }

  /** A field of /proc/PID/stat, counted from the one after the name. */
  private static String stat(Object process, int field) throws IOException {
    String stat = Files.readString(Path.of("/proc/" + process + "/stat"));
    return stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[field];
  }

  /** Outside its caller's group, autofs would block it at its first look at the mount point. */
  @Test
  void itLeavesTheProcessGroupOfItsCallerOnlyWhenItIsReady(@TempDir Path state) throws IOException {
    List<String> program =
        List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Daemon.class.getName());
    BackgroundProcess.Started started =
        BackgroundProcess.start(BackgroundProcess.builder(program, List.of("mount"), state), state);
    try {
      assertThat(started.remark()).isEqualTo(stat("self", GROUP));
      assertThat(stat(started.pid(), SESSION)).isEqualTo(Long.toString(started.pid()));
    } finally {
      ProcessHandle daemon = ProcessHandle.of(started.pid()).orElseThrow();
      daemon.destroyForcibly();
      daemon.onExit().join();
    }
  }
}
