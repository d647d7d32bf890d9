package io.regionfs.metadata.server.term;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.LockProtocol;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.state.HeapNeeds;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.proto.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Decides which commands the leader takes while its disk or its heap is short of room. What is left
 * is kept for commands that nodes have acknowledged already, that end or free something, or without
 * which files could not be read.
 */
public final class Admission {
  /** So many locks take little heap, and programs need them even to read or remove files. */
  private static final int FEW_LOCKS = 1000;

  private static final int MOST_LOCKS = 1_000_000;

  private final ReplicatedLog log;
  private final HeapLimit heap;
  private final Namespace names;

  public Admission(ReplicatedLog log, HeapLimit heap, Namespace names) {
    this.log = log;
    this.heap = heap;
    this.names = names;
  }

  /** Whether new files are refused. Nodes must then not make any in delegated directories. */
  public boolean isShort() {
    return heap.isFull() || !log.shortage().isEmpty();
  }

  /** Why the command is not taken; empty if it is. */
  String refusal(CommandDescription command) {
    String shortage = log.shortage();
    if (!shortage.isEmpty() && !mayUseReserve(command)) {
      return shortage;
    }
    long announced = command.operation().getChangeCache().getNeedsHeap();
    String tooSmall = announced > 0 ? heap.refusalOf(announced) : "";
    if (!tooSmall.isEmpty()) {
      return "at the metadata service, " + tooSmall;
    }
    long bytes = HeapNeeds.of(command);
    boolean taken = bytes == 0 || heap.admits(bytes) || command.operation().hasDelegated();
    return taken ? "" : "at the metadata service, " + heap.refusal();
  }

  /** Null if there is room for a lock beside so many in its file, and in all files. */
  public @Nullable Reply refusalOfLock(int inFile, int total) {
    if (inFile >= LockProtocol.MOST_PER_FILE || total >= MOST_LOCKS) {
      return FixedReplies.refusal(Errno.ENOLCK, "the file or the cluster has too many locks");
    }
    return total >= FEW_LOCKS && heap.isFull()
        ? FixedReplies.refusal(Errno.ENOSPC, "at the metadata service, " + heap.refusal())
        : null;
  }

  /** Readers would use the reserve up. Their closes are deferred like their opens. */
  private boolean mayUseReserve(CommandDescription command) {
    return DeferredOpens.covers(command.operation())
        ? DeferredOpens.closes(command.operation()).stream()
            .anyMatch(close -> !names.hasName(close.getInode()))
        : command.is(Trait.USES_RESERVE);
  }
}
