package io.regionfs.fs.fuse.cache.pages;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.WrittenRanges.Range;
import java.lang.reflect.Proxy;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class DropQueueTest {
  private final DropQueue queue = new DropQueue(SystemEnvironment.ofProcess());
  private final BlockingQueue<Range> begun = new LinkedBlockingQueue<>();

  /** The answer to the READ for which all drops wait. */
  private final CompletableFuture<Boolean> answered = new CompletableFuture<>();

  @AfterEach
  void close() {
    answered.complete(true);
    queue.close();
  }

  private OpenFile newFile() {
    return (OpenFile)
        Proxy.newProxyInstance(
            OpenFile.class.getClassLoader(),
            new Class<?>[] {OpenFile.class},
            (file, method, with) -> {
              if (method.getName().equals("hashCode")) {
                return System.identityHashCode(file);
              }
              begun.add(new Range((Long) with[0], (Long) with[0] + (Long) with[1]));
              return answered.join();
            });
  }

  private @Nullable Range next() throws InterruptedException {
    return begun.poll(30, SECONDS);
  }

  @Test
  void theDropsOfAFileThatWaitsAreJoinedAndDelayNoOtherFile() throws Exception {
    OpenFile waiting = newFile();
    queue.add(waiting, 0, 10);
    assertThat(next()).isEqualTo(new Range(0, 10));
    for (int at = 0; at < 1000; at += 10) {
      queue.add(waiting, at, 10);
    }

    queue.add(newFile(), 5000, 10);
    assertThat(next()).isEqualTo(new Range(5000, 5010));

    answered.complete(true);
    assertThat(next()).isEqualTo(new Range(0, 1000));
  }

  @Test
  void anAwaitedDropOvertakesThoseThatWaitForItsRequest() throws Exception {
    for (int file = 0; file < 100; file++) {
      queue.add(newFile(), 0, 10);
    }

    queue.start(() -> answered.complete(true));

    for (int file = 0; file < 100; file++) {
      assertThat(next()).isEqualTo(new Range(0, 10));
    }
  }
}
