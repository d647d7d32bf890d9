package io.regionfs.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * A file with a few ranges that are written, read, punched and cut off. If it is locked, programs
 * do that only under its lock, and two of them must never both be allowed to write.
 */
final class OverwrittenFile extends SharedFile {

  private static final int FIRST_READ = 8;
  private static final Duration LONGEST_TURN = Duration.ofSeconds(1);
  private static final Duration SLOW = Duration.ofMillis(100);

  private final boolean locked;
  private final boolean takesTurns;

  /** The choices before this one are writes, and those up to the reads are truncations. */
  private final int punch;

  /** Requests that wait get the lock in turn. The others get it in any order. */
  private final int waitsOneIn;

  private final List<Register> ranges = new ArrayList<>();
  private final List<Holding> holdings = new ArrayList<>();

  /** Those under which a change has succeeded. */
  private final List<Holding> proven = new ArrayList<>();

  /** The words that were read, by the version of the file and the range. */
  private final Map<String, long[]> versioned = new HashMap<>();

  private CompletableFuture<Void> lastTurn = CompletableFuture.completedFuture(null);

  private final class Holding {
    final NodeHost.Node node;
    final long lostLeases;

    /** The {@link Scheduler#moment} at which the request returned. */
    final long since = scheduler.moment();

    /** The begin of its last change that has succeeded. */
    long until = -1;

    Holding(NodeHost.Node node) {
      this.node = node;
      this.lostLeases = node.membership().lostLeases();
    }

    boolean mayWrite() {
      return !node.process().isDead()
          && node.membership().areLocksHeld()
          && node.membership().lostLeases() == lostLeases;
    }

    /** The lock was this holder's all the time until then, so it was no other's. */
    void onChangeBegunAt(long begin) {
      if (until < 0) {
        proven.add(this);
      }
      until = begin;
      for (Holding other : proven) {
        if (!other.equals(this) && other.since < until && since < other.until) {
          fail(node + " and " + other.node + " have written under the same lock");
        }
      }
    }
  }

  OverwrittenFile(
      InodeId directory, Name name, Scheduler scheduler, Faults faults, boolean locked) {
    super(directory, name, scheduler, faults);

    this.locked = locked;
    this.takesTurns = !scheduler.oneIn(3);
    this.waitsOneIn = scheduler.oneOf(List.of(1, 1, 3));
    this.punch = scheduler.oneOf(List.of(4, 6));
    long offset = scheduler.oneIn(2) ? 0 : (long) Long.BYTES * scheduler.random.nextInt(20_000);
    for (int i = scheduler.oneIn(2) ? 0 : scheduler.random.nextInt(3); i >= 0; i--) {
      int length = someLength();
      ranges.add(new Register(offset, length, scheduler::moment));
      offset += length + (scheduler.oneIn(2) ? 0 : someLength());
    }
  }

  @Override
  void use(Program program, OpenFile file, boolean mayWrite, int choice)
      throws InterruptedException {
    if (locked && mayWrite) {
      useUnderLock(program, file, choice);
    } else if (takesTurns && mayWrite) {
      useInTurn(program, file, choice);
    } else if (mayWrite) {
      useOnce(program, file, choice);
    } else if (choice % 2 == 0) {
      readVersion(program, file);
    } else {
      useOnce(program, file, FIRST_READ);
    }
  }

  /** Changes that overlap excuse many results. These overlap only if one of them takes long. */
  private void useInTurn(Program program, OpenFile file, int choice) throws InterruptedException {
    CompletableFuture<Void> before = lastTurn;
    CompletableFuture<Void> own = new CompletableFuture<>();
    lastTurn = own;
    var _ = program.node.process().await(before, LONGEST_TURN);
    useOnce(program, file, choice);
    own.complete(null);
  }

  private void useOnce(Program program, OpenFile file, int choice) {
    int index = scheduler.random.nextInt(ranges.size());
    Register range = ranges.get(index);

    if (choice < punch) {
      write(program, file, range);
      if (!scheduler.oneIn(4) && !(locked && faults.isApartFromService(program.node))) {
        read(program, file, range); // before another write hides a loss
      }
    } else if (choice == punch) {
      change(
          program,
          "punch " + text(range),
          List.of(range),
          0,
          () -> file.allocate(FallocateMode.PUNCH_HOLE, range.offset, range.length));
    } else if (choice < FIRST_READ) {
      AttributeChange size = new AttributeChange(null, null, null, range.offset, null, null);
      InodeId target = Objects.requireNonNull(inode);
      change(
          program,
          "truncate to " + range.offset,
          ranges.subList(index, ranges.size()),
          0,
          () -> file.changeUnderLocks(() -> program.node.calls().setAttributes(target, size)));
    } else {
      read(program, file, range);
    }
  }

  @Override
  void writeOnce(Program program, OpenFile file) {
    if (!locked) {
      write(program, file, scheduler.oneOf(ranges));
    }
  }

  private void write(Program program, OpenFile file, Register range) {
    long number = nextNumber();
    change(
        program,
        "write " + number + " to " + text(range),
        List.of(range),
        number,
        () -> program.write(file, range.offset, range.length, number, false));
  }

