package io.regionfs.net.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.threads.DaemonThreads;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class EventLoopsTest {
  private final Semaphore allowed = new Semaphore(0);
  private final EventLoops loops =
      new EventLoops(
          4,
          loop -> {
            if (!allowed.tryAcquire()) {
              throw new RejectedExecutionException("at the limit");
            }
            DaemonThreads.start(loop, "loop");
          });

  @AfterEach
  void close() {
    var _ = loops.shutdownGracefully();
  }

  private Set<Thread> servingThreads() throws Exception {
    Set<Thread> threads = new HashSet<>();
    for (int i = 0; i < 8; i++) {
      threads.add(loops.submit(Thread::currentThread).get());
    }
    return threads;
  }

  @Test
  void runningThreadsServeAllUntilMoreCanStart() throws Exception {
    assertThatThrownBy(loops::next).hasMessage("at the limit");
    allowed.release();
    assertThat(servingThreads()).hasSize(1);
    allowed.release(10);
    assertThat(servingThreads()).hasSize(4);
  }
}
