package io.regionfs.fs.fuse.handlers;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Requests that meet the lock of a file that may have been closed. */
class ClosingFilesTest {
  private static final InodeId FILE = new InodeId(7);
  private static final long HOLDER = 1;
  private static final long ASKER = 2;

  private final AtomicInteger questions = new AtomicInteger();

  /** Every answer is a conflict. Returns how often the question was asked. */
  private int ask(ClosingFiles closing, long handle, Runnable meanwhile) {
    return closing.ask(
        FILE,
        handle,
        () -> {
          meanwhile.run();
          return questions.incrementAndGet();
        },
        answer -> true);
  }

  @Test
  void aConflictIsAskedAgainAfterTheRelease() {
    ClosingFiles closing = new ClosingFiles(Duration.ofHours(1));
    closing.onFlush(FILE, HOLDER);

    Runnable release =
        () -> {
          var _ = CompletableFuture.runAsync(() -> closing.onReleased(FILE, HOLDER));
        };

    assertThat(ask(closing, ASKER, release)).isEqualTo(2);
  }

  @Test
  void aFileWithoutFlushIsAwaitedWhileItHasLocks() {
    ClosingFiles closing = new ClosingFiles(Duration.ofHours(1));
    closing.onUnflushed(FILE, HOLDER, () -> false);
    assertThat(ask(closing, ASKER, () -> {})).isEqualTo(1);

    closing.onUnflushed(FILE, HOLDER, () -> true);
    Runnable release =
        () -> {
          var _ = CompletableFuture.runAsync(() -> closing.onReleased(FILE, HOLDER));
        };

    assertThat(ask(closing, ASKER, release)).isEqualTo(3);
  }

  @Test
  void aReleaseThatHasBegunIsAwaitedBeyondTheGrace() {
    ClosingFiles closing = new ClosingFiles(Duration.ZERO);
    closing.onRelease(FILE, HOLDER);

    Runnable release =
        () -> {
          var _ = CompletableFuture.runAsync(() -> closing.onReleased(FILE, HOLDER));
        };

    assertThat(ask(closing, ASKER, release)).isEqualTo(2);
  }

  @Test
  void theConflictStandsIfTheFileHasAnotherDescriptor() {
    ClosingFiles closing = new ClosingFiles(Duration.ofMillis(1));
    closing.onFlush(FILE, HOLDER);

    assertThat(ask(closing, ASKER, () -> {})).isEqualTo(1);
  }

  @Test
  void noRequestWaitsForItsOwnFile() {
    ClosingFiles closing = new ClosingFiles(Duration.ofHours(1));
    closing.onFlush(FILE, HOLDER);

    assertThat(ask(closing, HOLDER, () -> {})).isEqualTo(1);
  }
}
