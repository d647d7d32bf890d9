package io.regionfs.daemon;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.restart.KeptConnection;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.Watchdog;
import io.regionfs.base.restart.WatchdogNote;
import io.regionfs.daemon.SupervisorLocks.Flag;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.RestartMessages;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.Discarding;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.fs.fuse.StaleMounts;
import io.regionfs.metadata.ClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a mount alive while containers come and go (decision 57). Two containers of a host have a
 * supervisor each. Both keep the connection open, and one of them runs the node.
 *
 * <pre>
 * the node runs      and                                  this supervisor
 * here               this one stands in, or is leaving    offers the mount, and stays
 * in the other       this one is leaving                  ends
 * in the other       the mount is offered                 starts a node, as a planned restart
 * nowhere            this one is leaving, and has tried   ends, if the other has the connection
 * nowhere            this one has the connection          starts a node, as after a crash
 * nowhere            nobody has the connection            mounts anew, unless it stands in
 * </pre>
 *
 * <p>When a node ends alone, its watchdog has the first successor. The watchdog would end the mount
 * if that takes long, and pods cannot mount again. So a supervisor dismisses it, and starts nodes
 * until one serves. Only {@link #leave} may be called by another thread.
 */
public final class Supervisor {
  private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);
  private static final long POLL_MILLIS = 100;
  private static final Duration RETRY = Duration.ofSeconds(2);

  /** The pause grows with each failure, up to so many times the first. */
  private static final int LONGEST_RETRY = 5;

  private static final int STDIN = 0;
  private static final String RESTARTING = "the daemon is being restarted";

  /** What becomes of the mount when this container ends. */
  public enum Departure {
    /** Another container takes it over. */
    HAND_OVER,
    /** No other container comes. The files stay in the host's memory. */
    UNMOUNT,
    /** The cluster is being removed with all its files. */
    DISCARD
  }

  /** What starts and ends the containers. No method may wait. */
  public interface Orchestrator {
    /** Why no node of this release should start yet, except after a crash; empty: one may. */
    default String obstacle() {
      return "";
    }

    default Departure departure() {
      return Departure.HAND_OVER;
    }

    /**
     * @param trouble empty: this container does its part
     */
    default void report(String trouble) {}
  }

  private final NodeOptions options;
  private final LaunchSpec launch;
  private final boolean standsIn;
  private final Orchestrator orchestrator;
  private final Path runtime =
      DefaultDirectories.makePrivate(DefaultDirectories.ofThisProcess().runtime());
  private final RunningMounts running = new RunningMounts(runtime);
  private volatile boolean leaving;
  private final KeptConnection connection;
  private final RestartNoticeSender lease;
  private @Nullable ProcessHandle child;
  private long nextAttempt = System.nanoTime();
  private String failure = "";
  private long failures;

  /**
   * Whether it has started a node since the last one served. Its options may be the only good ones.
   */
  private boolean hasTried;

  /**
   * @param program the words that start RegionFS
   * @param standsIn whether this one runs the node only while the other cannot
   */
  public Supervisor(
      NodeOptions options, List<String> program, boolean standsIn, Orchestrator orchestrator) {
    this.options = options;
    this.launch = new LaunchSpec(program, false, ProcessHandle.current().pid());
    this.standsIn = standsIn;
    this.orchestrator = orchestrator;
    Path note = running.watchdogNote(options.mountPoint());
    this.connection = new KeptConnection(note, standsIn);
    this.lease =
        new RestartNoticeSender(options, () -> node().isEmpty() && KeptConnection.exists(note));
  }

  /** Has {@link #run} return as soon as the mount can do without this container. */
  public void leave() {
    leaving = true;
  }

  public void run() throws IOException, InterruptedException {
    lease.start();
    try (SupervisorLocks locks = new SupervisorLocks(runtime.resolve("supervisors"))) {
      while (step(locks)) {
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      }
    } finally {
      connection.close();
    }
  }

  /** Returns false if this supervisor may end. */
  private boolean step(SupervisorLocks locks) throws IOException, InterruptedException {
    follow();
    locks.set(Flag.CONNECTION, connection.isOpen());
    if (!locks.tryTurn()) {
      return true;
    }
    try {
      if (isLast()) {
        unmount();
      } else if (act(note(), locks)) {
        return true;
      }
      locks.set(Flag.CONNECTION, false); // within the turn, or both could rely on each other
      return false;
    } catch (IOException | CommandException e) {
      failure = String.valueOf(e.getMessage());
      LOG.warn("{}", failure);
      report(failure);
      nextAttempt = System.nanoTime() + RETRY.toNanos() * Math.min(++failures, LONGEST_RETRY);
      return true;
    } finally {
      locks.set(Flag.TURN, false);
    }
  }

  /**
   * Keeps the connection for as long as another node could take it over. Programs would hang in it
   * afterwards.
   */
  private void follow() {
    try {
      if (!Files.exists(MountRecords.file(LentDirectory.base(options)))) {
        connection.close();
      } else if (connection.follow()) {
        failure = "";
        failures = 0;
        hasTried = false;
      }
    } catch (IOException e) {
      failure = "the connection to the kernel cannot be copied: " + e.getMessage();
    }
  }

  private void report(String trouble) {
    orchestrator.report(trouble.isEmpty() ? lease.trouble() : trouble);
  }

  private boolean isLast() {
    return leaving && orchestrator.departure() != Departure.HAND_OVER;
  }

  private boolean act(WatchdogNote note, SupervisorLocks locks)
      throws IOException, InterruptedException {
    Optional<ProcessHandle> successor = relieveWatchdog();
    if (successor.isPresent()) {
      report(RESTARTING);
      awaitServing(successor.get());
      return true;
    }
    boolean held = note.isHeld();
    boolean here = held && note.waiter() == launch.waiter();
    locks.set(Flag.OFFER, here && (leaving || standsIn));
    if (here) {
      report(
          leaving
              ? "waits for the other pod of this host to take the mount over"
              : node().isPresent() ? "" : RESTARTING);
      return true;
    }
    if (!held && connection.isOpen()) {
      if (leaving && hasTried && locks.isSetByAnother(Flag.CONNECTION)) {
        return false; // the next container may have what a node needs to start
      }
      if (isDue()) {
        startAfterCrash();
      }
      return true;
    }
    if (leaving) {
      if (!held && child != null) {
        stop(child); // a mount that cannot be restarted
      }
      return false;
    }
    startIfNeeded(held, locks);
    return true;
  }

  private void startIfNeeded(boolean held, SupervisorLocks locks)
      throws IOException, InterruptedException {
    boolean served = held || node().isPresent();
    boolean needed =
        served
            ? connection.isOpen() && locks.isSetByAnother(Flag.OFFER)
            : !standsIn && !locks.isSetByAnother(Flag.CONNECTION);
    if (!needed) {
      boolean ready = held ? standsIn && connection.isOpen() : served;
      report(ready ? "" : failure.isEmpty() ? "waits for the mount" : failure);
    } else if (!orchestrator.obstacle().isEmpty()) {
      report(orchestrator.obstacle());
    } else if (isDue()) {
      report(failure.isEmpty() ? "starts the daemon" : failure);
      if (served) {
        takeOver();
      } else {
        awaitServing(command().start().toHandle());
      }
    }
  }

  private boolean isDue() {
    return System.nanoTime() - nextAttempt >= 0;
  }

  private void startAfterCrash() throws IOException, InterruptedException {
    hasTried = true;
    LOG.warn("No daemon serves the mount: this container starts one");
    report(failure.isEmpty() ? RESTARTING : failure);
    awaitServing(
        Descriptors.startWith(command(LaunchSpec.AFTER_CRASH), connection.descriptor(), STDIN)
            .toHandle());
  }

  private void takeOver() throws IOException, InterruptedException {
    ControlClient before = control();
    MountRecords.Writer writer =
        MountRecords.writerIn(LentDirectory.base(options)); // fails for records of a later release
    LOG.info("Takes the mount over from process {}", writer.pid());
    ProcessBuilder command =
        command(LaunchSpec.AFTER_HANDOVER, Long.toString(MountRecords.VERSION));
    Process successor =
        NodeRestarts.startWarm(
            command.redirectOutput(ProcessBuilder.Redirect.PIPE),
            connection.descriptor(),
            "see this container's log");
    try {
      var _ =
          before.ask(
              ControlCommand.HAND_OVER,
              new RestartMessages.HandOver(successor.pid(), ClusterVersion.LATEST));
    } catch (CommandException e) { // a node that hands over ends without a reply
      if (note().node() != successor.pid()) {
        successor.destroyForcibly();
        if (!note().isHeld()) {
          return; // the other container was killed meanwhile
        }
        throw e;
      }
    }
    awaitServing(successor.toHandle());
  }

  /**
   * A stand-in lends what the last node did, because the scheduler may not have granted a new
   * amount.
   */
  private ProcessBuilder command(String... hiddenOptions) {
    NodeOptions next =
        running
            .at(options.mountPoint())
            .filter(last -> standsIn)
            .map(last -> options.lending(last.lentBytes()))
            .orElse(options);
    return new ProcessBuilder(launch.command(next.commandLine(), hiddenOptions)).inheritIO();
  }

  /** Dismisses a watchdog whose node has ended, and returns the successor that it waited for. */
  private Optional<ProcessHandle> relieveWatchdog() {
    if (!connection.isOpen() || node().isPresent()) {
      return Optional.empty();
    }
    WatchdogNote note = note();
    Optional<ProcessHandle> successor = note.successor();
    if (successor.isPresent()) {
      note.dismiss();
    }
    return successor;
  }

  private void awaitServing(ProcessHandle started) throws IOException, InterruptedException {
    child = started;
    while (node().filter(node -> node.pid() == started.pid()).isEmpty()) {
      if (isLast() || (leaving && !connection.isOpen())) {
        stop(started);
      }
      if (!Processes.isRunning(started)) {
        throw new IOException("the daemon cannot start: see the logs of this host's two pods");
      }
      if (note().node() == started.pid()) {
        var _ = relieveWatchdog();
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
  }

  private void unmount() throws IOException, InterruptedException {
    Path memory = LentDirectory.base(options);
    MountRecords.discard(memory); // then nobody starts another node
    connection.close();
    Optional<ProcessHandle> node = node().flatMap(one -> ProcessHandle.of(one.pid()));
    if (node.isPresent()) {
      stop(node.get());
    }
    StaleMounts.heal(options.mountPoint());
    if (orchestrator.departure() == Departure.DISCARD
        && (Files.isDirectory(memory) || Discarding.isOfNode(options.stateDirectory()))) {
      LOG.info("Uninstalled: {}", Discarding.of(options.stateDirectory(), memory).text());
    }
  }

  private static void stop(ProcessHandle node) throws InterruptedException {
    long end = System.nanoTime() + Watchdog.PATIENCE.toNanos();
    node.destroy();
    while (node.isAlive() && System.nanoTime() - end < 0) {
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    node.destroyForcibly();
  }

  private WatchdogNote note() {
    return WatchdogNote.read(running.watchdogNote(options.mountPoint()));
  }

  private Optional<RunningMounts.Entry> node() {
    return running.at(options.mountPoint()).filter(RunningMounts.Entry::isRunning);
  }

  private ControlClient control() {
    return node().orElseThrow(() -> new CommandException(RESTARTING)).control();
  }
}
