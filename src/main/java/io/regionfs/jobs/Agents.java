package io.regionfs.jobs;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/** The agents of a command. A step calls many of them at once, and waits. For one thread. */
public final class Agents implements AutoCloseable {
  public static final AgentCall.Empty NOTHING = new AgentCall.Empty();

  /** After one host has failed, others have this long to fail for a reason of their own. */
  private static final Duration GRACE = Duration.ofSeconds(3);

  private static final Duration GOODBYE = Duration.ofMinutes(2);

  private final Launcher launcher;
  private final AgentScript script;
  private final String mountPoint;
  private final Reporter reporter;
  private final Map<String, AgentLink> links = new LinkedHashMap<>();

  /**
   * The replies of a step and the reasons of those hosts that have failed, in the hosts' order.
   *
   * @param silent those that have failed without an answer
   */
  public record Results<R>(
      Map<String, R> replies, Map<String, String> failures, Set<String> silent) {
    public Results(Map<String, R> replies, Map<String, String> failures) {
      this(replies, failures, Set.of());
    }
  }

  public Agents(Launcher launcher, String stateDirectory, String mountPoint, Reporter reporter)
      throws IOException {
    this.launcher = launcher;
    this.script = new AgentScript(stateDirectory);
    this.mountPoint = mountPoint;
    this.reporter = reporter;
  }

  public Reporter reporter() {
    return reporter;
  }

  /** Gives these variables to the agents that are started from now on, for their copiers. */
  public void forward(Map<String, String> variables) {
    script.export(variables);
  }

  /** Starts the agents of these hosts. */
  public Results<AgentCall.Found> open(Collection<String> hosts)
      throws IOException, InterruptedException {
    Map<String, AgentCall.Open> requests = new HashMap<>();
    for (String host : hosts) {
      requests.put(
          host, new AgentCall.Open(host, mountPoint, launcher.jobOf(host), launcher.usesSsh(host)));
      links.put(
          host,
          new AgentLink(
              launcher.shellOn(host, mountPoint),
              script,
              script.text(mountPoint, host, launcher.jobOf(host)),
              exitCode -> launcher.cure(host, exitCode)));
    }
    return each(
        "connecting", hosts, AgentCall.OPEN, host -> Objects.requireNonNull(requests.get(host)));
  }

  /**
   * Reports the hosts that fall silent, and those that lose their connection while the condition
   * holds.
   */
  public void watchHosts(ClusterPlan plan, BooleanSupplier wanted) {
    new HostWatch(links, launcher, reporter, plan, wanted).start();
  }

  /**
   * @param wanted false for the troubles that the caller reports itself
   * @param say for any thread
   */
  public TroubleWatch watchTroubles(Predicate<NodeStatus.Trouble> wanted, Consumer<String> say) {
    TroubleLines lines = new TroubleLines(reporter.saidOfHosts());
    TroubleWatch watch = new TroubleWatch(links.values(), lines, wanted, say);
    watch.start();
    return watch;
  }

  /** See {@link ServiceWatch#start}. */
  public ServiceWatch watchService(ClusterPlan plan, Consumer<String> onLoss) {
    ServiceWatch watch = new ServiceWatch(links, plan);
    watch.start(onLoss);
    return watch;
  }

  /** Waits for every host. */
  public <Q, R> Results<R> each(
      String step, Collection<String> hosts, AgentCall<Q, R> call, Function<String, Q> request)
      throws InterruptedException {
    return await(step, send(hosts, call, request), call.timeout(), call.timeout());
  }

  /** A step that goes on while the command does other things. */
  public interface Step {
    /** Waits for every host. */
    void await() throws InterruptedException;
  }

  /** Does not wait. The failures are only reported, when all hosts have answered. */
  public <Q, R> Step begin(String step, Collection<String> hosts, AgentCall<Q, R> call, Q request) {
    Map<String, CompletableFuture<R>> sent = send(hosts, call, host -> request);
    Map<String, String> failures = new ConcurrentSkipListMap<>();
    List<CompletableFuture<?>> noted = new ArrayList<>();
    sent.forEach((host, reply) ->
        noted.add(
            reply.whenComplete((value, e) -> failures.put(host, e == null ? "" : messageOf(e)))));
    var _ =
        CompletableFuture.allOf(noted.toArray(CompletableFuture<?>[]::new))
            .whenComplete((value, e) -> reporter.say(failures));
    return () -> {
      var reported = await(step, new LinkedHashMap<>(sent), call.timeout(), call.timeout());
      reported.failures.forEach((host, reason) ->
          Objects.requireNonNull(sent.get(host))
              .completeExceptionally(new CommandException(reason)));
    };
  }

  private static String messageOf(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : null;
    return String.valueOf(Objects.requireNonNullElse(cause, failure).getMessage());
  }

  /**
   * @throws CommandException soon after any host has failed
   */
  <Q, R> Map<String, R> all(
      String step, Collection<String> hosts, AgentCall<Q, R> call, Function<String, Q> request)
      throws InterruptedException {
    Results<R> results = await(step, send(hosts, call, request), call.timeout(), GRACE);
    check(results.failures);
    return results.replies;
  }

  public <Q, R> R one(String step, String host, AgentCall<Q, R> call, Q request)
      throws InterruptedException {
    return Objects.requireNonNull(all(step, List.of(host), call, _ -> request).get(host));
  }

