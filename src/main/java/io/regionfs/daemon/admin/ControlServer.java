package io.regionfs.daemon.admin;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.PeerCredentials;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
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
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.Consumer;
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
 *   <li>The owner's socket admits only the owner of the process, and root.
 *   <li>A public socket admits every user, and has handlers for each. Connections to it are limited
 *       in number, length and time, so that no user can exhaust the node's descriptors or heap.
 *   <li>One thread accepts connections, and four others answer. An answer may wait for other hosts.
 * </ul>
 */
public final class ControlServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ControlServer.class);
  private static final int ANSWERING_THREADS = 4;

  private static final Limits OWNER =
      new Limits(
          "rw-------",
          Integer.MAX_VALUE,
          Integer.MAX_VALUE,
          Duration.ofDays(1),
          "this mount's version of RegionFS knows no command %s: upgrade it with 'regionfs restart', or mount again");

  private static final Limits PUBLIC =
      new Limits(
          "rw-rw-rw-",
          64,
          4 << 20,
          Duration.ofSeconds(20),
          "permission denied: only root may do this on root's mount. Other users can run cache, prefetch, region, du, top, 'quota list' and 'host list'");

  /**
   * @param waiting how many connections may wait for a thread; more are closed at once
   * @param time after which a connection is closed, unless it has sent a command with a longer
   *     timeout
   * @param unknown the format of the error for a command without a handler
   */
  private record Limits(
      String mode, int waiting, int requestChars, Duration time, String unknown) {}

  /** Finds the handlers for a new connection. */
  private interface Audience {
    List<Handler<?, ?>> handlersFor(SocketChannel client) throws IOException;
  }

  /** Answers the requests of one command, or throws FsException or CommandException. */
  public record Handler<Q, R>(ControlCommand<Q, R> command, Function<Q, R> function) {
    private R answer(Map<String, @Nullable Object> request) {
      return function.apply(Json.convert(request, command.request()));
    }
  }

  private final Environment clock;
  private final Audience audience;
  private final Limits limits;
  private final ServerSocketChannel channel;
  private final Path socket;
  private final ExecutorService answering;
  private final AtomicInteger admitted = new AtomicInteger();
  private final Thread accepting;

  @MustBeClosed
  public ControlServer(Path socket, List<Handler<?, ?>> handlers) throws IOException {
    this(SystemEnvironment.ofProcess(), socket, client -> handlers, OWNER);
  }

  /**
   * A socket for all users of this host.
   *
   * @param handlers for the user and the process that has connected; it must not wait
   */
  @MustBeClosed
  public static ControlServer forAllUsers(
      Environment clock,
      Path socket,
      BiFunction<Credentials, Integer, List<Handler<?, ?>>> handlers)
      throws IOException {
    return new ControlServer(
        clock,
        socket,
        client -> handlers.apply(PeerCredentials.of(client), PeerCredentials.processOf(client)),
        PUBLIC);
  }

  private ControlServer(Environment clock, Path socket, Audience audience, Limits limits)
      throws IOException {
    this.clock = clock;
    this.audience = audience;
    this.limits = limits;
    this.socket = socket;
    Files.deleteIfExists(socket);
    channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      channel.bind(UnixDomainSocketAddress.of(socket));
      Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString(limits.mode));
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    answering = DaemonThreads.pool(ANSWERING_THREADS, "control-answer");
    accepting = DaemonThreads.create(this::accept, "control");
    accepting.start();
  }

  private void accept() {
    try {
      while (true) {
        admit(channel.accept());
      }
    } catch (ClosedChannelException e) {
      LOG.debug("control socket closed");
    } catch (IOException | RuntimeException e) {
      LOG.error("control socket {} failed: commands to this mount will not work", socket, e);
    }
  }

  private void admit(SocketChannel client) throws IOException {
    Deadline deadline = new Deadline(client, limits.time);
    try {
      if (admitted.incrementAndGet() - ANSWERING_THREADS > limits.waiting) {
        throw new RejectedExecutionException("too many callers wait");
      }
      List<Handler<?, ?>> handlers = audience.handlersFor(client);
      answering.execute(() -> {
        try {
          serve(client, handlers, deadline);
        } finally {
          admitted.decrementAndGet();
          deadline.cancel();
        }
      });
    } catch (IOException | RejectedExecutionException e) {
      LOG.debug("a command's caller is turned away", e);
      admitted.decrementAndGet();
      deadline.cancel();
      client.close();
    }
  }

  /** Hangs up on a client. It passes from the accepting thread to the answering one. */
  private final class Deadline {
    private final SocketChannel client;
    private Environment.Timer timer;

    Deadline(SocketChannel client, Duration time) {
      this.client = client;
      this.timer = clock.schedule(time, () -> hangUp(client));
    }

    /** The caller waits so long for the answer. */
    void onCommand(Duration timeout) {
      if (timeout.compareTo(limits.time) > 0) {
        cancel();
        timer = clock.schedule(timeout, () -> hangUp(client));
      }
    }

    void cancel() {
      timer.cancel();
    }
  }

  private static void hangUp(SocketChannel client) {
    try {
      client.close();
    } catch (IOException e) {
      LOG.debug("a command's connection could not be closed", e);
    }
  }

  private void serve(SocketChannel client, List<Handler<?, ?>> handlers, Deadline deadline) {
    try (client;
        BufferedReader in = new BufferedReader(Channels.newReader(client, StandardCharsets.UTF_8));
        OutputStream out = Channels.newOutputStream(client)) {
      String line = readRequest(in);
      if (!line.isEmpty()) {
        out.write(
            (reply(line, handlers, deadline::onCommand) + "\n").getBytes(StandardCharsets.UTF_8));
      }
    } catch (IOException e) {
      LOG.debug("a command's caller went away", e);
    }
  }

  private String readRequest(BufferedReader in) throws IOException {
    StringBuilder line = new StringBuilder();
    for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
      if (line.length() == limits.requestChars) {
        throw new IOException("the request is too long");
      }
      line.append((char) next);
    }
    return line.toString();
  }

  /** A second way to this server's threads, with handlers for each sender. */
  public MountChannel throughMount(Function<MountChannel.Sender, List<Handler<?, ?>>> audience) {
    return new MountChannel((line, sender) -> {
      // Now, while the sender waits: later another thread may have its number.
      List<Handler<?, ?>> handlers = audience.apply(sender);
      try {
        return CompletableFuture.supplyAsync(() -> reply(line, handlers, timeout -> {}), answering);
      } catch (RejectedExecutionException e) {
        throw new FsException(Errno.ENXIO, "the daemon is stopping", e);
      }
    });
  }

  private String reply(String line, List<Handler<?, ?>> handlers, Consumer<Duration> onCommand) {
    try {
      Map<String, @Nullable Object> request = Json.parseObject(line);
      Handler<?, ?> handler = handler(request.get("command"), handlers);
      onCommand.accept(handler.command.timeout());
      return Json.writeMerged(Map.of("ok", true), handler.answer(request));
    } catch (CommandException | FsException | IllegalArgumentException e) {
      return Json.write(new Failure(false, e.getMessage()));
    } catch (RuntimeException e) {
      LOG.error("command failed", e); // without the request, which may have keys
      return Json.write(new Failure(false, "internal error: " + e));
    }
  }

  private record Failure(boolean ok, @Nullable String error) {}

  private Handler<?, ?> handler(@Nullable Object command, List<Handler<?, ?>> handlers) {
    return handlers.stream()
        .filter(one -> one.command.name().equals(command))
        .findFirst()
        .orElseThrow(() -> new CommandException(limits.unknown.formatted(command)));
  }

  @Override
  public void close() throws IOException {
    channel.close();
    answering.shutdownNow();
    Files.deleteIfExists(socket);
  }
}
