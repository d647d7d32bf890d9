package io.regionfs.simulation;

import static io.regionfs.caching.copies.CachedCopy.PIECE_BYTES;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ReadSink;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Sealed files of several pieces, which programs sample, scan and replace. No host has room for
 * all, so pieces are evicted while peers read them.
 */
final class Shards {
  static final long HOST_BYTES = 7L * PIECE_BYTES;

  /** Its words are equal. No piece or stripe has this length, so a misplaced one shows. */
  private static final int BLOCK_BYTES = 700_008;

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Features features;
  private final Faults faults;
  private final InodeId directory;

  /** Those that are sealed, and that nobody has begun to remove. */
  private final List<Shard> shards = new ArrayList<>();

  /** The nodes whose programs are making one. */
  private final List<NodeHost.Node> makers = new ArrayList<>();

  private int lastNumber;

  private record Shard(int number, int size) {
    Name name() {
      return Name.of("shard" + number);
    }

    long wordAt(int offset) {
      return 1000L * number + offset / BLOCK_BYTES;
    }
  }

  Shards(
      SimulatedCluster cluster,
      Features features,
      Faults faults,
      NodeHost.Node node,
      InodeId directory) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.features = features;
    this.faults = faults;
    this.directory = directory;
    if (features.stripes()) {
      Programs.setAttribute(node, directory, "stripe", "2x256K");
    }
  }

  void work(Program program) throws InterruptedException {
    makers.removeIf(node -> node.process().isDead());
    if (shards.size() + makers.size() < Math.min(4, 1 + features.nodes() / features.copies())) {
      publish(program);
    } else if (!shards.isEmpty()) {
      use(program, scheduler.oneOf(shards));
    }
  }

  private void publish(Program program) {
    Shard shard =
        new Shard(
            ++lastNumber,
            scheduler.oneOf(List.of(1, 2, 2)) * PIECE_BYTES
                + scheduler.oneOf(List.of(8, 300_000, PIECE_BYTES)));
    FileSystem files = program.node.calls();
    makers.add(program.node);
    try {
      FileSystem.Created made =
          files.create(directory, shard.name(), 0666, Program.O_RDWR, Program.CALLER);
      tell(program, shard, "is inode " + made.attributes().inode());
      try (OpenFile file = made.file()) {
        for (int at = 0; at < shard.size; at += BLOCK_BYTES) {
          program.write(file, at, Math.min(BLOCK_BYTES, shard.size - at), shard.wordAt(at), false);
        }
      } catch (FsException e) {
        if (Cause.HOST_FULL.explains(e)) {
          files.unlink(directory, shard.name());
        }
        throw e;
      }
      Programs.setAttribute(program.node, made.attributes().inode(), "sealed", "1");
      files.sync();
      shards.add(shard);
    } finally {
      makers.remove(program.node);
    }
  }

  private void use(Program program, Shard shard) throws InterruptedException {
    if (scheduler.oneIn(40)) {
      shards.remove(shard);
      tell(program, shard, "unlink");
      program.node.calls().unlink(directory, shard.name());
    } else if (features.moves() && scheduler.oneIn(15)) {
      move(program, shard);
    } else if (scheduler.oneIn(8)) {
      read(program, shard, 0, Program.MOST_BYTES, shard.size);
    } else {
      int length = scheduler.oneOf(List.of(4096, 4096, 200_000));
      int offset =
          scheduler.oneIn(4)
              ? PIECE_BYTES - length / 2
              : scheduler.random.nextInt(shard.size) & -Long.BYTES;
      read(program, shard, offset, length, offset + length * scheduler.oneOf(List.of(1, 1, 5)));
    }
  }

  private void move(Program program, Shard shard) throws InterruptedException {
    try {
      var file = program.node.metadata().lookup(directory, shard.name());
      NodeId from = scheduler.oneOf(file.layout().hosts());
      NodeHost to = scheduler.oneOf(cluster.nodes);
      tell(program, shard, "moves from " + from + " to " + to);
      var _ = cluster.operator().move(file.inode(), from, to.name);
    } catch (FsException | CommandException e) {
      tell(program, shard, "stays: " + e.getMessage());
    }
  }

  private void read(Program program, Shard shard, int from, int step, int to)
      throws InterruptedException {
    FileSystem files = program.node.calls();
    long lostLeases = program.node.membership().lostLeases();
    boolean opened = false;
    tell(program, shard, "read from " + from + " to " + to);
    try (OpenFile file =
        files.open(files.inodeOf(directory, shard.name()), Program.O_RDONLY, Program.CALLER)) {
      opened = true;
      for (int at = from; at < Math.min(to, shard.size); at += step) {
        program.read(file, at, step, checker(shard, at, step));
        faults.rest(
            program.node.process(),
            scheduler.someNanos(Duration.ofMillis(10), Duration.ofSeconds(2)));
      }
    } catch (FsException e) {
      boolean gone = e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE;
      boolean mayBeGone =
          !shards.contains(shard)
              && (!opened || faults.outages.hasLostLease(program.node, lostLeases));
      if (!Cause.isNamed(e) && !(gone && mayBeGone)) {
        scheduler.story.fail(shard.toString(), e);
      }
    }
  }

  /** Compares a word of each page. */
  private ReadSink checker(Shard shard, int offset, int length) {
    return (address, count) -> {
      int right = 0;
      while (right < count && RawMemory.getLong(address + right) == shard.wordAt(offset + right)) {
        right += 4096;
      }
      if (right < count || count != Math.min(length, shard.size - offset)) {
        scheduler.story.fail(
            shard.toString(),
            "%s at %d: of %d bytes, %d are read and %d right"
                .formatted(shard, offset, length, count, right));
      }
    };
  }

  /** For a time without faults and changes. */
  void readAll(Program program) throws InterruptedException {
    for (Shard shard : shards) {
      read(program, shard, 0, Program.MOST_BYTES, shard.size);
    }
  }

  private void tell(Program program, Shard shard, String what) {
    scheduler.story.tell(shard.toString(), program + " " + shard + ": " + what);
  }
}
