package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.proto.Batch;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Writes the commands of parallel callers into common entries of the log. The first command is sent
 * at once. Commands that arrive while it is being appended share the next entry. All state is under
 * one monitor, and futures complete outside of it.
 */
final class Appender {
  /**
   * The largest number of entries being appended. A larger number would not help: it would only
   * spread the commands over more entries.
   */
  private static final int MAX_IN_FLIGHT = 2;

  private static final int MAX_COMMANDS = 256;
  private static final int MAX_BYTES = 256 << 10;

  @GuardedBy("this")
  private final ArrayDeque<Proposal> waiting = new ArrayDeque<>();

  @GuardedBy("this")
  private final Set<Entry> inFlight = new HashSet<>();

  @GuardedBy("this")
  private @Nullable Node node;

  private record Proposal(
      Command command, long term, int bytes, CompletableFuture<Reply> outcome) {}

  /** Sends later proposals to this engine. */
  synchronized void attach(Node newNode) {
    node = newNode;
  }

  /** Refuses waiting and later proposals. Entries that are being appended continue. */
  void detach() {
    List<Proposal> refused;
    synchronized (this) {
      node = null;
      refused = new ArrayList<>(waiting);
      waiting.clear();
    }
    NotLeading failure = new NotLeading("the log is closed");
    refused.forEach(proposal -> proposal.outcome.completeExceptionally(failure));
  }

  /** Fails the entries that the engine had not answered when it ended. Their outcome is unknown. */
  void abandon() {
    List<Entry> lost;
    synchronized (this) {
      lost = new ArrayList<>(inFlight);
      inFlight.clear();
    }
    lost.forEach(entry -> entry.fail(new UnknownOutcome("the log was closed meanwhile")));
  }

  CompletableFuture<Reply> propose(Command command, long term) {
    Proposal proposal =
        new Proposal(command, term, command.getSerializedSize(), new CompletableFuture<>());
    synchronized (this) {
      if (node == null) {
        return CompletableFuture.failedFuture(new NotLeading("the log is closed"));
      }
      waiting.add(proposal);
      send();
    }
    return proposal.outcome;
  }

  @GuardedBy("this")
  private void send() {
    while (node != null && !waiting.isEmpty() && inFlight.size() < MAX_IN_FLIGHT) {
      Entry entry = nextEntry();
      inFlight.add(entry);
      Task task = new Task(ByteBuffer.wrap(entry.bytes()), entry, entry.term);
      try {
        node.apply(task);
      } catch (IllegalStateException e) {
        node = null; // The engine is closing. It calls the entry's run from another thread.
      }
    }
  }

  @GuardedBy("this")
  private Entry nextEntry() {
    Proposal first = waiting.remove();
    Entry entry = new Entry(this, first.term);
    entry.proposals.add(first);
    int bytes = first.bytes;
    @Nullable Proposal next = waiting.peek();
    while (next != null
        && next.term == first.term
        && entry.proposals.size() < MAX_COMMANDS
        && bytes + next.bytes <= MAX_BYTES) {
      entry.proposals.add(waiting.remove());
      bytes += next.bytes;
      next = waiting.peek();
    }
    return entry;
  }

  private synchronized void ended(Entry entry) {
    if (inFlight.remove(entry)) {
      send();
    }
  }

  /** An entry of the log, with the futures of its commands. */
  static final class Entry implements com.alipay.sofa.jraft.Closure {
    private final Appender appender;
    private final long term;
    private final List<Proposal> proposals = new ArrayList<>();

    private Entry(Appender appender, long term) {
      this.appender = appender;
      this.term = term;
    }

    private byte[] bytes() {
      Batch.Builder batch = Batch.newBuilder();
      proposals.forEach(proposal -> batch.addCommands(proposal.command));
      return EntryFormat.bytes(batch.build());
    }

    int size() {
      return proposals.size();
    }

    Command command(int index) {
      return proposals.get(index).command;
    }

    /** Called when all commands of the entry were applied. */
    void complete(List<Applied> outcomes) {
      appender.ended(this);
      for (int i = 0; i < outcomes.size(); i++) {
        outcomes.get(i).to(proposals.get(i).outcome);
      }
    }

    /** Called by the engine, in any thread, and only if the entry failed. */
    @Override
    public void run(Status status) {
      appender.ended(this);
      fail(
          certainlyNotAppended(status)
              ? new NotLeading(status.getErrorMsg())
              : new UnknownOutcome(String.valueOf(status.getErrorMsg())));
    }

    private void fail(RuntimeException failure) {
      proposals.forEach(proposal -> proposal.outcome.completeExceptionally(failure));
    }

    /**
     * Whether the commands are certainly not in the log. The engine uses one error code for "does
     * not lead" and for "lost the leadership while appending", so this also checks the text.
     */
    private static boolean certainlyNotAppended(Status status) {
      String detail = String.valueOf(status.getErrorMsg());
      RaftError error = status.getRaftError();
      return error == RaftError.EBUSY
          || error == RaftError.ENODESHUTDOWN
          || (error == RaftError.EPERM
              && (detail.equals("Is not leader.") || detail.startsWith("expected_term=")));
    }
  }

  /** The outcome of a command: a reply, or an exception of the namespace. */
  record Applied(@Nullable Reply reply, @Nullable RuntimeException failure) {
    private void to(CompletableFuture<Reply> outcome) {
      if (reply != null) {
        outcome.complete(reply);
      } else if (failure != null) {
        outcome.completeExceptionally(failure);
      }
    }
  }

  /** The command may or may not be in the log. */
  static final class UnknownOutcome extends RuntimeException {
    UnknownOutcome(String detail) {
      super(detail);
    }
  }
}
