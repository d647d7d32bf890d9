package io.regionfs.jobs.agent;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.staging.JobChanges;
import io.regionfs.copy.staging.RemovedFiles;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.end.ShareEnd;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/**
 * Answers the calls on its stdin until that ends. Each call has a thread, so the end is noticed
 * even while a call hangs in a mount. {@link ShareEnd} decides what happens then.
 */
public final class Agent {
  /**
   * With this variable, a drain leaves the metadata replicas to the command that has started it.
   */
  public static final String FILES_ONLY = "REGIONFS_DRAIN_FILES_ONLY";

  /** The processes of the command of 'run' have their cluster's id in this variable. */
  public static final String RUN_ID = "REGIONFS_RUN_ID";

  /** Its value for a host that leaves in any case. */
  public static final String LEAVING = "leaving";

  /** Names the variables that the agent has got for its copiers. Nodes do not get them. */
  public static final String FORWARDED = "REGIONFS_FORWARDED";

  private static final AgentCall.Empty DONE = new AgentCall.Empty();
  private static final long TICK_MILLIS = 500;
  private static final long JOB_END_MILLIS = 50;

  /** In this time an sshd that has closed stdin closes stdout too. */
  private static final long CLOSING_MILLIS = 100;

  private static final long HEARTBEAT_TICKS = AgentCall.HEARTBEAT.toMillis() / TICK_MILLIS;

  /** The watchdog of 'run' starts Java, and waits 10 s after each of two signals. */
  private static final Duration LONGEST_WATCHDOG = Duration.ofSeconds(30);

  /** What {@code mount}, {@code meta}, {@code umount} and {@code persist} do, for the agent. */
  public interface Commands extends CopierThreads.Work {
    /**
     * Starts a node or a replica in the background, and waits until it is ready.
     *
     * @param inJob whether it has to survive a SIGTERM, which may be only a warning of Slurm
     * @return its remark for the user, or an empty text
     */
    String start(List<String> arguments, Path stateDirectory, boolean inJob);

    /** Unmounts, even if the mount is in use. */
    void detach(Path mountPoint);
  }

  private interface Handler<Q, R> {
    R answer(Q request) throws IOException, InterruptedException;
  }

  private interface Action<Q> {
    void run(Q request) throws IOException, InterruptedException;
  }

  private final WorkDirectory work;
  private final CopierThreads copiers;
  private final Map<String, Handler<Object, Object>> handlers = new HashMap<>();
  private final AtomicLong progress = new AtomicLong();
  private final PortProbe ports = new PortProbe();
  private final TreeCopy copier = new TreeCopy(progress::addAndGet);
  private volatile @Nullable HostShare share;
  private final ShareEnd shareEnd = new ShareEnd();
  private volatile AgentCall.@Nullable Watchdog watchdog;

  /** Outlives the work directory, which is gone when {@link AgentCall#STRAYS} is asked. */
  private volatile @Nullable FileTime hidFilesSince;

  public Agent(Path workDirectory, Commands commands) {
    work = new WorkDirectory(workDirectory);
    copiers = new CopierThreads(commands);

    answer(
        AgentCall.OPEN,
        self -> {
          if (!self.job().isEmpty()) {
            Signals.register("TERM", () -> endWithJob(self.job()));
          }
          share = new HostShare(work, self, commands, shareEnd);
          if (!self.job().isEmpty()) {
            share().removeEndedJobs(commands);
          }
          return share().find();
        });
    perform(AgentCall.UNLOCK, none -> share().unlock());
    answer(AgentCall.LOCK, none -> share().find());
    answer(AgentCall.EXAMINE, none -> share().examine());
    answer(AgentCall.LISTEN, ports::listen);
    answer(AgentCall.REACH, ports::reach);
    answer(AgentCall.SECRET, none -> new AgentCall.Text(share().secret()));
    perform(
        AgentCall.JOIN,
        request -> {
          ports.release();
          share().join(request);
        });
    answer(AgentCall.MOUNT, plan -> share().mount(plan));
    perform(AgentCall.WRITE_PROBES, files -> mount().write(files.names()));
    perform(AgentCall.READ_PROBES, files -> mount().read(files.names()));
    perform(AgentCall.REMOVE_PROBES, files -> mount().remove(files.names()));
    perform(AgentCall.FORGET, hosts -> share().forget(hosts.names()));
    answer(AgentCall.ALIVE, hosts -> new AgentCall.Names(share().processes().alive(hosts.names())));
    perform(AgentCall.TAKE_NO_FILES, none -> share().processes().takeNoFiles());
    StepWarnings steps = new StepWarnings(shareEnd::onWarning);
    perform(
        AgentCall.KEEP,
        plan -> {
          steps.ignore();
          share().keep(plan);
        });
    perform(
        AgentCall.OUTLAST,
        process -> {
          watchdog = process;
          shareEnd.onCommandStarts(Duration.ofMillis(process.mountMillis()));
          if (!Slurm.ownJob().isEmpty()) {
            steps.listen();
          }
        });
    answer(AgentCall.WARNED, none -> new AgentCall.Warned(shareEnd.wasWarned()));
    answer(AgentCall.TROUBLES, none -> new AgentCall.Troubles(share().processes().troubles()));
    answer(AgentCall.COUNT, none -> mount().count());
    perform(
        AgentCall.REMOVE,
        none -> {
          hidFilesSince = work.hidesFilesSince();
          share().removeAndAwaitGuards();
        });
    answerReplicaCalls();
    answerStagingCalls();
  }

