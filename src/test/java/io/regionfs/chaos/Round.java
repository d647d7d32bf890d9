package io.regionfs.chaos;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;

/**
 * Programs that work in files of their own, from making these to comparing them with the ledgers.
 */
final class Round {
  private static final Duration READ = Duration.ofSeconds(10);

  private static final Job CACHE = new Job(Place.PLAIN, Work.ORIGIN);

  /** Calls on a lost file wait for its home's lease before they fail. */
  private static final Duration LOST = Duration.ofSeconds(30);

  /** Prints each of the paths whose home is the host that the first argument names. */
  private static final String WITH_HOME =
      """
      import os, sys
      for path in sys.argv[2:]:
          if os.getxattr(path, "user.regionfs.home").decode() == sys.argv[1]:
              print(path)
      """;

  private final String name;
  private final Cluster cluster;
  private final Commands commands;
  private final Report report;
  private final Crew crew;
  private final List<Job> jobs;
  private final List<PowerLoss> losses = new ArrayList<>();
  private final List<Absence> absences = new ArrayList<>();

  /** Claimed files without copies whose home has lost power. */
  private final Set<String> lostClaims = new HashSet<>();

  /**
   * @param busy whether the programs make no pauses
   */
  Round(int number, Cluster cluster, Report report, long seed, boolean busy) {
    this.name = "round-" + number;
    this.cluster = cluster;
    this.commands = cluster.commands();
    this.report = report;
    jobs = Job.all(cluster.hosts());
    crew = new Crew(cluster, name, seed, busy);
  }

  Crew crew() {
    return crew;
  }

  void start() throws IOException, InterruptedException, TimeoutException {
    for (Place place : Place.values()) {
      ProgramUser.give(Files.createDirectories(directory(place)));
    }
    limit(directory(Place.LIMITED), 64 << 20, 1000);
    set(directory(Place.STRIPED), "stripe", cluster.hosts() + "x64K");
    if (cluster.hosts() >= Place.BOTH.leastHosts()) {
      set(directory(Place.BOTH), "replicas", "2");
      set(directory(Place.BOTH), "stripe", "2x64K");
    }
    for (Job job : jobs) {
      make(job);
    }
    for (Job job : jobs) {
      crew.start(job);
    }
  }

  void add(Absence absence) {
    absences.add(absence);
  }

  private List<Call> calls(Job job) {
    List<Call> calls = crew.calls(job);
    if (job.work() == Work.CACHED) {
      for (Absence absence : absences) {
        calls = absence.ofOpenFiles(calls);
      }
    }
    return calls;
  }

  /** Ends the programs and checks what they have left. */
  void end() throws IOException, InterruptedException {
    endPrograms(jobs, Crew.ANSWER);
    report.unlessDone(commands.regionfs(2, "cache", "refresh", CACHE.in(top(2))));
    for (Job job : jobs) {
      List<Call> calls = calls(job);
      if (job.work() == Work.NAMES || job.work() == Work.REGISTERS) {
        for (PowerLoss loss : losses) {
          calls = loss.ofNames(calls);
        }
      }
      check(job, calls);
    }
  }

  /** For a run that is given up: checks what the ledgers show without the cluster. */
  void checkLedgers() {
    for (Job job : jobs) {
      List<Call> calls = calls(job);
      if (job.work() != Work.FILL) { // a loss of power may just have freed its quota
        report.checked(job, calls, job.work().check().findings(calls));
      }
    }
  }

  private void endPrograms(List<Job> ending, Duration usual) throws InterruptedException {
    for (Program program : crew.end(ending, usual)) {
      report.late(program + " did not end: it " + program.doing());
    }
  }

  void remove() throws IOException, InterruptedException {
    report.unlessDone(commands.regionfs(1, "cache", "remove", CACHE.in(top(1))));
    remove(top(1));
    remove(crew.origin().directory());
  }

  private void remove(Path path) throws IOException, InterruptedException {
    report.unlessDone(commands.run(Duration.ofMinutes(2), "rm", "-r", path));
  }

  /** The directory of this round as a host sees it. */
  private Path top(int host) {
    return cluster.mount(host).resolve(name);
  }

  private Path directory(Place place) {
    return top(1).resolve(place.word());
  }

