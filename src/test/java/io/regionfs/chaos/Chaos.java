package io.regionfs.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeoutException;

/** Programs work on a cluster that is injured and heals; then everything is checked. */
public final class Chaos {
  /** What programs are told in this time has room in memory. */
  private static final Duration ROUND = Duration.ofMinutes(5);

  private final long seed;
  private final boolean faults;
  private final Commands commands;
  private final Cluster cluster;
  private final Plan plan;
  private final Processes processes;
  private final Report report = new Report(System.out);

  private Chaos(int hosts, int replicas, long seed, boolean faults, Commands commands)
      throws IOException, InterruptedException {
    this.seed = seed;
    this.faults = faults;
    this.commands = commands;
    cluster = Cluster.of(commands, hosts, replicas);
    plan = new Plan(seed, hosts, replicas, Integer.getInteger("regionfs.links", 1));
    processes = new Processes(commands, hosts, replicas);
  }

  /** Called by scripts/chaos, which has started the cluster and takes it down. */
  public static void main(String[] arguments) throws IOException, InterruptedException {
    Duration time = Duration.ofMillis((long) (Double.parseDouble(arguments[0]) * 60_000));
    long seed = Long.parseLong(arguments[1]);
    int hosts = Integer.parseInt(arguments[2]);
    int replicas = Integer.parseInt(arguments[3]);
    double patience = Double.parseDouble(arguments[4]);
    boolean faults = arguments[5].equals("all");
    Commands commands = new Commands(Path.of(arguments[6]), Path.of(arguments[7]), patience);
    Chaos chaos = new Chaos(hosts, replicas, seed, faults, commands);
    try {
      chaos.run(time);
    } catch (TimeoutException e) {
      chaos.report.late(String.valueOf(e.getMessage()));
    } catch (IOException | RuntimeException e) {
      chaos.report.finding("this program failed: " + e);
      e.printStackTrace();
    }
    System.exit(chaos.report.summary()); // whatever threads still wait
  }

  private void run(Duration time) throws IOException, InterruptedException, TimeoutException {
    Round round = new Round(1, cluster, report, seed, !faults);
    List<Processes.Holding> before;
    try {
      Injuries injuries = start(round);
      before = processes.holdingsAtWork();
      if (faults) {
        injuries.during(time);
      } else {
        round = continueInRounds(round, time);
      }
    } catch (TimeoutException e) {
      round.checkLedgers();
      throw e;
    }
    round.end();
    for (LibraryHost library : cluster.libraries()) {
      if (!library.end()) {
        report.late("a program that uses the library did not end");
      }
    }
    Audit audit = new Audit(cluster, processes, report);
    audit.copies(round);
    audit.quotas();
    audit.replicas();
    if (report.findings() == 0) { // else the files are evidence
      round.remove();
      checkGrowth(before);
    }
  }

  private Injuries start(Round round) throws IOException, InterruptedException, TimeoutException {
    round.start();
    Injuries injuries = new Injuries(cluster, plan, round, processes, report);
    injuries.awaitStart();
    return injuries;
  }

  /**
   * Each round has new files, so that what there is does not grow. The last one is checked and
   * removed while the next is at work.
   *
   * @return the round that is at work in the end
   */
  private Round continueInRounds(Round first, Duration time)
      throws IOException, InterruptedException, TimeoutException {
    long end = System.nanoTime() + time.toNanos();
    Round round = first;
    for (int number = 2; ; number++) {
      long left = (end - System.nanoTime()) / 1_000_000;
      Thread.sleep(Math.max(0, Math.min(left, ROUND.toMillis())));
      if (left <= ROUND.toMillis()) {
        return round;
      }
      Round next = new Round(number, cluster, report, seed, true);
      start(next);
      int findings = report.findings();
      round.end();
      if (report.findings() == findings) {
        round.remove();
      }
      round = next;
    }
  }

  /** What programs held is given back soon after they have ended, and their files are gone. */
  private void checkGrowth(List<Processes.Holding> before)
      throws IOException, InterruptedException, TimeoutException {
    // Cached copies of removed files stay until the next audit, which may be 100 s away.
    long end = System.nanoTime() + commands.patience(Duration.ofSeconds(110)).toNanos();
    processes.trim();
    List<String> growth = processes.growth(before);
    while (!growth.isEmpty() && System.nanoTime() - end < 0) {
      Thread.sleep(500);
      growth = processes.growth(before);
    }
    growth.forEach(report::finding);
  }
}
