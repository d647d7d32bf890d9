package io.regionfs.testing.cluster;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class DaemonAssertionsTest {
  /** Trips an assertion in a future at which nobody looks. */
  public static final class Daemon {
    private Daemon() {}

    public static void main(String[] arguments) {
      var _ = CompletableFuture.runAsync(() -> trip(arguments.length), Runnable::run);
    }

    private static void trip(int count) {
      assert count > 0;
    }
  }

  @Test
  void anAssertionThatNobodyLogsIsReportedWithItsPlace() throws Exception {
    new Shell(Map.of("CLASSPATH", System.getProperty("java.class.path")))
        .run(
            "sh",
            "-c",
            "exec \"$0\" $REGIONFS_JAVA_OPTS \"$1\"",
            Path.of(System.getProperty("java.home"), "bin", "java"),
            Daemon.class.getName());

    assertThatThrownBy(DaemonAssertions::requireNone).hasMessageContaining("$Daemon.trip");
  }
}
