package io.regionfs.simulation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.fs.FileWords;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordChange;
import io.regionfs.memory.WordCondition;
import io.regionfs.memory.words.WordWaits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/**
 * A file with one word for each node, which that node counts up and all nodes wait for. Each change
 * is made once. A wait ends with a value that the word has had since it began, and does not outlast
 * its condition once the faults are over.
 */
final class Counters {
  /** Neighbours lie in different stripes. */
  private static final long DISTANCE = 64 << 10;

  private static final Duration WAKE_UP = Duration.ofSeconds(2);

  /** Lets {@link Calls} check the time and the errors of an operation. */
  interface Watched {
    Object useWord(Supplier<Object> operation);

    default Object changeWord(Supplier<Object> operation) {
      return useWord(operation);
    }
  }

  private static final class Counter {
    final long offset;
    long least;
    long most;

    Counter(long offset) {
      this.offset = offset;
    }
  }

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Faults faults;
  private final Calls calls;
  private final InodeId file;
  private final List<Counter> counters = new ArrayList<>();

  /** When the last move has ended. */
  private long movedAt = -1;

  private int moving;

  /**
   * All that the file has had. A caller that has not heard of a move still sends to the old one.
   */
  private final Set<NodeId> primaries = new HashSet<>();

  Counters(
      SimulatedCluster cluster, Features features, Faults faults, Calls calls, NodeHost.Node node) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.faults = faults;
    this.calls = calls;
    for (int i = 0; i < features.nodes(); i++) {
      counters.add(new Counter(i * DISTANCE));
    }
    InodeId top =
        node.calls().makeDirectory(InodeId.ROOT, Name.of("words"), 0777, Program.CALLER).inode();
    if (features.stripes()) {
      Programs.setAttribute(node, top, "stripe", "2x64K");
    }
    file = node.calls().makeFile(top, Name.of("counters"), 0666, Program.CALLER).inode();
    try (OpenFile open = node.calls().open(file, Program.O_RDWR, Program.CALLER)) {
      new Program(node).write(open, counters.size() * DISTANCE, Long.BYTES, 0, false);
    }
    node.calls().sync();
    primaries.addAll(cluster.consensus.layoutOf(file).primaries());
    cluster.consensus.afterEachCommit(
        () -> primaries.addAll(cluster.consensus.layoutOf(file).primaries()));
  }

  /** For one program of each node. */
  void count(NodeHost.Node node) throws InterruptedException {
    Counter own = counters.get(indexOf(node));
    try (OpenFile open = node.calls().open(file, Program.O_RDWR, Program.CALLER)) {
      for (int i = scheduler.oneOf(List.of(1, 10, 30)); i > 0 && !faults.areOver(); i--) {
        add(node, open.words(), own);
        faults.rest(
            node.process(), scheduler.someNanos(Duration.ofMillis(1), Duration.ofMillis(800)));
      }
    }
  }

  private int indexOf(NodeHost.Node node) {
    return cluster.nodes.stream().map(host -> host.name).toList().indexOf(node.process().host);
  }

  private void add(NodeHost.Node node, FileWords words, Counter counter) {
    WordCall add = WordCall.change(counter.offset, WordChange.add(1));
    WordCall call = scheduler.oneIn(4) ? add.waitingForMultipleOf(2) : add;
    counter.most++;
    long old = ((WordCall.Result) watch(node).changeWord(() -> words.use(call))).old();
    if (old < counter.least || old >= counter.most) {
      fail(node, counter, "an add has found " + old);
    }
    counter.least = old + 1;
    counter.most = old + 1; // earlier attempts are fenced
  }

  /** Waits without a deadline, until the word has changed or has grown by a few. */
  void await(NodeHost.Node node) throws InterruptedException {
    Counter counter = scheduler.oneOf(counters);
    try (OpenFile open = node.calls().open(file, Program.O_RDONLY, Program.CALLER)) {
      FileWords words = open.words();
      long seen = load(node, words, counter);
      WordCondition until =
          scheduler.oneIn(2)
              ? WordCondition.differsFrom(seen)
              : WordCondition.atLeast(seen + scheduler.oneOf(List.of(1, 2, 10)));
      await(node, words, counter, until);
    }
  }

  private void await(NodeHost.Node node, FileWords words, Counter counter, WordCondition until)
      throws InterruptedException {
    long least = counter.least;
    WordCall load = WordCall.load(counter.offset).waitingFor(until);
    long lostLeases = node.membership().lostLeases();
    WordWaits.Wait wait =
        watched(node, () -> words.beginWait(load, OptionalLong.empty(), WordWaits.FOREVER));
    boolean mayFail = false;
    boolean isDue = false;
    while (!node.process().await(wait.outcome(), isDue ? WAKE_UP : Duration.ofMillis(200))) {
      mayFail |= faults.outages.areCopiesAway(file);
      if (isDue) {
        if (LongStream.rangeClosed(counter.least, counter.most).allMatch(until::isMetBy)) {
          fail(node, counter, "nothing ends a wait for " + until);
        }
        wait.outcome().cancel(false);
        return;
      }
      isDue = faults.areOver() && faults.isCalm();
    }
    try {
      var _ = wait.outcome().join();
    } catch (CompletionException e) {
      if (!mayFail
          && !faults.outages.areCopiesAway(file)
          && !faults.outages.hasLostLease(node, lostLeases)) {
        scheduler.story.fail(new AssertionError("a wait fails without a cause", e));
      }
      return;
    }
    if (!until.isMetBy(wait.value()) || wait.value() < least || wait.value() > counter.most) {
      fail(node, counter, "a wait for " + until + " has ended with " + wait.value());
    }
  }

  private long load(NodeHost.Node node, FileWords words, Counter counter) {
    long least = counter.least;
    long value = watched(node, () -> words.use(WordCall.load(counter.offset))).current();
    if (value < least || value > counter.most) {
      fail(node, counter, "a load has found " + value + ", after " + least);
    }
    return value;
  }

  @SuppressWarnings("unchecked") // the operation's own result
  private <T> T watched(NodeHost.Node node, Supplier<T> operation) {
    return (T) watch(node).useWord(operation::get);
  }

  /** A change may be in doubt without another cause only if a home that it leaves has failed. */
  private Watched watch(NodeHost.Node node) {
    long begin = scheduler.now();
    boolean wasCopied = isCopiedForMove();
    Watched plain =
        inner -> {
          try {
            return inner.get();
          } catch (FsException e) {
            if (e.errno() != Errno.ECONNRESET) {
              throw e;
            }
            FsException unknown = new FsException(Errno.EIO, e.detail(), e);
            if (isFormerPrimaryAway()) {
              throw new Cause.Explained(unknown, Cause.PRIMARY_AWAY);
            }
            boolean restarted = cluster.nodes.stream().anyMatch(host -> host.restartedAt() > begin);
            throw restarted && (wasCopied || moving > 0 || movedAt > begin)
                ? new Cause.Explained(unknown, Cause.APPEND_IN_DOUBT)
                : unknown;
          }
        };
    return calls.watch(Watched.class, plain, node, List.of(file));
  }

  /** A home goes on with that for a while after the move's target or its caller has died. */
  private boolean isCopiedForMove() {
    return cluster.nodes.stream()
        .filter(NodeHost::isUp)
        .map(host -> host.lent().findOrNull(file))
        .anyMatch(region -> region != null && region.changes().order() != null);
  }

  private boolean isFormerPrimaryAway() {
    List<NodeId> present = cluster.consensus.layoutOf(file).primaries();
    return primaries.stream()
        .anyMatch(host -> !present.contains(host) && faults.outages.isAway(host));
  }

  /** Moves a part to any host. That may be refused. */
  void move(NodeHost.Node node) throws InterruptedException {
    node.process().sleep(Duration.ofMillis(scheduler.random.nextInt(10_000)));
    NodeId from = scheduler.oneOf(cluster.consensus.layoutOf(file).primaries());
    moving++;
    try {
      var _ = cluster.operator().move(file, from, scheduler.oneOf(cluster.nodes).name);
    } catch (FsException | CommandException e) {
      cluster.tell("the counters stay where they are: " + e.getMessage());
    } finally {
      moving--;
      movedAt = scheduler.now();
    }
  }

  /** For a time without faults and changes. */
  void readAll(NodeHost.Node node) {
    if (!faults.outages.isLost(file)) {
      try (OpenFile open = node.calls().open(file, Program.O_RDONLY, Program.CALLER)) {
        for (Counter counter : counters) {
          var _ = load(node, open.words(), counter);
        }
      }
    }
  }

  private void fail(NodeHost.Node node, Counter counter, String what) {
    scheduler.story.fail(
        "%s, word at %d, which is from %d to %d: %s"
            .formatted(node, counter.offset, counter.least, counter.most, what));
  }
}
