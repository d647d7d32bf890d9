package io.regionfs.daemon.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.base.threads.SystemEnvironment;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ControlTest {
  private static final ControlCommand<FileMessages.Describe, FileMessages.Describe> ECHO =
      new ControlCommand<>(
          "echo", FileMessages.Describe.class, FileMessages.Describe.class, Duration.ofSeconds(60));
  private static final FileMessages.Describe FIVE = new FileMessages.Describe(5);

  @TempDir private Path directory = Path.of("");

  private ControlClient node() {
    return new ControlClient(directory.resolve("s.sock"), 1, Path.of("/mnt/a"), directory);
  }

  @MustBeClosed
  private <Q, R> ControlServer serve(ControlCommand<Q, R> command, Function<Q, R> function)
      throws IOException {
    return new ControlServer(
        node().socket(), List.of(new ControlServer.Handler<>(command, function)));
  }

  private static FileMessages.Describe echo(FileMessages.Describe request) {
    return switch ((int) request.inode()) {
      case 7 -> throw new FsException(Errno.ENOENT, "no inode 7");
      case 8 -> throw new IllegalStateException("a bug");
      default -> request;
    };
  }

  @Test
  void answersAndRefuses() throws Exception {
    try (ControlServer server = serve(ECHO, ControlTest::echo)) {
      assertThat(server).isNotNull();
      assertThat(node().ask(ECHO, FIVE)).isEqualTo(FIVE);
      assertThatThrownBy(() -> node().ask(ECHO, new FileMessages.Describe(7)))
          .isInstanceOf(CommandException.class)
          .hasMessageContaining("no inode 7");
      assertThatThrownBy(() -> node().ask(ECHO, new FileMessages.Describe(8)))
          .isInstanceOf(CommandException.class)
          .hasMessageContaining("internal error");
      assertThatThrownBy(() -> node().ask(ControlCommand.HOSTS))
          .isInstanceOf(CommandException.class)
          .hasMessageContaining("knows no command hosts");
    }
    assertThat(node().socket()).doesNotExist();
  }

  @Test
  void aMoveThatLosesItsTargetSaysWhatMayStillHappen() throws Exception {
    Function<MoveMessages.Moves, MoveMessages.Reports> target =
        asked -> {
          if (asked.files().size() < 2) {
            throw new CommandException("b does not answer");
          }
          return new MoveMessages.Reports(
              List.of(
                  new MoveMessages.Report("b", 1, 9, 9, true, "", null, null),
                  new MoveMessages.Report("b", 1, 0, 9, false, "", null, null)));
        };
    try (ControlServer server = serve(ControlCommand.MOVE, target)) {
      assertThat(server).isNotNull();
      FileMover mover = new FileMover(node(), new PrintWriter(Writer.nullWriter()));
      mover.move("done", 5, "b");
      mover.move("begun", 6, "b");
      assertThatThrownBy(mover::finish)
          .hasMessage(
              "b does not answer; 1 file moved, and 1 file may still move in the background: run this again");
    }
  }

  @Test
  void nonsenseEndsOnlyItsOwnConnection() throws Exception {
    try (ControlServer server = serve(ECHO, ControlTest::echo);
        SocketChannel nonsense = SocketChannel.open(UnixDomainSocketAddress.of(node().socket()))) {
      assertThat(server).isNotNull();
      nonsense.write(ByteBuffer.wrap("\u0000\u0001{[\n".getBytes(StandardCharsets.UTF_8)));
      assertThat(node().ask(ECHO, FIVE)).isEqualTo(FIVE);
    }
  }

  @Test
  void aNodeThatDoesNotAnswerIsNamed() throws Exception {
    assertThatThrownBy(() -> node().ask(ECHO, FIVE))
        .isInstanceOf(CommandException.class)
        .hasMessageContaining("does not answer")
        .hasMessageContaining("unmounted")
        .hasMessageNotContaining("Exception");
    CompletableFuture<Void> asked = new CompletableFuture<>();
    CompletableFuture<FileMessages.Describe> release = new CompletableFuture<>();
    try (ControlServer server =
        serve(
            ECHO,
            request -> {
              asked.complete(null);
              return release.join();
            })) {
      assertThat(server).isNotNull();
      assertThatThrownBy(() -> node().ask(ECHO.within(Duration.ofMillis(50)), FIVE))
          .isInstanceOf(CommandException.class)
          .hasMessageContaining("did not answer");
      asked.get();
      release.complete(FIVE);
    }
  }

  @Test
  void aPublicSocketKnowsWhoAsksAndHasOnlyItsOwnCommands() throws Exception {
    try (ControlServer server =
        ControlServer.forAllUsers(
            SystemEnvironment.ofProcess(),
            node().socket(),
            (user, process) ->
                List.of(
                    new ControlServer.Handler<>(
                        ECHO,
                        request -> new FileMessages.Describe(user.uid(), "" + user.gid()))))) {
      assertThat(server).isNotNull();
      assertThat(node().ask(ECHO, FIVE))
          .isEqualTo(
              new FileMessages.Describe(
                  Processes.ownUser(), "" + Files.getAttribute(directory, "unix:gid")));
      assertThatThrownBy(() -> node().ask(ControlCommand.HOSTS))
          .hasMessageContaining("only root may");
      assertThatThrownBy(() -> node().ask(ECHO, new FileMessages.Describe(5, "x".repeat(5 << 20))))
          .hasMessageContaining("does not answer");
    }
  }

  @Test
  void aPublicSocketGivesACommandItsOwnTimeout() throws Exception {
    ManualEnvironment clock = new ManualEnvironment();
    ControlServer.Handler<?, ?> slow =
        new ControlServer.Handler<>(
            ECHO,
            request -> {
              clock.pass(Duration.ofSeconds(request.inode()));
              return request;
            });
    try (ControlServer server =
        ControlServer.forAllUsers(clock, node().socket(), (user, process) -> List.of(slow))) {
      assertThat(server).isNotNull();
      assertThat(node().ask(ECHO, new FileMessages.Describe(59)).inode()).isEqualTo(59);
      assertThatThrownBy(() -> node().ask(ECHO, new FileMessages.Describe(61)))
          .hasMessageContaining("does not answer");
    }
  }
}
