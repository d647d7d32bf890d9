package io.regionfs.testing.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fails a test during which an assertion has failed in another JVM. JUnit applies it to all tests,
 * through META-INF/services.
 *
 * <p>A daemon's own log would not do: a future may swallow the error, and temporary clusters delete
 * their logs. So the JVM ends where the error is thrown, and writes its crash log here.
 */
public final class DaemonAssertions implements AfterEachCallback, AfterAllCallback {
  /** The hosts of {@link SshHosts} share it, unlike /tmp. */
  private static final Path SHARED = Path.of("/var/tmp");

  private static @Nullable Path logs;

  /** For each JVM that a test starts. scripts/chaos has the same. */
  public static synchronized List<String> javaOptions() throws IOException {
    if (logs == null) {
      Path parent = Files.isWritable(SHARED) ? SHARED : Path.of("/tmp");
      logs = Files.createTempDirectory(parent, "regionfs-crashes");
      Files.setAttribute(logs, "unix:mode", 01777);
      logs.toFile().deleteOnExit(); // unless it has the log of another kind of crash
    }
    return List.of(
        "-ea",
        "-XX:+UnlockDiagnosticVMOptions",
        "-XX:AbortVMOnException=java.lang.AssertionError",
        "-XX:-CreateCoredumpOnCrash",
        "-XX:ErrorFile=" + logs.resolve("%p.log"));
  }

  @Override
  public void afterEach(ExtensionContext context) throws IOException {
    requireNone();
  }

  @Override
  public void afterAll(ExtensionContext context) throws IOException {
    requireNone();
  }

  /** Reports each failure once. */
  static synchronized void requireNone() throws IOException {
    if (logs == null) {
      return;
    }
    List<String> failures = new ArrayList<>();
    for (File log : Objects.requireNonNull(logs.toFile().listFiles())) {
      String text = Files.readString(log.toPath(), StandardCharsets.ISO_8859_1);
      if (text.contains("Saw java.lang.AssertionError")) {
        failures.add(
            text.lines()
                .filter(line ->
                    line.matches("([jJ] |java_command|Current thread|Event.*AssertionError).*"))
                .distinct()
                .collect(Collectors.joining("\n")));
        Files.delete(log.toPath());
      }
    }
    assertThat(failures).as("assertions that have failed in other processes").isEmpty();
  }
}