  /** Names the programs that use the mounts of these hosts. */
  public void reportUsers(Collection<String> hosts) throws InterruptedException {
    Map<String, String> users = new LinkedHashMap<>();
    each("looking for programs", hosts, AgentCall.USERS, host -> NOTHING)
        .replies()
        .forEach((host, text) -> users.put(host, text.text()));
    reporter.say(users);
  }

  /** Names all hosts that have failed. The last line is the exception. */
  public void check(Map<String, String> failures) {
    List<String> lines = Reporter.lines(failures);
    if (!lines.isEmpty()) {
      lines.subList(0, lines.size() - 1).forEach(reporter::say);
      throw new CommandException(lines.getLast());
    }
  }

  private <Q, R> Map<String, CompletableFuture<R>> send(
      Collection<String> hosts, AgentCall<Q, R> call, Function<String, Q> request) {
    Map<String, CompletableFuture<R>> sent = new LinkedHashMap<>();
    hosts.forEach(host -> sent.put(host, link(host).call(call, request.apply(host))));
    return sent;
  }

  private AgentLink link(String host) {
    return Objects.requireNonNull(links.get(host));
  }

  private long bytesOf(String host) {
    return link(host).progress() + link(host).sentBytes();
  }

  /**
   * @param timeout how long a host may make no progress
   * @param grace how long to wait after the first failure
   */
  private <R> Results<R> await(
      String step, Map<String, CompletableFuture<R>> sent, Duration timeout, Duration grace)
      throws InterruptedException {
    Semaphore answers = new Semaphore(0);
    sent.replaceAll((host, reply) -> reply.whenComplete((value, failure) -> answers.release()));
    long bytesBefore = sent.keySet().stream().mapToLong(this::bytesOf).sum();
    Map<String, Silence> silences = new HashMap<>();
    long sinceFailure = 0;
    reporter.beginStep();
    try {
      for (List<String> waiting = waiting(sent);
          !waiting.isEmpty() && sinceFailure < grace.toMillis();
          waiting = waiting(sent)) {
        long bytes = sent.keySet().stream().mapToLong(this::bytesOf).sum() - bytesBefore;
        reporter.progress(
            step
                + (bytes > 0 ? ", " + SizeFormat.format(bytes) + " so far" : "")
                + ": waiting for "
                + Reporter.some(waiting));
        if (!answers.tryAcquire(Silence.TICK_MILLIS, TimeUnit.MILLISECONDS)) {
          for (String host : waiting) {
            CompletableFuture<R> reply = Objects.requireNonNull(sent.get(host));
            Silence silence = silences.computeIfAbsent(host, key -> new Silence());
            if (link(host).tickAndCheckLoss()) {
              reply.completeExceptionally(lost());
            } else if (silence.exceeds(timeout, bytesOf(host))) {
              reply.completeExceptionally(silent(step, timeout));
            }
          }
          boolean failed =
              sent.values().stream().anyMatch(CompletableFuture::isCompletedExceptionally);
          sinceFailure += failed && grace.compareTo(timeout) < 0 ? Silence.TICK_MILLIS : 0;
        }
      }
    } finally {
      reporter.endStep();
    }
    return results(sent);
  }

  private static CommandException lost() {
    return new CommandException(
        "it has not answered for %d s: check that it is up and can be reached"
            .formatted(Heartbeats.LOST_AFTER.toSeconds()));
  }

  private static CommandException silent(String step, Duration timeout) {
    return new CommandException(
        "no progress for %d s while %s: check that all hosts are up and reach each other"
            .formatted(timeout.toSeconds(), step));
  }

  private static <R> List<String> waiting(Map<String, CompletableFuture<R>> sent) {
    return sent.entrySet().stream()
        .filter(entry -> !entry.getValue().isDone())
        .map(Map.Entry::getKey)
        .toList();
  }

  private static <R> Results<R> results(Map<String, CompletableFuture<R>> sent)
      throws InterruptedException {
    Results<R> results =
        new Results<>(new LinkedHashMap<>(), new LinkedHashMap<>(), new HashSet<>());
    for (Map.Entry<String, CompletableFuture<R>> entry : sent.entrySet()) {
      try {
        if (entry.getValue().isDone()) {
          results.replies.put(entry.getKey(), entry.getValue().get());
        }
      } catch (ExecutionException e) {
        Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
        results.failures.put(entry.getKey(), String.valueOf(cause.getMessage()));
        if (!(cause.getCause() instanceof AgentLink.Answered)) {
          results.silent.add(entry.getKey());
        }
      }
    }
    return results;
  }

  @Override
  public void close() {
    release(List.copyOf(links.keySet()));
  }

  /** Waits until each of these agents has removed what it was not told to keep. */
  public void release(List<String> hosts) {
    Map<String, CompletableFuture<String>> goodbyes = new LinkedHashMap<>();
    hosts.forEach(host -> goodbyes.put(host, link(host).hangUp()));
    try {
      Thread.interrupted(); // a signal asks for what follows
      Results<String> results = await("finishing", goodbyes, GOODBYE, GOODBYE);
      reporter.say(results.replies);
      results.failures.keySet().forEach(host -> link(host).abort());
      results.failures.replaceAll((host, reason) ->
          "did not confirm that it has cleaned up; 'regionfs down' with --hosts removes what is left");
      reporter.say(results.failures);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the agents finish by themselves
    }
    hosts.forEach(links::remove);
  }
}
