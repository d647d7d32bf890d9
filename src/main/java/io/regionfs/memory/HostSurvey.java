package io.regionfs.memory;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks hosts how much memory they have now. The figures in the list of nodes are only hints: they
 * are up to two seconds old, a new leader has none, and a dead host keeps them until its lease
 * ends. So they decide who is asked first, but never that a write fails or that a file gets fewer
 * hosts.
 *
 * <p>An interrupt ends each method with EINTR. Safe for use by many threads.
 */
public final class HostSurvey {
  private static final Logger LOG = LoggerFactory.getLogger(HostSurvey.class);

  /** A host that was awaited in vain is asked last, for this multiple of the wait. */
  private static final int AVOIDED_WAITS = 5;

  private static final Duration PAUSE = Duration.ofMillis(100);
  private static final Duration STAYS_FULL = Duration.ofSeconds(5);
  private static final Duration WORTH_A_WARNING = Duration.ofSeconds(5);
  private static final Comparator<ClusterNode> EMPTIEST_FIRST =
      Comparator.comparingLong(ClusterNode::freeBytes).reversed();

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final Map<NodeId, Long> avoidedUntil = new ConcurrentHashMap<>();
  private final Map<NodeId, Long> fullUntil = new ConcurrentHashMap<>();

  /**
   * @param hosts those that have answered, with their present figures, the emptiest first
   * @param silent those that have not, and may have room
   */
  public record Answers(List<ClusterNode> hosts, List<ClusterNode> silent) {

    /** The hosts that take files and fit, the emptiest first. */
    public List<NodeId> best(int most, Predicate<ClusterNode> fits) {
      return hosts.stream()
          .filter(fits.and(ClusterNode::mayTakeFiles))
          .limit(most)
          .map(ClusterNode::id)
          .toList();
    }

    private List<ClusterNode> full(Predicate<ClusterNode> fits) {
      return hosts.stream().filter(fits.negate().and(ClusterNode::mayTakeFiles)).toList();
    }
  }

