package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Polling;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TerminationTest {
  /** The worker answers one request, and then waits for its own signal. */
  private static final String PROGRAM =
      """
      import os, signal, socket, sys
      signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
      own, other = socket.socketpair()
      if os.fork() == 0:
          other.recv(1)
          print('disturbed' if signal.sigpending() else 'worked', flush=True)
          other.send(b'x')
          print('ended' if signal.sigtimedwait([signal.SIGTERM], 60) else 'forgotten')
      else:
          print('ready', flush=True)
          signal.sigtimedwait([signal.SIGTERM], 60)
          open(sys.argv[1]).read()
          own.send(b'x')
          own.recv(1)
      """;

  @Test
  void aProgramBehindAShellKeepsItsWorkerUntilItHasSaved(@TempDir Path top) throws Exception {
    Path said = top.resolve("said");
    Process shell =
        new ProcessBuilder("sh", "-c", "mkfifo go; python3 -c \"$0\" go; :", PROGRAM)
            .directory(top.toFile())
            .redirectOutput(said.toFile())
            .start();
    Polling.await("the program runs", () -> Files.readString(said).contains("ready"));
    Termination termination = new Termination();
    termination.begin(
        Stream.concat(Stream.of(shell.toHandle()), shell.descendants()).toList(), List.of());
    termination.poll();
    Files.writeString(top.resolve("go"), "");
    Polling.await(
        "the worker has ended",
        () -> {
          termination.poll();
          return Files.readString(said).contains("ended");
        });
    assertThat(said).hasContent("ready\nworked\nended");
  }
}