  private void useUnderLock(Program program, OpenFile file, int usual) throws InterruptedException {
    long owner = nextNumber();
    while (!tryLock(file, owner)) {
      program.node.process().sleep(Duration.ofMillis(scheduler.random.nextInt(1500)));
    }
    tell(program, "has the lock");
    Holding own = new Holding(program.node);
    // A node that was stopped meanwhile may hear of a lock that it has lost already.
    if (own.mayWrite()) {
      ranges.forEach(Register::fence);
    }
    holdings.add(own);
    try {
      // A node that is cut off goes on, so that it is still there when another gets the lock.
      for (int i = scheduler.random.nextInt(6);
          i >= 0
              || faults.isApartFromService(program.node)
              || !program.node.membership().isLeaseHeld();
          i--) {
        List<NodeHost.Node> writers =
            holdings.stream().filter(Holding::mayWrite).map(one -> one.node).toList();
        if (writers.size() > 1) {
          fail(writers + " hold the same lock");
        }
        int choice = scheduler.oneIn(2) ? usual % FIRST_READ : scheduler.random.nextInt(CHOICES);
        if (faults.isApartFromService(program.node)) {
          choice = scheduler.oneOf(List.of(WRITE, RESIZE)); // a read that waits would prove nothing
        }
        long begin = scheduler.moment();
        long start = scheduler.now();
        useOnce(program, file, choice);
        if (choice < FIRST_READ) {
          own.onChangeBegunAt(begin);
        }
        program.node.process().sleep(Duration.ofMillis(scheduler.random.nextInt(100)));
        if (scheduler.now() - start > SLOW.toNanos() && !faults.isApartFromService(program.node)) {
          readAll(program, file); // before the next change hides one that was overtaken
        }
      }

    } catch (FsException e) {
      if (program.node.membership().lostLeases() != own.lostLeases) {
        // The failed change must not have arrived. The next holder's would soon hide it.
        try (OpenFile other =
            program
                .node
                .calls()
                .open(Objects.requireNonNull(inode), Program.O_RDONLY, Program.CALLER)) {
          readAll(program, other);
        }
      }
      throw e;
    } finally {
      holdings.remove(own);
    }
    tell(program, "unlocks");
    file.lock(new LockRequest(owner, true, LockRequest.Kind.UNLOCK, 0, Long.MAX_VALUE, 1), false);
  }

  private boolean tryLock(OpenFile file, long owner) {
    boolean wait = scheduler.oneIn(waitsOneIn);
    try {
      file.lock(
          new LockRequest(owner, true, LockRequest.Kind.EXCLUSIVE, 0, Long.MAX_VALUE, 1), wait);
      return true;
    } catch (FsException e) {
      if (wait || e.errno() != Errno.EAGAIN) {
        throw e;
      }
      return false;
    }
  }

  private void change(
      Program program, String what, List<Register> changed, long number, Runnable call) {
    tell(program, what + " ...");
    List<Register.Write> writes =
        changed.stream().map(range -> range.beginWrite(number, program.node.process())).toList();
    try {
      call.run();
    } catch (FsException e) {
      for (int i = 0; i < writes.size() && isRefusal(e); i++) {
        changed.get(i).refuse(writes.get(i));
      }
      throw e;
    }
    tell(program, what + ": done");
    for (int i = 0; i < writes.size(); i++) {
      changed.get(i).acknowledge(writes.get(i));
    }
  }

  @CanIgnoreReturnValue
  private long[] read(Program program, OpenFile file, Register range) {
    tell(program, "read " + text(range) + " ...");
    Register.Read read = range.beginRead();
    long[] words = program.read(file, range.offset, range.length);
    tell(program, "read " + text(range) + ": " + (words.length == 0 ? "nothing" : words[0]));
    String wrong = range.endRead(read, words);
    if (!wrong.isEmpty()) {
      fail(wrong);
    }
    return words;
  }

  private static String text(Register range) {
    return range.offset + "+" + range.length;
  }

  @Override
  void poll(Program program) {
    InodeId own = Objects.requireNonNull(inode);
    tell(program, "stat ...");
    List<Register.Read> reads = ranges.stream().map(Register::beginRead).toList();
    long size = program.node.calls().attributes(own).size();
    tell(program, "stat: " + size);
    if (isLost() || program.node.calls().isSizeOutdated(own)) {
      return;
    }
    for (int i = 0; i < ranges.size(); i++) {
      Register range = ranges.get(i);
      String wrong = size <= range.offset ? range.endRead(reads.get(i), new long[0]) : "";
      if (!wrong.isEmpty()) {
        fail("its size is " + size + ", so " + wrong);
      }
    }
  }

  @Override
  void readAll(Program program, OpenFile file) {
    ranges.forEach(range -> read(program, file, range));
  }

  /** As persist relies on: whoever sees one version before and after a read gets the same bytes. */
  private void readVersion(Program program, OpenFile file) {
    Register range = scheduler.oneOf(ranges);
    String version = version(program);
    long[] words = read(program, file, range);
    if (!version.isEmpty() && version.equals(version(program)) && !isLost()) {
      tell(program, "that is version " + version);
      long[] earlier = versioned.putIfAbsent(version + " " + text(range), words);
      if (earlier != null && !Arrays.equals(earlier, words)) {
        fail("version " + version + " had other bytes at " + text(range));
      }
    }
  }

  private String version(Program program) {
    byte[] name = "user.regionfs.version".getBytes(UTF_8);
    return new String(program.node.calls().xattr(Objects.requireNonNull(inode), name), UTF_8);
  }

  @Override
  boolean isCertain() {
    return ranges.stream().allMatch(Register::isCertain);
  }
}
