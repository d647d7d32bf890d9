package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.ThisProcess;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.RequestRecords;
import io.regionfs.base.restart.TwinFile;
import io.regionfs.base.restart.Watchdog;
import io.regionfs.base.restart.WatchdogNote;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.daemon.state.StateLock;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.fuse.FuseMount;
import io.regionfs.fs.fuse.MountHandover;
import io.regionfs.fs.fuse.UnansweredRequests;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.delegation.JournalReplay;
import io.regionfs.proto.Resumption;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The steps by which a starting node takes over the mount of an earlier process, in the order of
 * the methods. A planned restart and a crash differ only in the first step. The connection is this
 * process's stdin. The process may be killed at any step: the next one then begins again.
 */
final class Succession {
  private static final Logger LOG = LoggerFactory.getLogger(Succession.class);
  private static final long POLL_MILLIS = 2;

  /** How long the earlier process may take to end by itself, and how long at all. */
  private static final long STUCK_NANOS = Duration.ofMillis(100).toNanos();

  private static final long END_NANOS = Duration.ofSeconds(10).toNanos();

  /** A process that ends sooner after it has taken over counts as one that keeps crashing. */
  private static final Duration SETTLED = Duration.ofSeconds(1);

  /** By then the threads have received all requests that the kernel has sent again. */
  private static final Duration RESENT = Duration.ofSeconds(10);

  private final NodeOptions options;
  private final boolean planned;
  private final Path directory;
  private final Path note;
  private final int connection;
  private @Nullable MountRecords records;

  /** The earlier process has served no request since then, by {@link System#nanoTime}. */
  private long silentSince;

  private Set<LockRecords.Owner> lostLocks = Set.of();

  Succession(NodeOptions options, boolean planned, RunningMounts running) throws IOException {
    this.options = options;
    this.planned = planned;
    this.directory = LentDirectory.base(options);
    this.note = running.watchdogNote(options.mountPoint());
    this.connection = Descriptors.takeStdin();
    this.silentSince = System.nanoTime() - ThisProcess.age().toNanos();
  }

