package io.regionfs.memory.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.ClockDrift;
import io.regionfs.base.threads.Environment;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Keeps the answers to calls that must not be carried out twice, until their callers say that they
 * do not wait for them any more. A repeated call gets the answer to the first one. Only successful
 * answers are kept, because a call that failed has changed nothing and may be carried out again.
 *
 * <p>A caller that has ended says nothing. So the one that was heard least recently is forgotten
 * when there are too many, and {@link #mayHaveMissed} tells which repeated calls that concerns.
 */
final class CallDeduplicator {
  /** Of one caller. Only one with more open calls than a request can name gets that far. */
  private static final int MOST_ANSWERS = 8192;

  private final Environment environment;
  private final int mostCallers;

  /** By their ids, the one that was heard least recently first. */
  @GuardedBy("this")
  private final Map<Long, Caller> callers = new LinkedHashMap<>(16, 0.75f, true);

  /** No answer is missing to a call that was sent after this {@link Environment#nanos}. */
  @GuardedBy("this")
  private long completeSince;

  private static final class Caller {
    /** By their sequences. */
    private final TreeMap<Long, CompletableFuture<Reply>> answers = new TreeMap<>();

    private long heardAt;

    void forgetAcknowledged(Request request) {
      answers.headMap(request.getAcknowledged(), true).clear();
      if (request.getHome().hasAwaited()) {
        List<Long> awaited = request.getHome().getAwaited().getSequencesList();
        answers.headMap(request.getSequence()).keySet().retainAll(awaited);
      }
      if (answers.size() > MOST_ANSWERS) {
        answers.pollFirstEntry();
      }
    }
  }

  CallDeduplicator(Environment environment, int mostCallers) {
    this.environment = environment;
    this.completeSince = environment.nanos();
    this.mostCallers = mostCallers;
  }

  /**
   * Passes on the answer to a call. If the call was carried out before, or another thread is
   * carrying it out, this is the answer of that first time. Otherwise, {@code work} runs in this
   * thread. It must not throw.
   */
  void once(Request request, Supplier<Reply> work, Consumer<Reply> answer) {
    CompletableFuture<Reply> mine = new CompletableFuture<>();
    Caller caller;
    CompletableFuture<Reply> earlier;
    synchronized (this) {
      caller = heard(request.getClientId());
      caller.forgetAcknowledged(request);
      earlier = caller.answers.putIfAbsent(request.getSequence(), mine);
    }
    if (earlier != null) {
      var _ = earlier.thenAccept(answer);
      return;
    }
    Reply reply = work.get();
    if (reply.getErrno() != 0) {
      synchronized (this) {
        caller.answers.remove(request.getSequence(), mine);
      }
    }
    mine.complete(reply);
    answer.accept(reply);
  }

  @GuardedBy("this")
  private Caller heard(long id) {
    Caller caller = callers.computeIfAbsent(id, _ -> new Caller());
    caller.heardAt = environment.nanos();
    if (callers.size() > mostCallers) {
      Map.Entry<Long, Caller> silent = callers.entrySet().iterator().next();
      completeSince = silent.getValue().heardAt;
      callers.remove(silent.getKey());
    }
    return caller;
  }

  /** Whether a call without a known answer may have been carried out all the same. */
  synchronized boolean mayHaveMissed(HomeCall call) {
    return ClockDrift.atMost(call.getUnansweredNanos()) > environment.nanos() - completeSince;
  }
}
