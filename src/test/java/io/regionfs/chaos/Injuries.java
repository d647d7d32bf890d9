package io.regionfs.chaos;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;

/** Carries out the plan: hurts the cluster, heals it, and waits until it answers everybody. */
final class Injuries {
  /** All programs start at the same time. */
  private static final Duration START = Duration.ofSeconds(30);

  /** A run of this length meets every kind of fault, also if a slow machine needs longer. */
  private static final Duration OPENING = Duration.ofMinutes(2);

  private final Cluster cluster;
  private final Plan plan;
  private final Round round;
  private final Processes processes;
  private final Report report;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private boolean well;

  Injuries(Cluster cluster, Plan plan, Round round, Processes processes, Report report) {
    this.cluster = cluster;
    this.plan = plan;
    this.round = round;
    this.processes = processes;
    this.report = report;
  }

  void awaitStart() throws IOException, InterruptedException {
    well = isWell("the programs have started", START);
  }

  /** Ends early when the cluster does not come back. */
  void during(Duration time) throws IOException, InterruptedException, TimeoutException {
    long end = System.nanoTime() + time.toNanos();
    boolean whole = time.compareTo(OPENING) >= 0;
    while (well && (System.nanoTime() - end < 0 || (whole && plan.isOpening()))) {
      Thread.sleep(plan.pause().toMillis());
      List<Fault> faults = plan.next();
      long begin = System.nanoTime();
      try {
        well =
            switch (faults.get(0).kind()) {
              case POWER_OFF -> losePower(faults.get(0));
              case CLEAN ->
                  new Audit(cluster, processes, report).copies(round)
                      && isWell(inflict(faults), Crew.ANSWER);
              default -> isWell(inflict(faults), Crew.ANSWER);
            };
      } finally {
        faults.stream()
            .filter(Fault::silencesHost)
            .forEach(fault ->
                round.add(new Absence(Integer.parseInt(fault.target()), begin, System.nanoTime())));
      }
    }
  }

  /** Earlier faults may have cost copies. A file outlives its home only when it has them again. */
  private boolean losePower(Fault fault)
      throws IOException, InterruptedException, TimeoutException {
    if (!new Audit(cluster, processes, report).copies(round)) {
      return false;
    }
    int host = Integer.parseInt(fault.target());
    List<Job> lost = round.dependingOn(host);
    Injury injury = new Injury(fault, cluster, round.crew(), report);
    long begin = System.nanoTime();
    String text = injury.call();
    round.recover(new PowerLoss(host, round.lastSync(host, begin), begin, injury.struck()), lost);
    String files = lost.stream().map(Job::toString).collect(Collectors.joining(", "));
    return isWell(text + ", which takes " + files, START);
  }

  /**
   * @return what was done, for people
   */
  private String inflict(List<Fault> faults) throws InterruptedException {
    List<Future<String>> injuries = new ArrayList<>();
    for (Fault fault : faults) {
      injuries.add(threads.submit(new Injury(fault, cluster, round.crew(), report)));
    }
    List<String> texts = new ArrayList<>();
    for (Future<String> injury : injuries) {
      try {
        texts.add(injury.get());
      } catch (ExecutionException e) {
        report.finding("this program failed: " + e.getCause());
      }
    }
    return String.join(", ", texts);
  }

  private boolean isWell(String after, Duration usual) throws IOException, InterruptedException {
    long healed = System.nanoTime();
    List<Program> silent = round.crew().awaitAnswers(usual);
    report.fault(after, Duration.ofNanos(System.nanoTime() - healed), silent);
    if (!silent.isEmpty()) {
      processes.dumpThreads();
    }
    return silent.isEmpty();
  }
}
