package io.regionfs.base.posix.processes;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServiceNotificationTest {
  /** Prints the datagrams that come to a Unix socket, whose name is the argument. */
  private static final String RECEIVER =
      """
      import socket, sys
      s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
      s.settimeout(20)
      s.bind(sys.argv[1].replace('@', chr(0)))
      print('bound', flush=True)
      print(s.recv(100).decode(), flush=True)
      """;

  @TempDir private Path directory = Path.of("");

  @Test
  void reachesSocketsWithAndWithoutAFile() throws Exception {
    Assumptions.assumeTrue(Path.of("/usr/bin/python3").toFile().exists(), "needs python3");
    String file = directory.resolve("notify").toString();
    for (String name : new String[] {file, "@regionfs" + file}) {
      Process receiver = new ProcessBuilder("/usr/bin/python3", "-c", RECEIVER, name).start();
      try (BufferedReader said = receiver.inputReader(StandardCharsets.UTF_8)) {
        assertThat(said.readLine()).isEqualTo("bound");
        ServiceNotification.send("READY=1", Map.of("NOTIFY_SOCKET", name));
        assertThat(said.readLine()).isEqualTo("READY=1");
        assertThat(receiver.waitFor(20, TimeUnit.SECONDS)).isTrue();
      } finally {
        receiver.destroyForcibly();
      }
    }
  }

  @Test
  void isSilentWithoutSystemd() {
    ServiceNotification.send("READY=1", Map.of());
    ServiceNotification.send(
        "READY=1", Map.of("NOTIFY_SOCKET", directory.resolve("none").toString()));
  }
}