  /**
   * Gets ready while the earlier process still serves the mount, and returns when that hands it
   * over.
   */
  void awaitHandover() throws IOException, InterruptedException {
    long parent = ProcessHandle.current().parent().map(ProcessHandle::pid).orElse(0L);
    long start = Processes.startOf(parent);
    var _ = options.fuseOptions(); // refuses what this user may not ask for
    if (!options.ownsCluster()) {
      new ServiceRoute(options).probe(); // the secret's file may have changed
    }
    Rehearsal.run(options);
    System.out.println(LaunchSpec.WARM);
    System.out.flush();
    while (true) {
      boolean running = Processes.isRunning(parent, start);
      if (WatchdogNote.read(note).node() == ProcessHandle.current().pid()) {
        break;
      }
      if (!running) {
        throw new IOException("the running daemon has ended before it handed over");
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    silentSince = System.nanoTime();
  }

  /**
   * Takes the state directory, when the earlier process has let go of it and of its ports. The
   * caller closes the lock.
   */
  @SuppressWarnings("MustBeClosedChecker")
  StateLock awaitEnd() throws IOException, InterruptedException {
    long start = System.nanoTime();
    StateLock lock = null;
    while (lock == null) {
      try {
        lock = StateLock.take(options.stateDirectory());
      } catch (CommandException e) {
        helpToEnd(start, String.valueOf(e.getMessage()));
      }
    }
    InetSocketAddress listen = Objects.requireNonNull(options.listen());
    while (!Addresses.pairIsFree(listen.getAddress(), listen.getPort())) {
      helpToEnd(start, "cannot listen at " + Addresses.text(listen) + ", or at the next port");
    }
    refuseOwnRequests(); // they mean nothing to this process, and would be taken for a program's
    return lock;
  }

  private void helpToEnd(long start, String obstacle) throws IOException, InterruptedException {
    long waited = System.nanoTime() - start;
    if (waited > END_NANOS) {
      throw new IOException(obstacle);
    }
    boolean stuck = waited > STUCK_NANOS;
    if (stuck) {
      refuseOwnRequests();
    }
    TimeUnit.MILLISECONDS.sleep(stuck ? 10 * POLL_MILLIS : POLL_MILLIS);
  }

  /** Refuses the requests that threads of the earlier process still wait for. */
  private void refuseOwnRequests() throws IOException {
    MountRecords.Writer earlier = MountRecords.writerIn(directory);
    if (earlier != null
        && (earlier.handedOver() || Processes.startOf(earlier.pid()) == 0)
        && Files.exists(Path.of("/proc/" + earlier.pid()))) {
      UnansweredRequests.refuseThoseOf(earlier.pid(), connection);
    }
  }

  /** The caller closes the records. */
  MountRecords inherit() throws IOException {
    MountRecords inherited = MountRecords.inherit(SystemEnvironment.ofProcess(), directory);
    records = inherited;
    inherited.handedOver(false);
    if (inherited.earlyEnds() >= Watchdog.MOST_ATTEMPTS) {
      MountRecords.discard(directory);
      throw new IOException(
          "it keeps crashing: "
              + inherited.earlyEnds()
              + " processes in a row have ended within "
              + SETTLED.toSeconds()
              + " s, or before they had answered the requests in progress");
    }
    if (!planned) {
      LOG.warn("The last process has ended unexpectedly: this one takes over its mount");
    }
    return inherited;
  }

  private MountRecords records() {
    return Objects.requireNonNull(records);
  }

  /**
   * Waits until the names and attributes have expired that the earlier process gave the kernel.
   * Other hosts may change them as soon as this process answers a recall or joins.
   *
   * @return what the join keeps
   */
  Resumption beforeJoining(MetadataClient metadata) throws InterruptedException {
    InheritedOpens opens = new InheritedOpens(records());
    metadata.inheritOpens(opens.files());
    TimeUnit.NANOSECONDS.sleep(silentSince + records().cacheTime().toNanos() - System.nanoTime());
    return opens.keepingAll();
  }

  void beforeReplay(List<Path> journal) throws IOException {
    records()
        .requests()
        .resolveJournaled((id, number) ->
            JournalReplay.has(journal, id, number)
                ? RequestRecords.Outcome.done(0)
                : RequestRecords.Outcome.NOT_DONE);
  }

  JournalReplay.Listener duringReplay(Membership membership) {
    return new JournalReplay.Listener() {
      @Override
      public void onLeaseEnded() {
        resume();
      }

      /*
       * The journal may have made files that are open, or closed some that are open again under the
       * delegation.
       */
      @Override
      public void beforeReturn() {
        resume();
      }

      @Override
      public void onRefused(long journal, long last) {
        records().requests().failJournaledAfter(journal, last);
      }

      private void resume() {
        var _ = membership.resume(new InheritedOpens(records()).keepingAll());
      }
    };
  }

  void afterReplay(MetadataClient metadata, Membership membership) throws IOException {
    InheritedOpens opens = new InheritedOpens(records());
    opens.resolveCommands(metadata);
    metadata.inheritOpens(opens.files());
    lostLocks = opens.reconcile(membership);
    if (!lostLocks.isEmpty()) {
      LOG.warn(
          "The lease had run out: {} owners have lost their locks, and get EIO", lostLocks.size());
    }
  }

  /** The caller closes the mount. */
  @SuppressWarnings("MustBeClosedChecker")
  FuseMount takeOver(RegionFileSystem fileSystem, MetadataClient metadata, NodeRestarts restarts)
      throws IOException, InterruptedException {
    MountRecords inherited = records();
    List<LockRecords.Lock> locks = inherited.locks().inherited();
    FuseMount mount =
        FuseMount.takeOver(
            options.mountPoint(),
            fileSystem,
            options.fuseOptions(),
            inherited,
            new FuseMount.Takeover() {
              @Override
              public int descriptor() {
                return connection;
              }

              @Override
              public Set<LockRecords.Owner> lostLocks() {
                return lostLocks;
              }

              @Override
              public boolean expectsCrashes() {
                return options.flags().restart();
              }

              @Override
              public void reopened(MountHandover handover) throws IOException {
                locks.forEach(lock -> endUnlessResumed(lock.owner(), metadata));
                TwinFile.readInherited(directory, fileSystem::resumeTwin);
                TwinFile.dropInherited(directory);
                restarts.inherited(handover);
                inherited.tookOver(planned);
              }
            });
    LOG.info(
        "Programs have waited for about {} ms",
        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - silentSince));
    keepNewFilesOpen(metadata);
    after(planned ? Duration.ZERO : SETTLED, inherited::settled);
    after(
        RESENT,
        () -> {
          inherited.requests().dropInherited();

          // The kernel does not send the request of a program that was killed meanwhile.
          metadata.giveUpKeptPlaces();
          inherited.locks().dropInheritedWaits();
        });
    return mount;
  }

  /** No close would end the locks of a file that could not be opened again. */
  private void endUnlessResumed(LockRecords.Owner owner, MetadataClient metadata) {
    if (!records().locks().holdsAny(owner)) {
      metadata.unlock(
          owner.inode(), new Lock(owner.number(), owner.flock(), false, 0, Long.MAX_VALUE, 0));
    }
  }

  /** A new file without a name would end before its request has opened it again. */
  private void keepNewFilesOpen(MetadataClient metadata) {
    Set<InodeId> files = Set.copyOf(records().requests().newInodes());
    metadata.inheritOpens(files);
    if (!files.isEmpty()) {
      after(SETTLED, () -> keepNewFilesOpen(metadata));
    }
  }

  private static void after(Duration time, Runnable task) {
    var _ =
        SystemEnvironment.ofProcess()
            .schedule(time, () -> DaemonThreads.execute(task, "succession"));
  }

  /** Leaves the reason for the watchdog, which reports it if it gives up. */
  void failed(Exception failure) {
    try {
      if (WatchdogNote.read(note).node() == ProcessHandle.current().pid()) {
        WatchdogNote.explain(note, String.valueOf(failure.getMessage()));
      }
    } catch (IOException e) {
      failure.addSuppressed(e);
    }
  }
}