  /** Each host makes some of the files of a place, and so is their home. */
  private void make(Job job) throws IOException, InterruptedException {
    int turn = job.place().works().indexOf(job.work());
    if (job.place() == Place.COPIED) {
      set(
          directory(Place.COPIED),
          "replicas",
          Integer.toString(Math.min(2 + turn % 2, cluster.hosts())));
    }
    Path file = job.in(top(1 + turn % cluster.hosts()));
    if (!job.work().usesDirectory()) {
      try (RandomAccessFile made = new RandomAccessFile(file.toFile(), "rw")) {
        made.setLength(job.work() == Work.APPEND ? 0 : 32L * Work.BLOCK_SPACING);
      }
      ProgramUser.give(file);
      return;
    }
    ProgramUser.give(Files.createDirectory(file));
    if (job.equals(CACHE)) {
      OriginCheck.fill(crew.origin(), cluster.hosts());
      String origin = crew.origin().address();
      report.unlessDone(
          commands.regionfs(
              1, "cache", "add", "--writable", "--exclude=*.tmp", origin, job.in(top(1))));
    }
    if (job.work() == Work.SEALED) {
      set(file, "sealed", "1");
    }
    if (job.work() == Work.STREAMED) {
      makeStreams(job);
    }
    if (job.work() == Work.FILL) {
      limit(job.in(top(1)), QuotaCheck.MOST_PAGES * QuotaCheck.PAGE_BYTES, QuotaCheck.MOST_FILES);
    }
    if (job.work() == Work.REFUSED) {
      limit(job.in(top(1)), QuotaCheck.MOST_PAGES * QuotaCheck.PAGE_BYTES, 100);
    }
    if (job.work() == Work.EVICT) {
      Path cache = ProgramUser.give(Files.createDirectory(job.in(top(1)).resolve("cache")));
      ProgramUser.give(Files.createDirectory(cache.resolveSibling("kept")));
      set(cache, "evict", "lru");
      limit(cache, EvictionCheck.MOST_BYTES, EvictionCheck.MOST_FILES);
    }
  }

  /** Each host has a directory whose files are on the next host. */
  private void makeStreams(Job job) throws IOException {
    Path streams = job.in(top(1));
    if (job.place().hasCopies()) {
      set(streams, "writebehind", "1");
    }
    for (int host = 1; host <= cluster.hosts(); host++) {
      Path own = ProgramUser.give(Files.createDirectory(streams.resolve(Integer.toString(host))));
      set(own, "home", "host-" + (1 + host % cluster.hosts()));
    }
  }

  private static void set(Path directory, String attribute, String value) throws IOException {
    byte[] bytes = value.getBytes(StandardCharsets.US_ASCII);
    Files.setAttribute(directory, "user:regionfs." + attribute, bytes);
  }

  private void limit(Path directory, int bytes, int files)
      throws IOException, InterruptedException {
    report.unlessDone(
        commands.regionfs(1, "quota", "set", directory, "--bytes", bytes, "--files", files));
  }

  /**
   * The jobs whose only bytes are in a host's memory now, wholly or in part. Nothing moves files
   * until the host has lost power.
   */
  List<Job> dependingOn(int host) throws IOException, InterruptedException, TimeoutException {
    List<Job> single =
        jobs.stream()
            .filter(job -> !job.place().hasCopies() && !job.work().usesDirectory())
            .toList();
    List<Path> there = withHome(host, single.stream().map(job -> job.in(top(1))).toList());
    return jobs.stream().filter(job -> isSpread(job) || there.contains(job.in(top(1)))).toList();
  }

  private static boolean isSpread(Job job) {
    return job.place() == Place.STRIPED
        || Set.of(Work.FILL, Work.EVICT, Work.REFUSED, Work.STREAMED).contains(job.work());
  }

  private List<Path> withHome(int host, List<Path> paths)
      throws IOException, InterruptedException, TimeoutException {
    List<Object> command = new ArrayList<>(List.of("python3", "-ISc", WITH_HOME, "host-" + host));
    command.addAll(paths);
    Commands.Result homes = commands.run(LOST, command.toArray());
    if (homes.exit() < 0) {
      throw new TimeoutException(homes.failure());
    }
    report.unlessDone(homes);
    return homes.text().lines().map(Path::of).toList();
  }

  /** The start of a host's last fsync that was acknowledged by then. Each count makes one. */
  long lastSync(int host, long before) {
    return crew.calls(new Job(Place.COPIED, Work.COUNTER)).stream()
        .filter(call -> call.host() == host && call.isDone() && call.end() < before)
        .mapToLong(Call::start)
        .max()
        .orElse(Long.MIN_VALUE);
  }

  /**
   * To be called when the host is back. Checks the jobs that have lost their files, and starts them
   * again with new ones. Nothing excuses the other jobs' bytes.
   *
   * @param lost what {@link #dependingOn} has said before
   */
  void recover(PowerLoss loss, List<Job> lost)
      throws IOException, InterruptedException, TimeoutException {
    losses.add(loss);
    endPrograms(lost, LOST);
    Job names = new Job(Place.PLAIN, Work.NAMES);
    withHome(loss.host(), claimed(names, loss.ofNames(crew.calls(names))))
        .forEach(path -> lostClaims.add(path.toString()));
    for (Job job : lost) {
      checkLost(job, loss);
      crew.forget(job);
      remove(job.in(top(1)));
      make(job);
    }
    for (Job job : lost) {
      crew.start(job);
    }
  }

