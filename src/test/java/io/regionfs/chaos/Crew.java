package io.regionfs.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** The programs of a round: for each job one on each host, and one on each library host. */
final class Crew {
  /** After everything has healed. */
  static final Duration ANSWER = Duration.ofSeconds(10);

  /** Between two calls of a program. All programs together must leave two processors some time. */
  private static final double MOST_SECONDS = 1.2;

  private final Cluster cluster;
  private final Commands commands;
  private final String round;
  private final long seed;
  private final double pauseSeconds;
  private final List<Program> programs = new ArrayList<>();
  private int started;

  /**
   * @param round the name of the directory that the programs work in
   * @param busy whether the programs make the next call at once
   */
  Crew(Cluster cluster, String round, long seed, boolean busy) {
    this.cluster = cluster;
    this.commands = cluster.commands();
    this.round = round;
    this.seed = seed;
    this.pauseSeconds = busy ? 0 : MOST_SECONDS;
  }

  /** The library hosts have the numbers after those of the hosts. */
  void start(Job job) throws IOException, InterruptedException, TimeoutException {
    List<LibraryHost> libraries = job.work().isOfLibrary() ? cluster.libraries() : List.of();
    int writers = cluster.hosts() + libraries.size();
    started++;
    for (int host = 1; host <= cluster.hosts(); host++) {
      Path ledger = ledger(job, host);
      Path errors = ledger.resolveSibling(ledger.getFileName() + ".err");
      Worker worker = Worker.process(ProgramUser.running(command(job, host, writers)), errors);
      programs.add(new Program(job, host, worker, ledger));
    }
    int host = cluster.hosts();
    for (LibraryHost library : libraries) {
      host++;
      String order =
          "%s %s %s %d %d %d %s"
              .formatted(job.place(), job.work(), round, host, writers, seed, pauseSeconds);
      programs.add(new Program(job, host, library.start(order), ledger(job, host)));
    }
  }

  private List<String> command(Job job, int host, int writers) {
    List<String> words =
        List.of(
            // On real hosts, a node need not wait for a processor until all programs have had it.
            "nice",
            "-n5",
            "python3",
            "-IS", // without the packages of the machine it starts several times as fast
            commands.script(job.work().script()).toString(),
            job.work().word(),
            cluster.mount(host).resolve(round).resolve(job.place().word()).toString(),
            Integer.toString(host),
            Integer.toString(writers),
            Long.toString(seed),
            Double.toString(pauseSeconds));
    Stream<String> outside =
        switch (job.work()) {
          case ORIGIN -> Stream.of(origin().forPrograms());
          case PERSISTED -> Stream.of(commands.file(round + ".target").toString());
          default -> Stream.empty();
        };
    return Stream.concat(words.stream(), outside).toList();
  }

  OutsideOrigin origin() {
    return new OutsideOrigin(commands.file(round + ".origin"));
  }

  private Path ledger(Job job, int host) {
    return commands.file(
        "%s-%s-%d.%s.%d.ledger"
            .formatted(job.work().word(), job.place().word(), host, round, started));
  }

  /**
   * Waits until each program had an answer to a call that began after now.
   *
   * @param usual how long that may take, on a machine that is not slow
   * @return those that had none in time
   */
  List<Program> awaitAnswers(Duration usual) throws InterruptedException {
    long now = System.nanoTime();
    long end = now + commands.patience(usual).toNanos();
    List<Program> silent = programs;
    while (!silent.isEmpty() && System.nanoTime() - end < 0) {
      Thread.sleep(20);
      silent = silent.stream().filter(p -> !p.hasAnswerSince(now)).toList();
    }
    return silent;
  }

  /**
   * Ends the programs of these jobs.
   *
   * @param usual how long that may take, on a machine that is not slow
   * @return those that had to be killed
   */
  List<Program> end(List<Job> jobs, Duration usual) throws InterruptedException {
    List<Program> ending = programs.stream().filter(p -> jobs.contains(p.job())).toList();
    ending.forEach(Program::askToEnd);
    long end = System.nanoTime() + commands.patience(usual).toNanos();
    List<Program> hanging = new ArrayList<>();
    for (Program program : ending) {
      long left = Math.max(0, end - System.nanoTime());
      if (!program.hasEnded(Duration.ofNanos(left))) {
        hanging.add(program);
      }
    }
    hanging.forEach(Program::kill);
    return hanging;
  }

  void askForLargeAppends() {
    programs.stream()
        .filter(p -> p.job().work() == Work.APPEND)
        .forEach(Program::askForLargeAppend);
  }

  /** Whether no call of a job can still be in progress. */
  boolean hasEnded(Job job) {
    return calls(job).stream().noneMatch(call -> call.end() == Long.MAX_VALUE);
  }

  /** Drops the programs of a job, which have ended. */
  void forget(Job job) {
    programs.removeIf(program -> program.job().equals(job));
  }

  /** What all programs of a job have done, by the start of the calls. */
  List<Call> calls(Job job) {
    return programs.stream()
        .filter(program -> program.job().equals(job))
        .flatMap(program -> program.calls().stream())
        .sorted(Comparator.comparingLong(Call::start))
        .toList();
  }
}