  private void answerReplicaCalls() {
    answer(AgentCall.ADOPT, plan -> share().adopt(plan));
    answer(
        AgentCall.FREE_ADDRESS,
        plan -> new AgentCall.Text(ports.freeAddress(plan.member(share().host()).orElseThrow())));
    perform(AgentCall.START_REPLICA, plan -> share().startJoiningReplica(plan));
    answer(AgentCall.SERVICE, plan -> new ServiceCalls(plan, work.secret()).state());
    answer(AgentCall.REPLICA_RUNS, none -> new AgentCall.Answer(share().processes().replicaRuns()));
    answer(
        AgentCall.HAS_LEADER,
        plan -> new AgentCall.Answer(new ServiceCalls(plan, work.secret()).hasLeader()));
    answer(
        AgentCall.CHANGE,
        change ->
            new AgentCall.Text(
                new ServiceCalls(change.plan(), work.secret())
                    .change(change.role(), change.replica())));
  }

  private void answerStagingCalls() {

    perform(AgentCall.START_COPIERS, copiers::start);
    perform(AgentCall.END_COPIERS, none -> copiers.end());

    JobChanges changes = new JobChanges(progress);
    answer(AgentCall.FINGERPRINT, path -> Fingerprint.of(Path.of(path.text())));
    answer(AgentCall.LIST, source -> whileMounted(copier::list, source));
    answer(AgentCall.COPY, request -> whileMounted(copier::copy, request));
    perform(AgentCall.ORDER_CHANGE_TIMES, copier::orderChangeTimes);
    answer(AgentCall.RECORD, files -> whileMounted(changes::record, files));
    perform(AgentCall.STORE_INPUT, work::store);
    answer(AgentCall.INPUT, none -> work.input());
    answer(AgentCall.USERS, none -> new AgentCall.Text(mount().users()));
    answer(AgentCall.WRITERS, none -> new AgentCall.Text(mount().writers()));
    answer(AgentCall.LOST_STORES, none -> new AgentCall.Text(mount().lostStores()));
    answer(AgentCall.STRAYS, none -> new AgentCall.Text(mount().strays(hidFilesSince)));
    perform(AgentCall.FREEZE, none -> share().freeze());
    answer(AgentCall.SELECT, request -> whileMounted(changes::select, request));
    answer(AgentCall.NARROW, request -> whileMounted(copier::narrow, request));
    answer(
        AgentCall.FINISH_DIRECTORIES,
        request -> {
          var reply = whileMounted(copier::finishDirectories, request);
          work.onDirectoriesFinished();
          return reply;
        });
    answer(
        AgentCall.PREPARE,
        request -> UnfinishedDirectories.prepare(work, request, progress::incrementAndGet));
    perform(AgentCall.RESTORE, TreeCopy::restore);
    answer(
        AgentCall.REMOVED_FILES,
        request ->
            whileMounted(files -> RemovedFiles.apply(files, progress::incrementAndGet), request));
  }

  private <Q, R> void answer(AgentCall<Q, R> call, Handler<Q, R> handler) {
    handlers.put(call.name(), body -> handler.answer(Json.convert(body, call.request())));
  }

  private <Q> void perform(AgentCall<Q, AgentCall.Empty> call, Action<Q> action) {
    answer(
        call,
        request -> {
          action.run(request);
          return DONE;
        });
  }

