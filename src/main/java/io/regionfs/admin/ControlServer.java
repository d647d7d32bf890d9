package io.regionfs.admin;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.model.FsException;
import io.regionfs.threads.DaemonThreads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers commands that a user of this host sends to a running node, over a Unix socket.
 *
 * <ul>
 *   <li>Request and reply are one JSON object in one line each. The request has a {@code command}.
 *       The reply has {@code ok} and, if that is false, {@code error}.
 *   <li>Only the owner of the process, and root, may send commands.
 *   <li>One thread accepts connections, and four others answer. An answer may wait for other hosts.
 * </ul>
 */
public final class ControlServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ControlServer.class);
  private static final int ANSWERING_THREADS = 4;

  /** Answers the requests of one command, or throws FsException or CommandException. */
  public record Handler<Q, R>(ControlCommand<Q, R> command, Function<Q, R> function) {
    private R answer(Map<String, @Nullable Object> request) {
      return function.apply(Json.convert(request, command.request()));
    }
  }

  private final List<Handler<?, ?>> handlers;
  private final ServerSocketChannel channel;
  private final Path socket;
  private final ExecutorService answering;
  private final Thread accepting;

  @MustBeClosed
  public ControlServer(Path socket, List<Handler<?, ?>> handlers) throws IOException {
    this.handlers = List.copyOf(handlers);
    this.socket = socket;
    Files.deleteIfExists(socket);
    channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      channel.bind(UnixDomainSocketAddress.of(socket));
      Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    answering =
        Executors.newFixedThreadPool(ANSWERING_THREADS, DaemonThreads.named("control-answer"));
    accepting = DaemonThreads.create(this::accept, "control");
    accepting.start();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // serve() handles its own failures
  private void accept() {
    try {
      while (true) {
        SocketChannel client = channel.accept();
        answering.submit(() -> serve(client));
      }
    } catch (ClosedChannelException e) {
      LOG.debug("control socket closed");
    } catch (IOException | RuntimeException e) {
      LOG.error("control socket {} failed: commands to this mount will not work", socket, e);
    }
  }

  private void serve(SocketChannel client) {
    try (client;
        BufferedReader in = new BufferedReader(Channels.newReader(client, StandardCharsets.UTF_8));
        OutputStream out = Channels.newOutputStream(client)) {
      String line = in.readLine();
      if (line != null) {
        out.write((reply(line) + "\n").getBytes(StandardCharsets.UTF_8));
      }
    } catch (IOException e) {
      LOG.debug("a command's caller went away", e);
    }
  }

  private String reply(String line) {
    try {
      Map<String, @Nullable Object> request = Json.parseObject(line);
      return Json.writeMerged(Map.of("ok", true), handler(request.get("command")).answer(request));
    } catch (CommandException | FsException | IllegalArgumentException e) {
      return Json.write(new Failure(false, e.getMessage()));
    } catch (RuntimeException e) {
      LOG.error("command failed: {}", line, e);
      return Json.write(new Failure(false, "internal error: " + e));
    }
  }

  private record Failure(boolean ok, @Nullable String error) {}

  private Handler<?, ?> handler(@Nullable Object command) {
    return handlers.stream()
        .filter(one -> one.command.name().equals(command))
        .findFirst()
        .orElseThrow(() -> new CommandException("this node knows no command " + command));
  }

  @Override
  public void close() throws IOException {
    channel.close();
    answering.shutdownNow();
    Files.deleteIfExists(socket);
  }
}
