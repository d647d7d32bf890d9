package io.regionfs.dataserver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the answers to calls that must not be carried out twice. A repeated call gets the answer to
 * the first one. Only successful answers are kept, because a call that failed has changed nothing
 * and may be carried out again. Above a limit, the oldest answers are dropped. A client repeats a
 * call within seconds, so it does not miss them.
 */
final class CallDeduplicator {
  private record Id(long client, long sequence) {}

  private final int limit;

  @GuardedBy("this")
  private final Map<Id, CompletableFuture<Reply>> answers = new LinkedHashMap<>();

  CallDeduplicator(int limit) {
    this.limit = limit;
  }

  /**
   * Returns the answer to a call. If the call was carried out before, or another thread is carrying
   * it out, this is the answer of that first time. Otherwise, {@code work} runs in this thread. It
   * must not throw, and must not wait for another call of this object.
   */
  Reply once(Request request, Supplier<Reply> work) {
    Id id = new Id(request.getClientId(), request.getSequence());
    CompletableFuture<Reply> mine = new CompletableFuture<>();
    @Nullable CompletableFuture<Reply> earlier;
    synchronized (this) {
      earlier = answers.putIfAbsent(id, mine);
      if (answers.size() > limit) {
        answers.remove(answers.keySet().iterator().next());
      }
    }
    if (earlier != null) {
      return earlier.join();
    }
    Reply reply = work.get();
    if (reply.getErrno() != 0) {
      synchronized (this) {
        answers.remove(id, mine);
      }
    }
    mine.complete(reply);
    return reply;
  }
}
