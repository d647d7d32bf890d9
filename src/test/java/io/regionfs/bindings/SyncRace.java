package io.regionfs.bindings;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Bindings;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Programs on three hosts race in files whose home is host 1: C, Python and Java on one counter, C
 * and Python on one barrier, and Python on a queue. Closing kills those that still run.
 */
final class SyncRace implements AutoCloseable {
  static final Path PROGRAMS = Shell.TOP.resolve("src/test/resources/sync");

  // The offsets of racer.py.
  static final int COUNTER = 0;
  static final int STOP = 8;
  private static final int ARRIVALS = 24;

  /** Of the queue's number of gets. */
  private static final int GETS = 8;

  private static final int PARTIES = 4;
  private static final String WORDS = "words";
  private static final String QUEUE = "queue";

  private final ClusterFixture cluster;
  private final Path scratch;
  private final String name;
  private final Object[] inC;
  private final Object[] inPython = Bindings.inPython(PROGRAMS.resolve("racer.py"));
  private final List<Process> processes = new ArrayList<>();
  private final List<Path> tickets = new ArrayList<>();
  private final List<Path> indexes = new ArrayList<>();

  /**
   * @param scratch an empty directory
   */
  SyncRace(ClusterFixture cluster, Path scratch) throws Exception {
    this.cluster = cluster;
    this.scratch = Files.setAttribute(scratch, "unix:mode", 0777);
    this.name = scratch.getFileName().toString();
    inC = Bindings.inC(cluster.shell, PROGRAMS.resolve("racer.c"), scratch);
    cluster.exec(1, "truncate", "-s", 4096, file(1, WORDS), file(1, QUEUE)).succeeded();
  }

  private Path file(int host, String kind) {
    return cluster.mnt(host).resolve(name + "-" + kind);
  }

  /** Returns the file with the program's output. */
  private Path start(int host, Object[] program, Object... arguments) throws IOException {
    Path out = scratch.resolve("out-" + processes.size());
    Object[] command = Shell.words(arguments, program);
    // A guest has one processor, on which a node would otherwise not restart in time.
    String exec = System.getenv("RDMA_VM") != null ? "exec nice -n 19" : "exec";
    processes.add(
        cluster.start(host, Shell.words(command, "sh", "-c", exec + " \"$@\" >\"$0\"", out)));
    return out;
  }

  private Path startParty(int party, String command, Object... more) throws IOException {
    int host = 3 - party % 3;
    Object[] program = party % 2 == 0 ? inC : inPython;
    return start(host, program, Shell.words(more, command, file(host, WORDS), PARTIES));
  }

  /** Returns when all programs race. */
  void start() throws Exception {
    tickets.add(
        start(
            3,
            Shell.java(),
            "-Djava.library.path=" + Shell.TOP.resolve("target/native"),
            "-cp",
            Shell.jar() + ":" + Shell.TOP.resolve("target/test-classes"),
            JavaRacer.class.getName(),
            "regionfs://" + ClusterFixture.METADATA,
            "/" + file(1, WORDS).getFileName()));
    awaitMore(WORDS, COUNTER, 1);
    for (int party = 0; party < PARTIES; party++) {
      tickets.add(startParty(party, "count"));
      indexes.add(startParty(party, "rounds"));
    }
    Object[] queues = IntStream.rangeClosed(1, 3).mapToObj(host -> file(host, QUEUE)).toArray();
    Object[] program = Bindings.inPython(PROGRAMS.resolve("queue_race.py"));
    start(1, program, Shell.words(queues, scratch, file(1, WORDS)));
    awaitProgress();
  }

  void awaitProgress() throws Exception {
    awaitMore(WORDS, COUNTER, 1000);
    awaitMore(WORDS, ARRIVALS, 30 * PARTIES);
    awaitMore(QUEUE, GETS, 50);
  }

  private void awaitMore(String kind, int offset, int more) throws Exception {
    long least = word(kind, offset) + more;
    await(
        "the word at %d of the %s grows".formatted(offset, kind),
        () -> {
          Shell.awaitSuccess(processes.stream().filter(one -> !one.isAlive()).toList());
          return word(kind, offset) >= least;
        });
  }

  private long word(String kind, int offset) throws IOException {
    try (FileChannel channel = FileChannel.open(file(1, kind))) {
      ByteBuffer word = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder());
      assertThat(channel.read(word, offset)).isEqualTo(Long.BYTES);
      return word.getLong(0);
    }
  }

  /** Ends the programs, and checks that they have lost and repeated nothing. */
  void finish() throws Exception {
    try (FileChannel channel = FileChannel.open(file(1, WORDS), StandardOpenOption.WRITE)) {
      assertThat(channel.write(ByteBuffer.wrap(new byte[] {1}), STOP)).isOne();
    }
    Shell.awaitSuccess(processes);
    checkTickets();
    List<List<String>> rounds = byRound(indexes);
    assertThat(rounds)
        .as("the indexes of each round")
        .allSatisfy(round -> assertThat(round).containsExactlyInAnyOrder("0", "1", "2", "3"));
    assertThat(word(WORDS, ARRIVALS)).isEqualTo((long) rounds.size() * PARTIES);
  }

  private void checkTickets() throws IOException {
    List<String> all = new ArrayList<>();
    for (Path out : tickets) {
      assertThat(out).isNotEmptyFile();
      all.addAll(Files.readAllLines(out));
    }
    long counter = word(WORDS, COUNTER);
    List<Long> known =
        all.stream().filter(line -> !line.equals(JavaRacer.UNCERTAIN)).map(Long::valueOf).toList();
    assertThat(known.stream().filter(ticket -> ticket < counter).distinct().count())
        .as("different tickets below the counter")
        .isEqualTo(known.size());
    assertThat(counter).as("the counter").isBetween((long) known.size(), (long) all.size());
  }

  /** Returns what the parties were told in each round of a barrier that they try to break. */
  List<List<String>> verdicts(int rounds) throws Exception {
    List<Path> verdicts = new ArrayList<>();
    for (int party = 0; party < PARTIES; party++) {
      verdicts.add(startParty(party, "verdicts", rounds));
    }
    Shell.awaitSuccess(processes);
    return byRound(verdicts);
  }

  private static List<List<String>> byRound(List<Path> outputs) throws IOException {
    List<List<String>> parties = new ArrayList<>();
    for (Path out : outputs) {
      parties.add(Files.readAllLines(out));
    }
    int rounds = parties.get(0).size();
    assertThat(parties).allSatisfy(lines -> assertThat(lines.size()).isEqualTo(rounds));
    return IntStream.range(0, rounds)
        .mapToObj(round -> parties.stream().map(lines -> lines.get(round)).toList())
        .toList();
  }

  @Override
  public void close() {
    for (Process process : processes) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
  }
}
