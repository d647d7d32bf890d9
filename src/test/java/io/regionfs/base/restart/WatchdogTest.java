package io.regionfs.base.restart;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The watchdog's shell, with a patience of 1 s. This test is its node, and shells come next. */
@Tag("slow")
@SuppressWarnings("NullAway.Init") // JUnit sets the directory, and each test starts a shell
class WatchdogTest {
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;
  private static final long OTHER_WATCHDOG = 1;
  private static final String STOPPED = "kill -STOP $$";

  @TempDir private Path directory;
  private Process shell;
  private long next;

  @AfterEach
  void endProcesses() throws InterruptedException {
    shell.descendants().forEach(ProcessHandle::destroyForcibly);
    shell.destroyForcibly().waitFor();
    if (next != 0) {
      ProcessHandle.of(next).ifPresent(ProcessHandle::destroyForcibly);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {STOPPED, "exec nice -n 19 sh -c 'while :; do :; done'"})
  void aNodeThatIsOnlySlowKeepsTheMount(String slowStart) throws Exception {
    crashWithNextNode(slowStart);
    await(() -> !shell.isAlive() || Files.readAllLines(file("log")).size() >= 3);
    takeOver();

    assertMountGoesOn();
    assertThat(file("log")).content().contains("WARN Process " + next, "regionfs umount");
    assertThat(ProcessHandle.of(next)).isPresent();
  }

  @Test
  void theTimeOfASuspendedJobDoesNotCount() throws Exception {
    crashWithNextNode("exec sleep 600");
    LibC.INSTANCE.kill((int) shell.pid(), SIGSTOP);
    var _ = shell.waitFor(2500, TimeUnit.MILLISECONDS);
    LibC.INSTANCE.kill((int) shell.pid(), SIGCONT);

    await(() -> !Files.readString(file("log")).isEmpty());
    assertThat(Files.readAllLines(file("log")).get(0)).contains("WARN");
  }

  @Test
  void aNodeThatSleepsEndsTheMountWithTheLastReason() throws Exception {
    crashWithNextNode("[ -e tried ] || { : >tried; echo no port >>note; exit; }; exec sleep 600");

    assertThat(exitCode()).isOne();
    assertThat(file("abort")).hasContent("1");
    assertThat(note().reason()).isEqualTo("no process has taken it over within 1 s: no port");
    assertThat(note().watchdog()).isZero();
    await(() -> Processes.startOf(note().node()) == 0);
  }

  /** Otherwise a shell that is slower than the node that it starts would displace the next one. */
  @Test
  void theShellNamesItsNodeWithoutReplacingTheNote() throws Exception {
    start(STOPPED);
    Path own = Files.createLink(file("own"), ownFile());
    crash();

    assertThat(Files.isSameFile(own, file("note"))).isTrue();
    takeOver();
    assertMountGoesOn();
  }

  @Test
  void theShellOfANodeThatDiedWhileStartingItLeavesTheMountAlone() throws Exception {
    takeOver();
    start(": >started");
    shell.getOutputStream().close();

    assertMountGoesOn();
    assertThat(file("started")).doesNotExist();
    assertThat(ownFile()).doesNotExist();
  }

  private void start(String nextNode) throws IOException {
    Files.createFile(file("records"));
    Files.createFile(file("log"));
    shell =
        new ProcessBuilder(
                "sh",
                "-c",
                Scripts.HOLDER,
                Watchdog.NAME,
                "abort",
                "note",
                "log",
                "records",
                "0",
                "0",
                "1000",
                "1",
                "sh",
                "-c",
                nextNode)
            .directory(directory.toFile())
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    await(() -> WatchdogNote.read(ownFile()).watchdog() == shell.pid());
  }

  private void crashWithNextNode(String script) throws IOException {
    start(script);
    crash();
  }

  private void crash() throws IOException {
    Files.move(ownFile(), file("note"));
    shell.getOutputStream().close();
    await(() -> note().node() != ProcessHandle.current().pid());
    next = note().node();
  }

  private void takeOver() throws IOException {
    Files.writeString(file("next"), OTHER_WATCHDOG + " 1 0\n");
    Files.move(file("next"), file("note"), StandardCopyOption.ATOMIC_MOVE);
  }

  private void assertMountGoesOn() throws InterruptedException {
    assertThat(exitCode()).isZero();
    assertThat(file("abort")).isEmptyFile();
    assertThat(note().watchdog()).isEqualTo(OTHER_WATCHDOG);
  }

  private int exitCode() throws InterruptedException {
    assertThat(shell.waitFor(Polling.PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
    return shell.exitValue();
  }

  private WatchdogNote note() {
    return WatchdogNote.read(file("note"));
  }

  private Path ownFile() {
    return file("note." + shell.pid());
  }

  private Path file(String name) {
    return directory.resolve(name);
  }
}
