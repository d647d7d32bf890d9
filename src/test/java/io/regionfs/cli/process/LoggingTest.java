package io.regionfs.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.status.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LoggingTest {
  /** As the state directory of a mount on /mnt/my-home/data is called. */
  private static final String DIRECTORY = "mnt-my%2dhome-data";

  @Test
  void anyPathIsTakenAsItIs(@TempDir Path parent) {
    Path log = parent.resolve(DIRECTORY).resolve("regionfs.log");
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    Logging logging = new Logging();
    logging.setContext(context);
    logging.configure(context, log.toString());
    context.getLogger("io.regionfs.Test").warn("text");
    context.stop();
    assertThat(log).content().contains("Test: text");
    assertThat(context.getStatusManager().getCopyOfStatusList())
        .allMatch(status -> status.getLevel() == Status.INFO);
  }

  @Test
  void theLastOldFilesAreKept(@TempDir Path directory) throws IOException {
    Path log = directory.resolve("log%i");
    NumberedLogs old = new NumberedLogs(log, 2);
    for (int i = 0; i < 4; i++) {
      Files.writeString(log, "text " + i);
      old.rollover();
    }
    assertThat(log).isEmptyFile();
    assertThat(modeOf(log)).isEqualTo("rw-------");
    assertThat(directory.resolve("log%i.1")).hasContent("text 3");
    assertThat(directory.resolve("log%i.2")).hasContent("text 2");
    assertThat(directory.resolve("log%i.3")).doesNotExist();
  }

  @Test
  void onlyTheOwnerReadsTheLogsOfAnOpenDirectory(@TempDir Path directory) throws IOException {
    for (String name : List.of("regionfs.log.2", "regionfs.log", "linked")) {
      Path file = Files.writeString(directory.resolve(name), "text");
      Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    }
    Files.createSymbolicLink(directory.resolve("regionfs.log.1"), Path.of("linked"));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));

    BackgroundProcess.makeLogsPrivate(directory);

    for (String name : List.of("regionfs.log.2", "regionfs.log", "stderr.log")) {
      assertThat(modeOf(directory.resolve(name))).as(name).isEqualTo("rw-------");
    }
    assertThat(directory.resolve("regionfs.log")).hasContent("text");
    assertThat(modeOf(directory.resolve("linked"))).isEqualTo("rw-r--r--");
    assertThat(modeOf(directory)).isEqualTo("rwxr-xr-x");
  }

  private static String modeOf(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  @Test
  void textOfUsersForgesNoLineAndCommandsNoTerminal(@TempDir Path directory) throws IOException {
    Path log = directory.resolve("regionfs.log");
    LoggerContext context = new LoggerContext();
    context.setMDCAdapter(new LogbackMDCAdapter());
    new Logging().configure(context, log.toString());
    String name = "a\nforged\033[2J";
    context.getLogger("io.regionfs.Test").warn("{} failed", name, new IOException(name));
    context.stop();
    List<String> lines = Files.readAllLines(log);
    assertThat(lines.get(0)).contains(" WARN  [").endsWith("Test: a\\nforged\\u001b[2J failed");
    assertThat(lines.subList(1, lines.size()))
        .anyMatch(line -> line.contains("java.io.IOException: a"))
        .allMatch(line -> line.startsWith("  ") && !line.contains("\033"));
  }
}