  private <Q, R> R whileMounted(Handler<Q, R> handler, Q request)
      throws IOException, InterruptedException {
    mount().checkMounted();
    R reply = handler.answer(request);
    mount().checkMounted();
    return reply;
  }

  private HostShare share() {
    return Objects.requireNonNull(share);
  }

  private MountProbe mount() {
    return new MountProbe(share().mountPoint());
  }

  /** Serves, cleans up, and ends the process. */
  public void serve() throws IOException, InterruptedException {
    Runtime.getRuntime().addShutdownHook(new Thread(this::endBySignal, "end"));
    Thread ticker = DaemonThreads.start(this::tick, "progress");
    try (BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      send(new AgentCall.Message(0L, DONE, null, null, null, null));
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        String request = line;
        DaemonThreads.start(() -> handle(request), "call");
      }
    }
    ticker.interrupt();
    ticker.join(TICK_MILLIS);
    awaitWatchdog();
    shareEnd.onDismissed();
    send(new AgentCall.Message(null, null, null, null, null, end(false)));
    if (share != null) {
      share().guard();
    }
    Runtime.getRuntime().halt(0);
  }

  private void awaitWatchdog() throws InterruptedException {
    AgentCall.Watchdog known = watchdog;
    if (known != null) {
      boolean _ =
          HostProcesses.await(
              () -> !Processes.isRunning(known.pid(), known.start()), LONGEST_WATCHDOG);
    }
  }

  /** If the command has ended or was killed, ssh lives on, and takes one more message. */
  private boolean isConnectionBroken() throws InterruptedException {
    TimeUnit.MILLISECONDS.sleep(CLOSING_MILLIS);
    send(new AgentCall.Message(null, null, null, null, progress.get(), null));
    return System.out.checkError();
  }

  private void handle(String line) {
    AgentCall.Request request = Json.convert(Json.parseObject(line), AgentCall.Request.class);
    try {
      Object reply = Objects.requireNonNull(handlers.get(request.call())).answer(request.body());
      send(new AgentCall.Message(request.id(), reply, null, null, null, null));
    } catch (IOException | InterruptedException | RuntimeException | Error e) {
      send(new AgentCall.Message(request.id(), null, reason(e), null, null, null));
    }
  }

  static String reason(Throwable e) {
    if (e instanceof IOException io) {
      return DefaultDirectories.explain(io);
    }
    return e instanceof CommandException
        ? String.valueOf(e.getMessage())
        : "internal error: " + e + (e.getCause() == null ? "" : ": " + e.getCause());
  }

  private void tick() {
    try {
      long told = 0;
      for (long tick = 1; ; tick++) {
        TimeUnit.MILLISECONDS.sleep(TICK_MILLIS);
        long now = progress.get();
        if (now != told || tick % HEARTBEAT_TICKS == 0) {
          send(new AgentCall.Message(null, null, null, null, now, null));
          told = now;
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the connection has ended
    }
  }

  private static void send(AgentCall.Message message) {
    byte[] line = (AgentCall.PREFIX + Json.write(message) + "\n").getBytes(StandardCharsets.UTF_8);
    System.out.write(line, 0, line.length);
    System.out.flush();
  }

  /**
   * A job may have asked for SIGTERM as the warning before its time limit. If the job ends, 'run'
   * still needs the mount for its command and its last pass.
   */
  private void endWithJob(String job) {
    long signalled = System.nanoTime();
    shareEnd.onWarning();
    try {
      if (Slurm.ends(job)) {
        while (shareEnd.isNeeded(Duration.ofNanos(System.nanoTime() - signalled))) {
          TimeUnit.MILLISECONDS.sleep(JOB_END_MILLIS);
        }
        endBySignal();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  private void endBySignal() {
    send(new AgentCall.Message(null, null, null, null, null, end(true)));
    Runtime.getRuntime().halt(0);
  }

  /** Returns what could not be cleaned up, or an empty text. */
  private String end(boolean bySignal) {
    copier.abort(Duration.ofSeconds(bySignal ? 1 : 30));
    copiers.cancel();
    try {
      if (share != null) {
        if (!bySignal && share().wouldLeaveRun() && isConnectionBroken()) {
          copiers.end(); // their open files would keep the mount busy
          share().drain();
        }
        share().end(bySignal);
      } else if (work.isOurs() && work.entries("{lock,cluster.json}").isEmpty()) {
        work.delete(); // the program that was brought along
      }
      return "";
    } catch (IOException | InterruptedException | RuntimeException e) {
      return reason(e);
    }
  }
}
