package io.regionfs.metadata.server.term;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Runs passes of some long work in a term, one at a time.
 *
 * <pre>
 * resting → passing   a pass is asked for, or the pause that the last one wanted is over
 * passing → passing   the pass has ended, and another was asked for meanwhile
 * passing → resting   otherwise
 * </pre>
 */
public final class Passes {
  /** What the passes do. */
  public interface Work {
    /**
     * @param asked false if the pass only begins because a pause is over
     */
    CompletableFuture<Void> beginPass(boolean asked);

    /** Returns the pause before a pass that nobody asks for; null: none is needed. */
    @Nullable Duration endPass(@Nullable Throwable failure);
  }

  private final TermEventLoop term;
  private final Work work;
  private final Alarm next;

  /** Completes after the pass that was asked for and has not begun. */
  private @Nullable CompletableFuture<Void> asked;

  /** The same for the pass in progress; null if there is none, or nobody has asked for it. */
  private @Nullable CompletableFuture<Void> answering;

  private boolean passing;
  private long notBefore;

  public Passes(TermEventLoop term, Work work) {
    this.term = term;
    this.work = work;
    this.next = new Alarm(term, this::begin);
    this.notBefore = term.now();
  }

  /** Asks for a pass that has not begun yet. The result completes when it has ended. */
  @CanIgnoreReturnValue
  public CompletableFuture<Void> soon() {
    if (asked == null) {
      asked = new CompletableFuture<>();
      next.setWithin(Duration.ofNanos(notBefore - term.now()));
    }
    return asked;
  }

  /** Whether a pass that was asked for has not ended. */
  public boolean isAskedFor() {
    return asked != null || answering != null;
  }

  /** The next pass that is asked for begins no sooner. */
  public void restFor(long nanos) {
    notBefore = term.now() + nanos;
  }

  private void begin() {
    if (!passing) {
      passing = true;
      answering = asked;
      asked = null;
      var _ =
          TermEventLoop.attempt(() -> work.beginPass(answering != null))
              .whenComplete((done, failure) -> end(failure));
    }
  }

  private void end(@Nullable Throwable failure) {
    CompletableFuture<Void> answered = answering;
    answering = null;
    passing = false;
    Duration pause = work.endPass(failure);
    if (asked != null) {
      next.setWithin(Duration.ofNanos(notBefore - term.now()));
    } else if (pause != null) {
      next.setWithin(pause);
    }
    if (answered != null) {
      answered.complete(null);
    }
  }
}
