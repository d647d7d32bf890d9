package io.regionfs.daemon.admin;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.threads.DaemonThreads;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Sends commands to a running node; see {@link ControlServer}. All methods throw {@link
 * CommandException} with the message of the node, or because the node does not answer in time.
 *
 * @param socket if it is the mount point, commands take the {@link MountChannel}
 */
public record ControlClient(Path socket, long pid, Path mountPoint, Path stateDirectory) {
  public <R> R ask(ControlCommand<ControlCommand.Empty, R> command) {
    return ask(command, new ControlCommand.Empty());
  }

  public <Q, R> R ask(ControlCommand<Q, R> command, Q request) {
    return Json.convert(askForJson(command, request), command.reply());
  }

  public Map<String, @Nullable Object> askForJson(ControlCommand<ControlCommand.Empty, ?> command) {
    return askForJson(command, new ControlCommand.Empty());
  }

  /** The reply as the node's version has it, for {@code --json}. */
  public <Q> Map<String, @Nullable Object> askForJson(ControlCommand<Q, ?> command, Q request) {
    Duration deadline = command.timeout();
    String text = Json.writeMerged(Map.of("command", command.name()), request);
    CompletableFuture<String> line = new CompletableFuture<>();
    DaemonThreads.start(() -> exchange(text, line), "control-ask");
    Map<String, @Nullable Object> reply;
    try {
      reply =
          new LinkedHashMap<>(
              Json.parseObject(line.get(deadline.toMillis(), TimeUnit.MILLISECONDS)));
    } catch (ExecutionException e) {
      throw new CommandException(
          "process %d of %s does not answer (%s): it may have been unmounted or restarted meanwhile, see 'regionfs status'"
              .formatted(pid, mountPoint, Objects.requireNonNull(e.getCause()).getMessage()),
          e);
    } catch (TimeoutException e) {
      line.cancel(false);
      throw new CommandException(
          "process "
              + pid
              + " of "
              + mountPoint
              + " did not answer within "
              + deadline.toSeconds()
              + " s: see its log"
              + (stateDirectory.toString().isEmpty() ? "" : " in " + stateDirectory),
          e);
    } catch (InterruptedException e) {
      throw new CommandException("interrupted", e);
    }
    if (!Boolean.TRUE.equals(reply.remove("ok"))) {
      throw new CommandException(String.valueOf(reply.get("error")));
    }
    return reply;
  }

  /**
   * A path in the mount as requests have it: from the mount's root, with its bytes as ISO 8859-1.
   */
  public String pathInMount(Path path) {
    // A container may have only a subdirectory.
    Path root = MountTable.rootOf(mountPoint);
    return new String(
        root.resolve(mountPoint.relativize(path)).toString().getBytes(StandardCharsets.UTF_8),
        StandardCharsets.ISO_8859_1);
  }

  public boolean usesMount() {
    return socket.equals(mountPoint);
  }

  private void exchange(String request, CompletableFuture<String> line) {
    try {
      line.complete(
          usesMount()
              ? MountChannel.ask(MountChannel.of(mountPoint), request, () -> !line.isDone())
              : askSocket(request));
    } catch (IOException | InterruptedException | RuntimeException e) {
      line.completeExceptionally(e);
    }
  }

  private String askSocket(String request) throws IOException {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      ByteBuffer bytes = ByteBuffer.wrap((request + "\n").getBytes(StandardCharsets.UTF_8));
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
      BufferedReader in = new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8));
      String reply = in.readLine();
      if (reply == null) {
        throw new IOException("it ended");
      }
      return reply;
    }
  }
}