  /**
   * A new file has its name before it has copies. So each call that a loss of power has cut short
   * may leave one file that is lost, and has never had a size, so that it shows one byte at most.
   * False for no files.
   */
  boolean excusesLossOf(List<Path> files) {
    long excused = 0;
    for (Job job : jobs) {
      long cut =
          crew.calls(job).stream()
              .filter(call -> losses.stream().anyMatch(loss -> loss.hasCut(call)))
              .count();
      excused +=
          files.stream()
              .filter(file -> file.startsWith(job.in(top(1))) && file.toFile().length() <= 1)
              .limit(cut)
              .count();
    }
    return !files.isEmpty() && excused == files.size();
  }

  /** A lost file gives EIO, and never other bytes than were written. */
  private void checkLost(Job job, PowerLoss loss) throws IOException, InterruptedException {
    List<Call> calls = loss.ofLostFile(crew.calls(job));
    if (Set.of(Work.EVICT, Work.REFUSED, Work.STREAMED).contains(job.work())) {
      report.checked(job, calls, job.work().check().findings(calls));
      return;
    }
    if (job.work() == Work.FILL) { // lost pages do not count any more
      calls =
          calls.stream()
              .filter(call -> call.start() < loss.begin())
              .map(call -> call.end() < loss.begin() ? call : call.unknown())
              .toList();
      report.checked(job, calls, job.work().check().findings(calls));
      return;
    }
    List<String> findings = new ArrayList<>(job.work().check().findings(calls));
    if (!isSpread(job)) {
      findings.addAll(loss.acknowledgedInVain(calls));
    }
    for (Commands.Result read : readOnAllHosts(job)) {
      if (read.isDone()) {
        findings.addAll(job.work().check().findings(calls, Files.readAllBytes(read.out())));
      } else if (!read.failure().endsWith("Input/output error")) {
        report.unlessDone(read);
      }
    }
    report.checked(job, calls, findings.stream().distinct().toList());
  }

  /** At the same time, because each read of a lost file waits before it fails. */
  private List<Commands.Result> readOnAllHosts(Job job) throws IOException, InterruptedException {
    List<FutureTask<Commands.Result>> reads = new ArrayList<>();
    for (Path mount : cluster.mounts()) {
      FutureTask<Commands.Result> read =
          new FutureTask<>(() -> commands.run(LOST, "cat", job.in(mount.resolve(name))));
      new Thread(read, "read").start();
      reads.add(read);
    }
    List<Commands.Result> results = new ArrayList<>();
    for (FutureTask<Commands.Result> read : reads) {
      try {
        results.add(read.get());
      } catch (ExecutionException e) {
        throw new IOException(e.getCause());
      }
    }
    return results;
  }

  private List<Path> claimed(Job job, List<Call> calls) {
    List<Call> certain = calls;
    for (PowerLoss loss : losses) {
      certain = loss.ofNames(certain);
    }
    return certain.stream()
        .filter(call -> call.is("claim") && call.isDone())
        .map(call -> job.in(top(1)).resolve(call.request().get(1)))
        .toList();
  }

  /** These files are empty. Reading them shows that their homes know them. */
  private void readClaimed(Job job, List<Call> calls) throws IOException, InterruptedException {
    List<Object> command = new ArrayList<>(List.of("cat"));
    claimed(job, calls).stream()
        .filter(path -> !lostClaims.contains(path.toString()))
        .forEach(command::add);
    report.unlessDone(commands.run(Duration.ofMinutes(1), command.toArray()));
  }

  /** Every host sees the same, and it is what the programs were told. */
  private void check(Job job, List<Call> calls) throws IOException, InterruptedException {
    List<String> findings = new ArrayList<>();
    byte[] first = {};
    for (int host = 1; host <= cluster.hosts(); host++) {
      Path path = job.in(top(host));
      Commands.Result read = commands.run(READ, job.work().command(path).toArray());
      if (!read.isDone()) {
        report.unlessDone(read);
        continue;
      }
      byte[] left = Files.readAllBytes(read.out());
      if (findings.isEmpty() && first.length == 0) {
        first = left;
        findings = job.work().check().findings(calls, left);
      } else if (!Arrays.equals(first, left) && crew.hasEnded(job)) {
        report.finding("host " + host + " sees other bytes than the first in " + path);
        continue;
      }
      Files.delete(read.out());
    }
    if (job.work() == Work.NAMES) {
      readClaimed(job, calls);
    }
    report.checked(job, calls, findings);
  }
}
