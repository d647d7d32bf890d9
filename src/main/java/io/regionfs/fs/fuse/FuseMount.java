package io.regionfs.fs.fuse;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.activity.MountActivity;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.fs.fuse.handlers.ChangeFence;
import io.regionfs.fs.fuse.handlers.ControlAttributes;
import io.regionfs.fs.fuse.handlers.InheritedFiles;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.transport.DeviceChannel;
import io.regionfs.fs.fuse.transport.DeviceRequestLoop;
import io.regionfs.fs.fuse.transport.RequestLoop;
import io.regionfs.fs.fuse.transport.RingRequestLoop;
import io.regionfs.fs.fuse.transport.RingsRefusedException;
import io.regionfs.fs.fuse.transport.SpinningChannel;
import io.regionfs.fs.fuse.transport.StoppableChannel;
import io.regionfs.fs.fuse.transport.Transport;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.words.WordWaiter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A filesystem mounted on a directory. It serves requests from when {@link #mount} returns until it
 * is closed, or until somebody else unmounts it. It must be closed in both cases. Its threads are
 * daemon threads. So a process that ends without closing the mount leaves a dead mount behind.
 */
public final class FuseMount implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FuseMount.class);
  private static final Duration FIRST_ANSWER = Duration.ofSeconds(30);
  private static final Duration DRAIN = Duration.ofSeconds(2);
  private static final Duration JOIN = Duration.ofSeconds(10);
  private static final int POLL_MILLIS = 5;
  private static final int O_PATH = 010000000;

  private final Path mountPoint;
  private final String device;

  /** Closes the connection. */
  private final Runnable disconnect;

  private final ScheduledThreadPoolExecutor clock;
  private final TransportChoice transport;
  private final RequestLoop requestLoop;
  private final RequestService service;
  private final MountHandover handover;
  private boolean closed;

  /** Null unless programs could see the directory beneath while this mount replaced a dead one. */
  private volatile @Nullable BareDirectory beneath;

  /** A connection whose INIT has been answered. */
  private record Connection(
      int fd,
      String device,
      HostFeatures features,
      int timeoutSeconds,
      TransportChoice transport,
      Runnable close) {}

  @SuppressWarnings("MustBeClosedChecker") // each thread closes its buffers
  private FuseMount(
      Path mountPoint,
      Connection connection,
      FileSystem fileSystem,
      FuseOptions options,
      MountRecords records)
      throws IOException {
    this.mountPoint = mountPoint;
    this.device = connection.device;
    this.disconnect = connection.close;
    this.transport = connection.transport;
    this.clock = DaemonThreads.timer("fuse-clock");
    int fd = connection.fd;
    int threads = options.maxThreads();
    FuseChannel channel =
        switch (transport.transport()) {
          case URING -> new StoppableChannel(fd);
          case SPIN -> new SpinningChannel(fd);
          default -> new DeviceChannel(fd);
        };
    this.service = new RequestService(channel, fileSystem, clock, options.squashRoot(), records);
    if (connection.timeoutSeconds != 0) {
      service.interrupts().endRequestsWithin(Duration.ofSeconds(connection.timeoutSeconds));
    }
    service.caches().use(connection.features);
    service
        .caches()
        .pageCache()
        .configure(options.pageCache(), features().has(HostFeature.DIRECT_MMAP));
    this.handover = new MountHandover(fd, service, records, transport.transport());
    IntFunction<TransferBuffer> buffers = bytes -> handover.prepared(fileSystem.newBuffer(bytes));
    this.requestLoop =
        channel instanceof StoppableChannel rings
            ? new RingRequestLoop(fd, rings, mountPoint, service, buffers, clock, threads)
            : new DeviceRequestLoop(channel, service, buffers, clock, threads);
  }

  /**
   * Mounts a filesystem, and returns when the mount answers. A dead RegionFS mount on the directory
   * is replaced.
   *
   * @param fileSystem the caller closes it, after this mount
   * @param records for a process that takes the mount over; the caller closes them, after this
   *     mount
   * @param afterCrash whether another process may take it over at any moment
   * @throws IOException if mounting fails; the message says what the user can do
   */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  public static FuseMount mount(
      Path directory,
      FileSystem fileSystem,
      FuseOptions options,
      MountRecords records,
      boolean afterCrash)
      throws IOException {
    Path mountPoint = MountPoint.prepare(directory, options);
    PagesLimit.raise();
    var _ = FuseSession.loadLibrary();
    BareDirectory beneath = StaleMounts.makeWay(mountPoint);
    FuseMount mount;
    try {
      mount = mountByBestTransport(mountPoint, fileSystem, options, records, afterCrash);
    } catch (IOException | RuntimeException e) {
      if (beneath != null) {
        beneath.close();
      }
      throw e;
    }
    if (beneath != null) {
      mount.beneath = beneath;
      beneath.moveIntoMount();
    }
    return mount;
  }

  @MustBeClosed
  private static FuseMount mountByBestTransport(
      Path mountPoint,
      FileSystem fileSystem,
      FuseOptions options,
      MountRecords records,
      boolean afterCrash)
      throws IOException {
    int cpus = Runtime.getRuntime().availableProcessors();
    TransportChoice transport = TransportChoice.of(options.transport(), cpus, afterCrash);
    try {
      return mount(mountPoint, fileSystem, options, transport, records, afterCrash);
    } catch (RingsRefusedException e) {
      LOG.warn("No FUSE over io_uring: {}", e.getMessage());
      TransportChoice threads =
          new TransportChoice(Transport.THREADS, String.valueOf(e.getMessage()));
      return mount(mountPoint, fileSystem, options, threads, records, afterCrash);
    }
  }

  @MustBeClosed
  private static FuseMount mount(
      Path mountPoint,
      FileSystem fileSystem,
      FuseOptions options,
      TransportChoice transport,
      MountRecords records,
      boolean afterCrash)
      throws IOException {
    FuseSession session = agree(mountPoint, fileSystem, options, transport.transport());
    FuseMount mount;
    try {
      mount =
          new FuseMount(
              mountPoint,
              new Connection(
                  session.descriptor(),
                  deviceAt(mountPoint),
                  session.agreement().features(),
                  session.agreement().timeoutSeconds(),
                  transport,
                  session::close),
              fileSystem,
              options,
              records);
    } catch (IOException | RuntimeException e) {
      MountDetacher.detach(mountPoint); // nobody would answer, so every program would hang in it
      session.close();
      throw e;
    }
    try {
      InitReply agreed = session.agreement();
      if (afterCrash && agreed.features().has(HostFeature.RESEND)) {
        mount.handover.expectCrashes();
      }
      mount.requestLoop.start();
      records.connected(
          new MountRecords.Connection(
              mount.device,
              agreed.agreed(),
              agreed.features().has(HostFeature.RESEND),
              agreed.features().has(HostFeature.AWAITS_WRITEBACK),
              transport.transport() == Transport.SPIN,
              agreed.timeoutSeconds()));
      mount.awaitFirstAnswer();
      mount.service.mountedAt(mountPoint);
      mount.handover.guard(mount.device);
      KernelReadAhead.raise(mount.device);
      DirtyPages.adjust(mount.device);
    } catch (IOException | RuntimeException e) {
      mount.close();
      throw e;
    }
    LOG.info("Mounted on {}, requests come by {}", mountPoint, transport);
    return mount;
  }

  /** The last steps before a mount that is taken over is served. */
  public interface Takeover {
    /** The descriptor of the connection, which the mount closes. */
    int descriptor();

    /** The owners whose locks the metadata service has dropped. */
    Set<LockRecords.Owner> lostLocks();

    /** Whether yet another process may take over at any moment. */
    boolean expectsCrashes();

    /** The files are open again. Requests are served next. */
    void reopened(MountHandover handover) throws IOException;
  }

  /**
   * Takes over the mount of a process that has ended. If this fails, this process must end without
   * closing anything, so that another one can try.
   *
   * @param records that this process has inherited
   */
  @MustBeClosed
  public static FuseMount takeOver(
      Path mountPoint,
      FileSystem fileSystem,
      FuseOptions options,
      MountRecords records,
      Takeover takeover)
      throws IOException, InterruptedException {
    MountRecords.Connection agreed = records.connection();
    int fd = takeover.descriptor();
    DeviceChannel device = new DeviceChannel(fd);
    device.block();
    TransportChoice transport =
        new TransportChoice(
            agreed.spins() ? Transport.SPIN : Transport.THREADS, "as before the restart");
    FuseMount mount =
        new FuseMount(
            mountPoint,
            new Connection(
                fd,
                agreed.device(),
                InitReply.featuresOf(agreed),
                InitReply.timeoutSecondsOf(agreed),
                transport,
                () -> LibC.INSTANCE.close(fd)),
            fileSystem,
            options.withPageCache((agreed.flags() & InitReply.AUTO_INVAL_DATA) != 0),
            records);
    KernelCaches caches = mount.service.caches();
    caches.inherit();
    if (takeover.expectsCrashes()) {
      mount.handover.expectCrashes();
    }
    InheritedFiles inherited = InheritedFiles.reopen(fileSystem, records.handles());
    mount.service.dispatcher().restore(inherited.files());
    inherited.resumeLocks(records.locks(), takeover.lostLocks());
    takeover.reopened(mount.handover);
    mount.service.mountedAt(mountPoint);
    int refusal = UnansweredRequests.resend(device);
    mount.requestLoop.start();
    if (refusal == 0) {
      DaemonThreads.start(() -> inherited.refresh(caches), "fuse-inherited");
      LOG.info(
          "Took over the mount on {}, with {} open files", mountPoint, inherited.files().size());
    } else {
      LOG.info("The mount on {} has ended meanwhile (errno {})", mountPoint, refusal);
    }
    return mount;
  }

  public HostFeatures features() {
    return service.caches().features();
  }

  /** What programs have written beneath the mount, and is not in it yet; empty: nothing. */
  public String trouble() {
    return Optional.ofNullable(beneath).map(BareDirectory::trouble).orElse("");
  }

  /** For the user who has mounted; empty: nothing. */
  public String remark() {
    return Stream.ofNullable(beneath)
        .flatMap(directory -> Stream.of(directory.lastRenaming(), directory.trouble()))
        .filter(text -> !text.isEmpty())
        .collect(Collectors.joining("; "));
  }

  public MountHandover handover() {
    return handover;
  }

  /** Makes a session and answers the kernel's INIT. */
  private static FuseSession agree(
      Path mountPoint, FileSystem fileSystem, FuseOptions options, Transport transport)
      throws IOException {
    Path place = StaleMounts.placeFor(mountPoint);
    try {
      return agree(place, mountPoint, fileSystem, options, transport == Transport.URING);
    } finally {
      StaleMounts.leave(place, mountPoint);
    }
  }

  private static FuseSession agree(
      Path place, Path mountPoint, FileSystem fileSystem, FuseOptions options, boolean rings)
      throws IOException {
    FuseSession session = FuseSession.mount(place, options);
    boolean agreed = false;
    try {
      session.handshake(new InitReply(fileSystem, options, rings));
      StaleMounts.replace(place, mountPoint);
      agreed = true;
      return session;
    } catch (IOException e) {
      throw rings ? new RingsRefusedException("the kernel does not offer it", e) : e;
    } finally {
      if (!agreed) {
        MountDetacher.detach(place);
        session.close();
      }
    }
  }

  private static String deviceAt(Path mountPoint) throws IOException {
    return MountTable.now().at(mountPoint).map(MountTable.Mount::device).orElse("");
  }

  /**
   * Waits until the mount answers. Another thread sends the request, so that a filesystem that
   * hangs does not block this one.
   */
  private void awaitFirstAnswer() throws IOException {
    CompletableFuture<Boolean> answer =
        CompletableFuture.supplyAsync(
            () -> Files.isDirectory(mountPoint), task -> DaemonThreads.start(task, "fuse-probe"));
    try {
      if (!answer.get(FIRST_ANSWER.toSeconds(), TimeUnit.SECONDS)) {
        throw new IOException("the filesystem mounted on " + mountPoint + " has no root directory");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while mounting on " + mountPoint, e);
    } catch (TimeoutException | ExecutionException e) {
      throw new IOException("the filesystem mounted on " + mountPoint + " does not answer", e);
    }
  }

  private static void open(Path directory) {
    int fd = LibC.INSTANCE.open(directory.toString(), LibC.O_RDONLY | LibC.O_CLOEXEC, 0);
    if (fd >= 0) { // a thread has still answered; later requests are refused
      LibC.INSTANCE.close(fd);
    }
  }

  /** The directory, absolute and without symbolic links. */
  public Path mountPoint() {
    return mountPoint;
  }

  /** Completes when the mount is gone, whoever unmounted it. */
  CompletableFuture<Void> ended() {
    return requestLoop.ended();
  }

  /** Waits until the mount is gone, whoever unmounted it. */
  public void awaitEnd() throws InterruptedException {
    try {
      requestLoop.ended().get();
    } catch (ExecutionException e) {
      throw new IllegalStateException("the end of a mount cannot fail", e);
    }
  }

  /** How its requests get from the kernel to the node. */
  public TransportChoice transport() {
    return transport;
  }

  /** Files that the kernel now reads, writes and maps itself. */
  public int passedFiles() {
    return service.passThrough().files();
  }

  /** How often files were opened that the kernel reads, writes and maps itself. */
  public long passedOpens() {
    return service.passThrough().opens();
  }

  /** How the kernel's page cache was used since the start. */
  public PageCache.Counts pageCache() {
    return service.caches().pageCache().counts();
  }

  /** What programs have done in it since the start. */
  public MountActivity activity() {
    return service.activity();
  }

  /** The programs that wait for words now. A wait appears within 30 ms. */
  public List<WordWaiter> wordWaiters() {
    return service.dispatcher().wordWaiters();
  }

  public ChangeFence changes() {
    return service.dispatcher().changes();
  }

  public ControlAttributes control() {
    return service.dispatcher().control();
  }

  /** Threads that serve it now. */
  public int threads() {
    return requestLoop.threads();
  }

  /**
   * Unmounts, even while files are open, and joins all threads. Requests in progress get two
   * seconds to end. Then they are interrupted. May be called twice, and from a shutdown hook.
   */
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    Optional.ofNullable(beneath).ifPresent(BareDirectory::close);
    try {
      unmount();
    } catch (IOException e) {
      LOG.error("Left a mount behind on {}: {}", mountPoint, e.getMessage());
      requestLoop.leave();
    }
    clock.shutdownNow();
    service.interrupts().interruptAll();
    if (requestLoop.join(JOIN)) {
      disconnect.run();
      LOG.info("Unmounted {}", mountPoint);
    } else {
      // The descriptor stays open. If it were closed, another file could get its number while a
      // thread still uses it.
      LOG.warn("{} operations on {} do not end", requestLoop.busy(), mountPoint);
    }
    handover.close();
    healBeneath();
  }

  /** Removes a dead mount that this mount has replaced. Before Linux 6.5 it is still there. */
  private void healBeneath() {
    try {
      StaleMounts.heal(mountPoint);
    } catch (IOException e) {
      LOG.warn("{}", e.getMessage());
    }
  }

  private void unmount() throws IOException {
    if (requestLoop.ended().isDone()) {
      return;
    }
    if (!deviceAt(mountPoint).equals(device)) {
      throw new IOException("somebody detached it while it is in use");
    }
    drain();
    int root = LibC.INSTANCE.open(mountPoint.toString(), O_PATH | LibC.O_CLOEXEC, 0);
    if (root < 0) {
      throw new IOException("it cannot be opened (errno " + LibC.errno() + ")");
    }
    try {
      MountDetacher.detach(mountPoint);
      wakeThreads(root);
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  /** Waits until the requests that are being served have ended. Open files do not matter. */
  private void drain() {
    long deadline = System.nanoTime() + DRAIN.toNanos();
    while (requestLoop.busy() > 0 && System.nanoTime() < deadline) {
      try {
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  /**
   * Makes all threads end after the mount was detached. A thread that waits in read(2) on /dev/fuse
   * wakes up only in two cases:
   *
   * <ul>
   *   <li>There is a request.
   *   <li>The kernel gives up the mount. It does not do so while a process or another mount
   *       namespace still uses the mount.
   * </ul>
   *
   * <p>So this method makes requests until all threads have ended, because each thread ends after
   * its next one. It opens the root directory, since the kernel has no cache for that. The last
   * request may find no thread to answer it. It ends when /dev/fuse is closed.
   */
  private void wakeThreads(int root) {
    boolean allLeave = requestLoop.leave();
    service.interrupts().interruptAll();
    Path self = Path.of("/proc/self/fd/" + root);
    CompletableFuture<Void> ended = requestLoop.ended();
    if (!allLeave) {
      DaemonThreads.start(
          () -> {
            while (!ended.isDone()) {
              open(self);
            }
          },
          "fuse-waker");
    }
    try {
      ended.get(JOIN.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (TimeoutException | ExecutionException e) {
      LOG.debug("Threads of {} are still at work", mountPoint, e);
    }
  }
}
