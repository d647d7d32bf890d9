package io.regionfs.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;

/** Carries out one fault, and heals it. */
final class Injury implements Callable<String> {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private static final int LEADER_ATTEMPTS = 5;

  private final Fault fault;
  private final List<Path> mounts;
  private final Commands commands;
  private final Crew crew;
  private final Report report;

  private long struck;

  Injury(Fault fault, Cluster cluster, Crew crew, Report report) {
    this.crew = crew;
    this.fault = fault;
    this.mounts = cluster.mounts();
    this.commands = cluster.commands();
    this.report = report;
  }

  /**
   * @return what was done, for people
   */
  @Override
  public String call() throws IOException, InterruptedException {
    long began = System.nanoTime();
    String target = begin();
    struck = System.nanoTime();
    if (target.isEmpty()) {
      return "no replica killed, as none was found to lead";
    }
    long left = began + fault.lasts().toNanos() - System.nanoTime();
    Thread.sleep(Math.max(0, left / 1_000_000));
    end(target);
    report.count(fault);
    double seconds = (System.nanoTime() - began) / 1e9;
    String host = fault.isOfMetadata() ? "" : "host ";
    return "%s%s %s for %.1f s".formatted(host, target, fault.kind().text(), seconds);
  }

  /** The time from which the fault was in full effect. */
  long struck() {
    return struck;
  }

  /**
   * @return the host that it is about
   */
  private String begin() throws IOException, InterruptedException {
    String target = fault.target();
    switch (fault.kind()) {
      case KILL -> well(commands.cluster("kill", target));
      case POWER_OFF -> well(commands.cluster("power-off", target));
      case PAUSE -> well(commands.cluster("pause", target));
      case CUT -> well(commands.cluster("cut", target));
      case BRIEF_CUT -> cutTransfers(target);
      case CUT_FIRST_LINK -> hurtLink("cut", target, 1);
      case CUT_SECOND_LINK -> hurtLink("cut", target, 2);
      case NARROW_FIRST_LINK -> hurtLink("narrow", target, 1, "in");
      case NARROW_SECOND_LINK -> hurtLink("narrow", target, 2, "out");
      case SLOW -> well(commands.cluster("slow", target));
      case FULL_DISK -> well(commands.cluster("fill", target));
      case FULL_MEMORY -> fillMemory();
      case CLEAN ->
          well(
              commands.run(
                  MINUTE,
                  "python3",
                  "-IS",
                  commands.script("chaos.d/cleaner.py"),
                  commands.cluster("pid", target).text(),
                  another()));
      case LARGE_JOB ->
          well(
              commands.run(
                  MINUTE,
                  "python3",
                  "-IS",
                  commands.script("chaos.d/large_job.py"),
                  commands.cluster("pid", target).text(),
                  fault.lasts().toMillis()));
      case KILL_LEADER -> {
        return killLeader();
      }
      case TRANSFER -> {
        String service = commands.cluster("address", "meta1").text() + ":7470";
        mayFail(commands.regionfs(1, "meta", "transfer", "--meta", service));
        return "a replica";
      }
      case MOVE -> move("move", "--to", "host-" + target, another());
      case DRAIN -> move("drain", "host-" + target, another());
    }
    return target;
  }

  /** At this rate an append of 1 MiB takes a second, so it is under way when the link goes. */
  private void cutTransfers(String target) throws IOException, InterruptedException {
    well(commands.cluster("slow", target, "8"));
    crew.askForLargeAppends();
    Thread.sleep(500);
    well(commands.cluster("cut", target));
  }

  private void hurtLink(Object... command) throws IOException, InterruptedException {
    crew.askForLargeAppends();
    well(commands.cluster(command));
  }

  /** On a slow machine, asking for the leader may time out. Empty if it does each time. */
  private String killLeader() throws IOException, InterruptedException {
    for (int attempt = 1; ; attempt++) {
      Commands.Result leader = commands.cluster("kill-leader");
      if (leader.isDone() || attempt == LEADER_ATTEMPTS) {
        return well(leader).text();
      }
    }
  }

  private void end(String target) throws IOException, InterruptedException {
    switch (fault.kind()) {
      case KILL, POWER_OFF, KILL_LEADER -> start(target);
      case PAUSE -> well(commands.cluster("resume", target));
      case CUT,
          BRIEF_CUT,
          CUT_FIRST_LINK,
          CUT_SECOND_LINK,
          NARROW_FIRST_LINK,
          NARROW_SECOND_LINK,
          SLOW,
          FULL_DISK ->
          well(commands.cluster("heal", target));
      case FULL_MEMORY -> well(commands.run(MINUTE, "rm", "-f", filler()));
      case MOVE, TRANSFER, LARGE_JOB, CLEAN -> {}
      case DRAIN -> move("drain", "--undo", "host-" + target, another());
    }
  }

  /** A start that fails is repeated once, so that the rest can show what else is wrong. */
  private void start(String target) throws IOException, InterruptedException {
    if (!well(commands.cluster("start", target)).isDone()) {
      well(commands.cluster("start", target));
    }
  }

  /** The mount of another host than the target. */
  private Path another() {
    return mounts.get(Integer.parseInt(fault.target()) % mounts.size());
  }

  private Commands.Result well(Commands.Result result) throws IOException {
    report.unlessDone(result);
    return result;
  }

  /** A file of the host that takes all its memory, and that of the others. */
  private Path filler() {
    return mounts.get(Integer.parseInt(fault.target()) - 1).resolve("filler-" + fault.target());
  }

  private void fillMemory() throws IOException, InterruptedException {
    Path elsewhere = another().resolve("filler-" + fault.target());
    well(
        commands.run(
            MINUTE, "python3", "-IS", commands.script("chaos.d/filler.py"), filler(), elsewhere));
  }

  private void move(Object... arguments) throws IOException, InterruptedException {
    mayFail(commands.regionfs(1 + mounts.indexOf(another()), arguments));
  }

  /** As a host may be away or have files open. But it ends. */
  private void mayFail(Commands.Result result) throws IOException {
    if (result.exit() < 0) {
      report.late(result.failure());
    }
  }
}
