package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.error.RaftError;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Lets many readers share read barriers. Only one barrier is in progress. Readers that arrive
 * meanwhile share the next one, because the one in progress began before they arrived and could
 * miss commands that were answered since.
 */
final class ReadBarriers {
  private static final byte[] NO_CONTEXT = {};

  /** The engine's timer for barriers would wake a thousand times a second, for ever. */
  private static final long NO_ENGINE_TIMEOUT = -1;

  private final Environment environment;
  private final Duration timeout;

  @GuardedBy("this")
  private @Nullable Node node;

  @GuardedBy("this")
  private @Nullable Passage running;

  /** One timer serves many barriers, because setting it wakes a thread. */
  @GuardedBy("this")
  private boolean timerSet;

  @GuardedBy("this")
  private @Nullable CompletableFuture<Void> next;

  ReadBarriers(Environment environment, Duration timeout) {
    this.environment = environment;
    this.timeout = timeout;
  }

  synchronized void attach(Node newNode) {
    node = newNode;
  }

  /** Fails waiting and later barriers. The one in progress ends with the engine. */
  void detach() {
    synchronized (this) {
      node = null;
    }
    failNext();
  }

  CompletableFuture<Void> pass() {
    CompletableFuture<Void> mine;
    synchronized (this) {
      if (node == null) {
        return CompletableFuture.failedFuture(new NotLeading("the log is closed"));
      }
      if (next == null) {
        next = new CompletableFuture<>();
      }
      mine = next;
      if (running == null) {
        start();
      }
    }
    return mine;
  }

  @GuardedBy("this")
  private void start() {
    CompletableFuture<Void> passed = next;
    if (passed == null || node == null) {
      return;
    }
    next = null;
    Passage passage = new Passage(this, passed, environment.nanos() + timeout.toNanos());
    running = passage;
    if (!timerSet) {
      setTimer(timeout);
    }
    try {
      node.readIndex(NO_CONTEXT, passage);
    } catch (IllegalStateException e) {
      node = null; // The engine is closing. It calls the passage's run from another thread.
    }
  }

  @GuardedBy("this")
  private void setTimer(Duration delay) {
    var _ = environment.schedule(delay, this::onTimer);
    timerSet = true;
  }

  private void onTimer() {
    Passage passage;
    synchronized (this) {
      timerSet = false;
      passage = running;
      if (passage == null) {
        return;
      }
      long left = passage.deadline - environment.nanos();
      if (left > 0) {
        setTimer(Duration.ofNanos(left));
        return;
      }
    }
    // Only the first outcome counts: this one, or the engine's.
    passage.run(new Status(RaftError.ETIMEDOUT, "read-index request timeout"));
  }

  private void ended() {
    boolean closed;
    synchronized (this) {
      running = null;
      start();
      closed = node == null;
    }
    if (closed) {
      failNext();
    }
  }

  private void failNext() {
    CompletableFuture<Void> failed;
    synchronized (this) {
      failed = next;
      next = null;
    }
    if (failed != null) {
      failed.completeExceptionally(new NotLeading("the log is closed"));
    }
  }

  private static final class Passage extends ReadIndexClosure {
    private final ReadBarriers barriers;
    private final CompletableFuture<Void> passed;
    private final long deadline;

    Passage(ReadBarriers barriers, CompletableFuture<Void> passed, long deadline) {
      super(NO_ENGINE_TIMEOUT);
      this.deadline = deadline;
      this.barriers = barriers;
      this.passed = passed;
    }

    @Override
    public void run(Status status, long index, byte[] context) {
      barriers.ended();
      if (status.isOk()) {
        passed.complete(null);
      } else {
        passed.completeExceptionally(new NotLeading(status.toString()));
      }
    }
  }
}
