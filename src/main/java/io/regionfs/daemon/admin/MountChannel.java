package io.regionfs.daemon.admin;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.MountTable;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Carries the lines of the control socket through the mount, for commands that do not see the
 * socket. Each step is a getxattr(2), which works in all namespaces and on read-only mounts, and
 * takes no lock. No step waits for the command, and each can be repeated. After a prefix, the names
 * are:
 *
 * <pre>
 * ID:OFFSET:BASE64  a piece of the request
 * ID:OFFSET         starts the command; the value is a piece of the reply, or empty until there is one
 * </pre>
 *
 * <p>Only the node's user is answered, and only as far as the {@link Sender} sees the mount. Root's
 * prefix is in the namespace {@code trusted}, for which the kernel demands CAP_SYS_ADMIN: root of a
 * container must not command the host's node. An object is the node's end. Thread-safe.
 */
public final class MountChannel {
  /** In Base64 and with the other fields, it fits into the 255 bytes of a name. */
  private static final int REQUEST_PIECE = 144;

  private static final int LONGEST_REQUEST = 4 << 20;
  private static final int REPLY_PIECE = 32 << 10;
  private static final long LONGEST_POLL_MILLIS = 50;
  private static final Duration ABANDONED = Duration.ofMinutes(10);
  private static final int MOST_EXCHANGES = 256;
  private static final Pattern STEP = Pattern.compile("(\\w+):(\\d{1,9})(?::([\\w=-]+))?");

  /** Reads the attribute with this name after the prefix. */
  interface Attributes {
    byte[] get(String name) throws IOException;
  }

  /**
   * Who has started a command, as the kernel has told it.
   *
   * @param inode whose attribute was read
   * @param thread it waits for the step's answer; 0 if this node does not see it
   */
  public record Sender(InodeId inode, int thread) {}

  private static final class Exchange {
    final ByteArrayOutputStream request = new ByteArrayOutputStream();
    @Nullable CompletableFuture<byte[]> reply;
    long usedNanos;
  }

  private final BiFunction<String, Sender, CompletableFuture<String>> commands;
  private final Map<String, Exchange> exchanges = new HashMap<>();

  /**
   * @param commands gives the reply to a request, and does not wait
   */
  MountChannel(BiFunction<String, Sender, CompletableFuture<String>> commands) {
    this.commands = commands;
  }

  public static String prefix(boolean ofRoot) {
    return (ofRoot ? "trusted" : "system") + ".regionfs.control.";
  }

  /** The value for a name without its prefix. */
  public synchronized byte[] answer(String name, InodeId inode, int thread) {
    Matcher step = STEP.matcher(name);
    if (!step.matches()) {
      throw new FsException(Errno.EINVAL, "no step of a command");
    }
    int offset = Integer.parseInt(step.group(2));
    boolean writes = step.group(3) != null;
    String id = inode.value() + ":" + step.group(1); // no other directory's view gets the reply
    Exchange exchange = find(id, writes && offset == 0);
    if (!writes) {
      return read(id, exchange, offset, new Sender(inode, thread));
    }
    if (offset > LONGEST_REQUEST) {
      exchanges.remove(id);
      throw new FsException(Errno.E2BIG, "the request is too long");
    }
    try {
      if (offset == exchange.request.size()) {
        exchange.request.writeBytes(Base64.getUrlDecoder().decode(step.group(3)));
      }
    } catch (IllegalArgumentException e) {
      throw new FsException(Errno.EINVAL, "no piece of a command", e);
    }
    return new byte[0];
  }

  private Exchange find(String id, boolean begins) {
    long now = System.nanoTime();
    if (begins) {
      exchanges.values().removeIf(one -> now - one.usedNanos > ABANDONED.toNanos());
      if (exchanges.size() >= MOST_EXCHANGES) {
        throw new FsException(Errno.EAGAIN, "too many commands at once");
      }
      exchanges.putIfAbsent(id, new Exchange());
    }
    Exchange exchange = exchanges.get(id);
    if (exchange == null) {
      throw new FsException(Errno.ENXIO, "this process does not know the command");
    }
    exchange.usedNanos = now;
    return exchange;
  }

  /** A read at the end of the reply ends the exchange. */
  private byte[] read(String id, Exchange exchange, int offset, Sender sender) {
    if (exchange.reply == null) {
      exchange.reply =
          commands
              .apply(exchange.request.toString(StandardCharsets.UTF_8), sender)
              .thenApply(line -> (line + "\n").getBytes(StandardCharsets.UTF_8));
    }
    byte[] reply = exchange.reply.getNow(new byte[0]);
    if (offset < reply.length) {
      return Arrays.copyOfRange(reply, offset, Math.min(reply.length, offset + REPLY_PIECE));
    }
    if (offset > 0) {
      exchanges.remove(id);
    }
    return new byte[0];
  }

  static Attributes of(Path mountPoint) {
    String prefix =
        prefix(
            MountTable.now()
                .at(mountPoint)
                .filter(mount -> mount.hasOption("user_id=0"))
                .isPresent());
    String path = RawNames.of(mountPoint.toString());
    return name -> {
      byte[] value = AtSyscalls.xattr(AtSyscalls.AT_FDCWD, path, prefix + name);
      if (value == null) {
        throw new IOException("the mount takes no commands");
      }
      return value;
    };
  }

  /** The command's end: sends a request, and polls for the reply as long as it is wanted. */
  static String ask(Attributes mount, String request, BooleanSupplier wanted)
      throws IOException, InterruptedException {
    String id = Long.toHexString(UUID.randomUUID().getLeastSignificantBits()) + ":";
    byte[] bytes = request.getBytes(StandardCharsets.UTF_8);
    for (int at = 0; at < bytes.length; at += REQUEST_PIECE) {
      byte[] piece = Arrays.copyOfRange(bytes, at, Math.min(bytes.length, at + REQUEST_PIECE));
      mount.get(id + at + ":" + Base64.getUrlEncoder().encodeToString(piece));
    }
    ByteArrayOutputStream reply = new ByteArrayOutputStream();
    for (long polls = 1; wanted.getAsBoolean(); polls++) {
      byte[] piece = mount.get(id + reply.size());
      if (piece.length > 0) {
        reply.writeBytes(piece);
      } else if (reply.size() > 0) {
        return reply.toString(StandardCharsets.UTF_8).strip();
      } else {
        TimeUnit.MILLISECONDS.sleep(Math.min(polls, LONGEST_POLL_MILLIS));
      }
    }
    throw new IOException("it has not answered in time");
  }
}
