package io.regionfs.metadata.delegation;

import io.regionfs.base.model.InodeId;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The commands that the metadata service has not committed yet, and the inodes that are to be
 * returned after them, in their order. Not safe for use by several threads.
 */
final class CommandQueue {
  /** So a batch and its envelope fit one message of the service. */
  static final int BATCH_BYTES = 24 << 10;

  private static final int BYTES_PER_INODE = 10;

  private final ArrayDeque<Entry> entries = new ArrayDeque<>();
  private int bytes;
  private int commands;
  private int returns;
  private long last;
  private long committed;

  /** The last change that has returned to its program without a commit. */
  private long acknowledged;

  /** Whether the service has refused the rest, and has said how far it came. */
  private boolean refusedRest;

  /** What the first batch consists of. */
  private int batched;

  private int batchedBytes;

  /** The last new inode that has been in a batch. Their numbers grow. */
  private long lastSentInode;

  /**
   * @param command null: the entry returns an inode
   * @param since when it was added, by the monotonic clock
   */
  private record Entry(@Nullable Command command, long inode, long since) {
    int bytes() {
      return command == null ? BYTES_PER_INODE : command.getSerializedSize();
    }
  }

  /** The number that the next command gets. */
  long next() {
    return last + 1;
  }

  void add(Command command, long now) {
    last++;
    commands++;
    add(new Entry(command, 0, now));
  }

  void addReturned(List<Long> inodes, long now) {
    returns += inodes.size();
    inodes.forEach(inode -> add(new Entry(null, inode, now)));
  }

  private void add(Entry entry) {
    bytes += entry.bytes();
    entries.add(entry);
  }

  boolean isEmpty() {
    return entries.isEmpty();
  }

  int commands() {
    return commands;
  }

  /** Whether there are inodes whose return is not committed yet. */
  boolean returnsAny() {
    return returns > 0;
  }

  /** How long the first entry has waited. */
  long waitedNanos(long now) {
    Entry first = entries.peek();
    return first == null ? 0 : now - first.since;
  }

  boolean fillsBatch() {
    return bytes >= BATCH_BYTES;
  }

  /** How many commits a new command may wait for: the full batches, one under way, and its own. */
  int commitsAhead() {
    return bytes / BATCH_BYTES + 2;
  }

  /** The commands up to this number are committed. */
  long committed() {
    return committed;
  }

  /**
   * Adds the first entries to a message: commands, and the inodes returned right after them. They
   * stay here until {@link #end}.
   */
  void batch(Delegated.Builder batch) {
    batch.setFirst(committed + 1);
    batchedBytes = 0;
    batched = 0;
    int size = 0;
    for (Entry entry : entries) {
      size += entry.bytes();
      boolean fits = size <= BATCH_BYTES || batched == 0;
      if (!fits || (entry.command != null && batch.getReturnedInodesCount() > 0)) {
        break;
      }
      if (entry.command == null) {
        batch.addReturnedInodes(entry.inode);
      } else {
        batch.addCommands(entry.command);
        lastSentInode = Math.max(lastSentInode, entry.command.getNewInode());
      }
      batched++;
      batchedBytes = size;
    }
  }

  /** Whether one batch is going to have all commands from the one that made this inode. */
  boolean sendsAtOnce(long newInode) {
    return newInode > lastSentInode && returns == 0 && bytes - batchedBytes <= BATCH_BYTES;
  }

  long acknowledged() {
    return acknowledged;
  }

  void onAcknowledged(long number) {
    acknowledged = Math.max(acknowledged, number);
  }

  /** The service has applied the commands up to this number, and takes no others. */
  void onRefusedAfter(long number) {
    committed = number;
    refusedRest = true;
  }

  boolean isRestRefused() {
    return refusedRest;
  }

  /** The commands that the service has not confirmed, up to the last acknowledged one. */
  Delegated.Builder uncommitted() {
    Delegated.Builder all = Delegated.newBuilder().setFirst(committed + 1);
    for (Entry entry : entries) {
      if (entry.command != null && committed + all.getCommandsCount() < acknowledged) {
        all.addCommands(entry.command);
      }
    }
    return all;
  }

  /** The inodes that the commands after this number have made, and no program has heard of. */
  List<InodeId> unacknowledgedInodesAfter(long applied) {
    return entries.stream()
        .map(Entry::command)
        .filter(Objects::nonNull)
        .skip(Math.max(0, Math.max(applied, acknowledged) - committed))
        .filter(command -> command.getNewInode() != 0)
        .map(command -> new InodeId(command.getNewInode()))
        .toList();
  }

  /** The last batch is committed. */
  void end() {
    batchedBytes = 0;
    for (; batched > 0; batched--) {
      Entry entry = entries.remove();
      bytes -= entry.bytes();
      if (entry.command == null) {
        returns--;
      } else {
        committed++;
        commands--;
      }
    }
  }

  void checkInvariants() {
    assert committed + commands == last : "a command is neither committed nor queued";
    assert commands + returns == entries.size() && batched <= entries.size()
        : "the queue is miscounted";
  }
}
