package io.regionfs.fs.fuse;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.memory.PageTables;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.Watchdog;
import io.regionfs.fs.fuse.transport.DeviceChannel;
import io.regionfs.fs.fuse.transport.Transport;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** What a mount does so that another process can take it over (decision 54). */
public final class MountHandover {
  /**
   * With {@code -o restart} the kernel caches no answer for longer, because the next process waits
   * for that.
   */
  private static final Duration CACHE_TIME = Duration.ofSeconds(1);

  /** The same just before a planned restart. */
  private static final Duration LAST_CACHE_TIME = Duration.ofMillis(10);

  /** The kernel rounds times up to ticks, and HZ is at least 100. */
  private static final Duration TWO_TICKS = Duration.ofMillis(20);

  private static final Duration DRAIN = Duration.ofSeconds(10);

  private final int fd;
  private final RequestService service;
  private final MountRecords records;
  private final Transport transport;

  /** Null unless crashes are expected. */
  private volatile @Nullable Duration cacheTime;

  @GuardedBy("this")
  private @Nullable Watchdog watchdog;

  @GuardedBy("this")
  private boolean closed;

  MountHandover(int fd, RequestService service, MountRecords records, Transport transport) {
    this.fd = fd;
    this.service = service;
    this.records = records;
    this.transport = transport;
  }

  /** Why no other process can take over, with the cure; empty: one can. */
  public String obstacle() {
    if (!records.connection().resends()) {
      return "this kernel cannot pass requests on to another process: that needs Linux 6.9";
    }
    return transport == Transport.URING
        ? "its requests come over io_uring: mount it with -o restart or -o transport=threads"
        : "";
  }

  /** The descriptor of the connection. */
  public int descriptor() {
    return fd;
  }

  /** From now on this process may end at any moment. Called before the first request. */
  void expectCrashes() {
    cacheTime = CACHE_TIME;
    var _ = service.caches().limitTo(CACHE_TIME);
    records.cacheTime(CACHE_TIME.plus(TWO_TICKS));
    service.notices().isolate(fd);
    service.caches().descriptors().isolate();
  }

  /**
   * Prepares a buffer for requests. If the process is killed while the kernel copies a request into
   * a page that is not present, the kernel fails the request instead of keeping it for the next
   * process. Source: fuse_copy_fill in fs/fuse/dev.c.
   */
  TransferBuffer prepared(TransferBuffer buffer) {
    if (cacheTime != null) {
      PageTables.keepWritable(buffer.address(), buffer.capacity());
      PageTables.populateForWriting(buffer.address(), buffer.capacity());
    }
    return buffer;
  }

  synchronized void guard(String device) {
    watchdog = Watchdog.guard(device);
  }

  /** Replaces the watchdog. */
  public synchronized void hold(Watchdog.Plan plan) throws IOException {
    if (closed) {
      throw new IOException("the mount is being closed");
    }
    Watchdog before = watchdog;
    // Another mount may have got the number of one that has ended, and must never be aborted.
    String device = new DeviceChannel(fd).isConnected() ? records.connection().device() : "ended";
    watchdog = Watchdog.start(device, fd, plan);
    if (before != null) {
      before.close();
    }
  }

  /**
   * Lets the kernel's caches run out while requests are still served. {@link #goOn} undoes this.
   */
  public void expireCaches() throws InterruptedException {
    TimeUnit.NANOSECONDS.sleep(service.caches().limitTo(LAST_CACHE_TIME) - System.nanoTime());
  }

  /**
   * Finishes the requests in progress, and begins no others. Called after {@link #expireCaches}.
   *
   * @throws IOException if some do not end
   */
  public void pause() throws IOException {
    service.caches().writeBacks().keepOpen(false);
    if (!service.gate().shut(DRAIN)) {
      throw new IOException(
          "requests of programs have not ended within "
              + DRAIN.toSeconds()
              + " s, as when a host is away: try again later");
    }
    records.cacheTime(LAST_CACHE_TIME.plus(TWO_TICKS));
  }

  /** This process goes on serving the mount. */
  public void goOn() {
    records.cacheTime(CACHE_TIME.plus(TWO_TICKS));
    var _ = service.caches().limitTo(cacheTime);
    service.caches().writeBacks().keepOpen(true);
    service.gate().open();
  }

  /** Lets go of the connection, so that it ends when this process closes it. */
  synchronized void close() {
    closed = true;
    service.notices().close();
    if (watchdog != null) {
      watchdog.close();
    }
  }
}
