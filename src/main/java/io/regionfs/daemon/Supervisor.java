package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlClient;
import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.RestartMessages;
import io.regionfs.daemon.SupervisorLocks.Flag;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.Directories;
import io.regionfs.daemon.state.Discarding;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.fuse.StaleMounts;
import io.regionfs.posix.Descriptors;
import io.regionfs.posix.LibC;
import io.regionfs.restart.MountRecords;
import io.regionfs.restart.Watchdog;
import io.regionfs.restart.WatchdogNote;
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
 * nowhere            this one has the connection          starts a node, as after a crash
 * nowhere            nobody has the connection            mounts anew, unless it stands in
 * </pre>
 *
 * <p>A node that crashes alone is restarted by its watchdog. Only {@link #leave} may be called by
 * another thread.
 */
public final class Supervisor {
  private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);
  private static final long POLL_MILLIS = 100;
  private static final Duration RETRY = Duration.ofSeconds(2);
  private static final int STDIN = 0;
  private static final int NONE = -1;

  /** What starts and ends the containers. No method may wait. */
  public interface Orchestrator {
    /** Why no node of this release should start yet, except after a crash; empty: one may. */
    default String obstacle() {
      return "";
    }

    /** Whether the cluster is being removed with all its files. */
    default boolean isUninstalling() {
      return false;
    }

    /**
     * @param trouble empty: this container does its part
     */
    default void report(String trouble) {}
  }

  private final NodeOptions options;
  private final Launch launch;
  private final boolean standsIn;
  private final Orchestrator orchestrator;
  private final Path runtime = Directories.makePrivate(Directories.ofThisProcess().runtime());
  private final RunningMounts running = new RunningMounts(runtime);
  private volatile boolean leaving;
  private int connection = NONE;

  /** The watchdog from which the connection was copied. */
  private long copiedFrom;

  private @Nullable Process child;
  private long nextAttempt = System.nanoTime();
  private String failure = "";

  /**
   * @param program the words that start RegionFS
   * @param standsIn whether this one runs the node only while the other cannot
   */
  public Supervisor(
      NodeOptions options, List<String> program, boolean standsIn, Orchestrator orchestrator) {
    this.options = options;
    this.launch = new Launch(program, false, ProcessHandle.current().pid());
    this.standsIn = standsIn;
    this.orchestrator = orchestrator;
  }

  /** Has {@link #run} return as soon as the mount can do without this container. */
  public void leave() {
    leaving = true;
  }

  public void run() throws IOException, InterruptedException {
    try (SupervisorLocks locks = new SupervisorLocks(runtime.resolve("supervisors"))) {
      while (step(locks)) {
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      }
    } finally {
      disconnect();
    }
  }

  /** Returns false if this supervisor may end. */
  private boolean step(SupervisorLocks locks) throws IOException, InterruptedException {
    follow(note());
    locks.set(Flag.CONNECTION, connection != NONE);
    if (!locks.tryTurn()) {
      return true;
    }
    try {
      if (leaving && orchestrator.isUninstalling()) {
        discard();
        return false;
      }
      return act(note(), locks);
    } catch (IOException | CommandException e) {
      failure = String.valueOf(e.getMessage());
      LOG.warn("{}", failure);
      orchestrator.report(failure);
      nextAttempt = System.nanoTime() + RETRY.toNanos();
      return true;
    } finally {
      locks.set(Flag.TURN, false);
    }
  }

  /**
   * Keeps the connection for as long as another node could take it over. Programs would hang in it
   * afterwards.
   */
  private void follow(WatchdogNote note) {
    if (!Files.exists(MountRecords.file(LentDirectory.base(options)))) {
      disconnect();
    } else if (note.watchdog() != copiedFrom && note.isHeld()) {
      try {
        int copy = note.copyConnection();
        disconnect();
        connection = copy;
        copiedFrom = note.watchdog();
        failure = "";
      } catch (IOException e) {
        failure = "the connection to the kernel cannot be copied: " + e.getMessage();
      }
    }
  }

  private boolean act(WatchdogNote note, SupervisorLocks locks)
      throws IOException, InterruptedException {
    boolean held = note.isHeld();
    boolean here = held && note.waiter() == launch.waiter();
    locks.set(Flag.OFFER, here && (leaving || standsIn));
    if (here) {
      orchestrator.report(
          leaving
              ? "waits for the other pod of this host to take the mount over"
              : node().isPresent() ? "" : "the node is being restarted");
      return true;
    }
    if (!held && connection != NONE) {
      if (isDue()) {
        startAfterCrash();
      }
      return true;
    }
    if (leaving) {
      if (!held && child != null) {
        stop(child.toHandle()); // a mount that cannot be restarted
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
            ? connection != NONE && locks.isSetByAnother(Flag.OFFER)
            : !standsIn && !locks.isSetByAnother(Flag.CONNECTION);
    if (!needed) {
      boolean ready = held ? standsIn && connection != NONE : served;
      orchestrator.report(ready ? "" : failure.isEmpty() ? "waits for the mount" : failure);
    } else if (!orchestrator.obstacle().isEmpty()) {
      orchestrator.report(orchestrator.obstacle());
    } else if (isDue()) {
      orchestrator.report(failure.isEmpty() ? "starts the node" : failure);
      if (served) {
        takeOver();
      } else {
        awaitServing(command().start());
      }
    }
  }

  private boolean isDue() {
    return System.nanoTime() - nextAttempt >= 0;
  }

  private void startAfterCrash() throws IOException, InterruptedException {
    LOG.warn("The container that ran the node has ended: this one takes over");
    awaitServing(Descriptors.startWith(command(Launch.AFTER_CRASH), connection, STDIN));
  }

  private void takeOver() throws IOException, InterruptedException {
    ControlClient before = control();
    MountRecords.Writer writer =
        MountRecords.writerIn(LentDirectory.base(options)); // fails for records of a later release
    LOG.info("Takes the mount over from process {}", writer.pid());
    ProcessBuilder command = command(Launch.AFTER_HANDOVER, Long.toString(MountRecords.VERSION));
    Process successor =
        NodeRestarts.startWarm(
            command.redirectOutput(ProcessBuilder.Redirect.PIPE),
            connection,
            "see this container's log");
    try {
      var unused =
          before.ask(ControlCommand.HAND_OVER, new RestartMessages.HandOver(successor.pid()));
    } catch (CommandException e) { // a node that hands over ends without a reply
      if (note().node() != successor.pid()) {
        successor.destroyForcibly();
        if (!note().isHeld()) {
          return; // the other container was killed meanwhile
        }
        throw e;
      }
    }
    awaitServing(successor);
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

  private void awaitServing(Process started) throws IOException, InterruptedException {
    child = started;
    while (node().filter(node -> node.pid() == started.pid()).isEmpty()) {
      if (leaving && (connection == NONE || orchestrator.isUninstalling())) {
        stop(started.toHandle());
      }
      if (started.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
        throw new IOException("the node cannot start: see this container's log");
      }
    }
  }

  private void discard() throws IOException, InterruptedException {
    Path memory = LentDirectory.base(options);
    MountRecords.discard(memory); // then nobody starts another node
    disconnect();
    Optional<ProcessHandle> node = node().flatMap(one -> ProcessHandle.of(one.pid()));
    if (node.isPresent()) {
      stop(node.get());
    }
    StaleMounts.heal(options.mountPoint());
    if (Files.isDirectory(memory) || Discarding.isOfNode(options.stateDirectory())) {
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

  private void disconnect() {
    if (connection != NONE) {
      LibC.INSTANCE.close(connection);
    }
    connection = NONE;
    copiedFrom = 0;
  }

  private WatchdogNote note() {
    return WatchdogNote.read(running.watchdogNote(options.mountPoint()));
  }

  private Optional<RunningMounts.Entry> node() {
    return running.at(options.mountPoint()).filter(RunningMounts.Entry::isRunning);
  }

  private ControlClient control() {
    return node().orElseThrow(() -> new CommandException("the node is being restarted")).control();
  }
}
