package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.proto.Staged;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Registered buffers, each called a <i>stage</i> in messages, into which other hosts put the bytes
 * that this host is to write for them. Their memory does not count against the budget, but is
 * limited to 64 MiB and its share of locked memory. A host that does not use its memory within a
 * minute loses it, or within ten seconds if others need it. That memory is deregistered and not
 * reused, because bytes may still be on their way to it. Safe for use by many threads.
 *
 * <pre>
 * from     to       when
 * IDLE     HELD     a host takes a stage; without idle memory, new memory is registered
 * HELD     CLAIMED  a call writes its bytes
 * CLAIMED  HELD     that call has failed, and may be repeated
 * CLAIMED  IDLE     that call has succeeded; large or surplus memory is freed instead
 * HELD     FREED    its time is over, and any host takes a stage
 * </pre>
 */
public final class BounceBuffers implements AutoCloseable {
  /** Most bytes for one write. */
  static final long MAX_BYTES = 16L << 20;

  private static final long MOST_BYTES = 64L << 20;
  private static final long COMMON_BYTES = 1L << 20;
  private static final int MOST_IDLE = 4;
  private static final long HELD_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** While others find room. A transfer over a slow link takes long. */
  private static final long LONG_HELD_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** Memory that another host has taken, and the token by which that host names it. */
  public record Stage(long token, RegisteredMemory memory, long sinceNanos) {
    /** Where another host reaches it. */
    public Staged place() {
      return Staged.newBuilder()
          .setToken(token)
          .setAddress(memory.remoteAddress())
          .setKey(memory.remoteKey())
          .build();
    }
  }

  private final Environment environment;
  private final Fabric fabric;
  private final Access access;

  /** A single stage may be larger. */
  private final long mostBytes;

  /** In the order in which they were taken. */
  @GuardedBy("this")
  private final Map<Long, Stage> held = new LinkedHashMap<>();

  /** Unused memory, in pieces of {@link #COMMON_BYTES}. */
  @GuardedBy("this")
  private final Deque<RegisteredMemory> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private long bytes;

  @GuardedBy("this")
  private boolean closed;

  /** Starts at a random number, so that a token of a former process is not valid here. */
  @GuardedBy("this")
  private long lastToken;

  BounceBuffers(Environment environment, Fabric fabric, Access access) {
    this.environment = environment;
    this.lastToken = environment.random().nextLong(1, Long.MAX_VALUE / 2);
    this.access = access;
    this.fabric = fabric;
    this.mostBytes = Math.min(MOST_BYTES, fabric.lockedMemory().bounceBytes());
  }

  /**
   * Returns memory for this many bytes.
   *
   * @throws FsException EAGAIN if too much is in use now, EINVAL if the length is never possible
   */
  public Stage take(long length) {
    if (length <= 0 || length > MAX_BYTES) {
      throw new FsException(Errno.EINVAL, "no " + length + " bytes can be staged");
    }
    long size = Math.max(length, COMMON_BYTES);
    dropExpired(environment.nanos(), size);
    @Nullable RegisteredMemory memory = reserve(size);
    if (memory == null) {
      memory = register(size);
    }
    return hold(memory);
  }

  private synchronized Stage hold(RegisteredMemory memory) {
    Stage stage = new Stage(++lastToken, memory, environment.nanos());
    held.put(stage.token(), stage);
    return stage;
  }

  /**
   * Returns unused memory, or null if the caller has to register new memory, which is counted
   * already.
   */
  private synchronized @Nullable RegisteredMemory reserve(long size) {
    if (closed) {
      throw new FsException(Errno.EIO, "the home is shutting down");
    }
    if (size == COMMON_BYTES && !idle.isEmpty()) {
      return idle.pop();
    }
    if (bytes + size > mostBytes && bytes > idle.size() * COMMON_BYTES) {
      throw new FsException(Errno.EAGAIN, "other hosts are using as much as may be staged");
    }
    bytes += size;
    return null;
  }

  @SuppressWarnings("MustBeClosedChecker") // closed by free()
  private RegisteredMemory register(long size) {
    long address = RawMemory.allocate(size);
    try {
      return fabric.registerResident(address, size, access);
    } catch (IOException e) {
      RawMemory.free(address);
      synchronized (this) {
        bytes -= size;
      }
      // Under a limit, other memory is deregistered soon.
      Errno errno =
          fabric.lockedMemory().isLimited() && size == COMMON_BYTES ? Errno.EAGAIN : Errno.ENOMEM;
      throw new FsException(errno, "cannot register memory: " + e.getMessage(), e);
    }
  }

  /**
   * Returns the memory that belongs to a token. The caller then calls {@link #giveBack} or {@link
   * #unclaim}.
   *
   * @throws FsException ESTALE if the memory is gone
   */
  public synchronized Stage claim(long token) {
    Stage stage = held.remove(token);
    if (stage == null) {
      throw new FsException(Errno.ESTALE, "what was staged is gone: stage it again");
    }
    return stage;
  }

  /** To be called if the bytes were not written, so that the other host can repeat its call. */
  public synchronized void unclaim(Stage stage) {
    held.put(stage.token(), stage);
  }

  /**
   * Makes the memory available again. The host that had it must not have a transfer to it in
   * progress.
   */
  public void giveBack(Stage stage) {
    synchronized (this) {
      if (!closed && stage.memory().length() == COMMON_BYTES && idle.size() < MOST_IDLE) {
        idle.push(stage.memory());
        return;
      }
    }
    free(stage.memory());
  }

  private void dropExpired(long now, long wantedBytes) {
    List<Stage> expired = new ArrayList<>();
    synchronized (this) {
      long heldNanos = bytes + wantedBytes > mostBytes ? HELD_NANOS : LONG_HELD_NANOS;
      held.values()
          .removeIf(stage -> {
            boolean late = now - stage.sinceNanos() > heldNanos;
            return late && expired.add(stage);
          });
    }
    expired.forEach(stage -> free(stage.memory()));
  }

  private void free(RegisteredMemory memory) {
    long address = memory.address();
    long size = memory.length();
    memory.close();
    RawMemory.free(address);
    synchronized (this) {
      bytes -= size;
    }
  }

  @Override
  public void close() {
    List<RegisteredMemory> all = new ArrayList<>();
    synchronized (this) {
      closed = true;
      held.values().forEach(stage -> all.add(stage.memory()));
      held.clear();
      all.addAll(idle);
      idle.clear();
    }
    all.forEach(this::free);
  }
}