  public HostSurvey(Environment environment, Metadata metadata, Regions regions) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
  }

  /**
   * The reported figures of the hosts that may take files and have not just been silent, the
   * emptiest first. Calls no host.
   */
  public List<ClusterNode> hints() {
    return metadata.recentNodes().stream()
        .filter(host -> host.mayTakeFiles() && !isAvoided(host))
        .sorted(EMPTIEST_FIRST)
        .toList();
  }

  /**
   * Finds so many hosts that answer and fit. If the hints are right, that costs one call to each.
   * There are fewer only if all allowed hosts have refused: it waits for a silent one until that
   * answers or has lost its lease.
   *
   * @throws FsException ETIMEDOUT after {@link Regions#timeout}
   */
  public List<NodeId> find(int count, Predicate<ClusterNode> allowed, Predicate<ClusterNode> fits) {
    return find(count, allowed, fits, (answers, full) -> askAllAfterRemovals(allowed));
  }

  /**
   * As {@link #find}, for a new file that can do with fewer hosts. A host may stay full for hours.
   * So all hosts finish their removals only once in five seconds for it; otherwise only the caller
   * and the full hosts do.
   */
  public List<NodeId> findWished(int count, Predicate<ClusterNode> allowed, NodeId self) {
    Predicate<ClusterNode> fits = host -> host.hasRoomFor(0);
    List<NodeId> found =
        find(
            count,
            allowed,
            fits,
            (answers, full) -> {
              long now = environment.nanos();
              if (full.stream()
                  .anyMatch(host -> fullUntil.getOrDefault(host.id(), now) - now <= 0)) {
                Answers all = askAllAfterRemovals(allowed);
                all.full(fits)
                    .forEach(host -> fullUntil.put(host.id(), now + STAYS_FULL.toNanos()));
                return all;
              }
              Answers _ =
                  ask(
                      metadata.recentNodes().stream()
                          .filter(host -> host.id().equals(self) && host.isLender())
                          .toList(),
                      this::isAvoided,
                      true);
              boolean freed = !ask(full, this::isAvoided, true).best(1, fits).isEmpty();
              return freed ? askAll(allowed, false) : answers;
            });
    found.forEach(fullUntil::remove);
    return found;
  }

  private Answers askAllAfterRemovals(Predicate<ClusterNode> allowed) {
    awaitRemovals();
    return askAll(allowed, false);
  }

  /**
   * @param afterRemovals gets the answers and the full hosts among them, and returns newer answers
   */
  private List<NodeId> find(
      int count,
      Predicate<ClusterNode> allowed,
      Predicate<ClusterNode> fits,
      BiFunction<Answers, List<ClusterNode>, Answers> afterRemovals) {
    long start = environment.nanos();
    Predicate<Answers> enough = now -> now.best(count, fits).size() == count;
    Answers answers = ask(hints().stream().filter(allowed).limit(count).toList());
    if (!enough.test(answers) && !haveAllAnswered(answers, lenders(allowed))) {
      answers = askAll(allowed, false);
    }
    if (!enough.test(answers) && !answers.full(fits).isEmpty()) {
      answers = afterRemovals.apply(answers, answers.full(fits));
    }
    boolean warned = false;
    while (!enough.test(answers) && !answers.silent.isEmpty()) {
      String silent = answers.silent.get(0).name();
      Duration waited = Duration.ofNanos(environment.nanos() - start);
      Duration timeout = regions.timeout();
      if (timeout != null && waited.compareTo(timeout) > 0) {
        throw new FsException(Errno.ETIMEDOUT, silent + " does not say whether it has room");
      }
      if (!warned && waited.compareTo(WORTH_A_WARNING) > 0) {
        warned = true;
        LOG.warn("Still waiting for {}: no other host has room", silent);
      }
      environment.sleep(PAUSE, FsException.interruptedWhile("a host with room is awaited"));
      answers = askAll(allowed, true);
    }
    return answers.best(count, fits);
  }

  /** Drained hosts do not count: the service refuses files for them. */
  private static boolean haveAllAnswered(Answers answers, List<ClusterNode> all) {
    List<NodeId> found = answers.best(all.size(), any -> true);
    return all.stream().allMatch(host -> host.drained() || found.contains(host.id()));
  }

  /** Asks these hosts once, at the same time. */
  public Answers ask(List<ClusterNode> hosts) {
    return ask(hosts, host -> false, false);
  }

  /**
   * Asks all allowed hosts once.
   *
   * @param insists whether to wait again for those that have just been silent
   */
  public Answers askAll(Predicate<ClusterNode> allowed, boolean insists) {
    return ask(lenders(allowed), host -> !insists && isAvoided(host), false);
  }

  /**
   * A removal or a move may return before its memory is free: the removal may be in a journal, the
   * file's last close may be held back, and small files and backups are freed later. Has all hosts
   * finish that, so that later answers show the memory.
   */
  public void awaitRemovals() {
    List<ClusterNode> hosts = lenders(host -> true);
    var _ = ask(hosts, this::isAvoided, true);
    var _ = ask(hosts, this::isAvoided, true); // homes free what others have just committed
  }

  private Answers ask(
      List<ClusterNode> hosts, Predicate<ClusterNode> skipped, boolean afterRemovals) {
    Map<NodeId, ClusterNode> answers = new ConcurrentHashMap<>();
    List<Runnable> calls = new ArrayList<>();
    for (ClusterNode host : hosts) {
      if (!skipped.test(host)) {
        calls.add(() -> call(host, afterRemovals, answers));
      }
    }
    if (!calls.isEmpty()) {
      FanOut.run(environment, calls);
    }
    checkInterrupt();
    return new Answers(
        hosts.stream()
            .flatMap(host -> Stream.ofNullable(answers.get(host.id())))
            .sorted(EMPTIEST_FIRST)
            .toList(),
        hosts.stream()
            .filter(host -> host.mayTakeFiles() && !answers.containsKey(host.id()))
            .toList());
  }

  private void call(ClusterNode host, boolean afterRemovals, Map<NodeId, ClusterNode> answers) {
    long start = environment.nanos();
    ClusterNode answer = regions.askLoad(host, afterRemovals);
    checkInterrupt();
    if (answer != null && answer.isLoadKnown()) {
      // The service refuses files for a host until it has heard of the end of its drain.
      answers.put(host.id(), host.drained() && !answer.drained() ? host : answer);
      avoidedUntil.remove(host.id());
    } else {
      long now = environment.nanos();
      avoidedUntil.put(host.id(), now + AVOIDED_WAITS * (now - start));
    }
  }

  /** From the service, because a host may have just joined or lost its lease. */
  private List<ClusterNode> lenders(Predicate<ClusterNode> allowed) {
    metadata.distrustRecentNodes();
    return metadata.recentNodes().stream().filter(allowed.and(ClusterNode::isLender)).toList();
  }

  private boolean isAvoided(ClusterNode host) {
    Long until = avoidedUntil.get(host.id());
    return until != null && environment.nanos() - until < 0;
  }

  private static void checkInterrupt() {
    if (Thread.interrupted()) {
      throw new FsException(Errno.EINTR, "interrupted while hosts are asked for room");
    }
  }
}
