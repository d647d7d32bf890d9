package io.regionfs.caching;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.WantRange;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

class RangeWaitsTest {
  private static final long SLOW = 1;
  private static final long PRESENT = 2;

  private final Semaphore arrived = new Semaphore(0);
  private final Semaphore replies = new Semaphore(0);

  private CacheReply answer(WantRange range) {
    boolean present = range.getReplica().getInode() == PRESENT;
    if (!present && !range.getAtOnce()) {
      arrived.release();
      replies.acquireUninterruptibly();
    }
    return CacheReply.newBuilder().setReady(present).build();
  }

  private static WantRange of(long inode) {
    return WantRange.newBuilder()
        .setReplica(CachedAt.newBuilder().setNode(1).setInode(inode))
        .build();
  }

  @Test
  void slowFilesLeavePlacesForTheCallsOfOthers() throws InterruptedException {
    RangeWaits waits =
        new RangeWaits(SystemEnvironment.ofProcess(), (host, range) -> answer(range));
    ExecutorService readers = Executors.newCachedThreadPool();
    try {
      for (int i = 0; i < RangeWaits.MOST_WAITING; i++) {
        readers.execute(() -> assertThat(waits.ask(of(SLOW), 0).getReady()).isFalse());
      }
      arrived.acquire(RangeWaits.MOST_WAITING);

      assertThat(waits.ask(of(SLOW), 0).getReady()).isFalse();
      assertThat(waits.ask(of(PRESENT), 0).getReady()).isTrue();
      assertThat(arrived.availablePermits()).isZero();
    } finally {
      replies.release(RangeWaits.MOST_WAITING);
      readers.shutdown();
    }
  }
}
