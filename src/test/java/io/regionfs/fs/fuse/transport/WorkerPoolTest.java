package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.fuse.FakeChannel;
import io.regionfs.fs.fuse.MemoryFileSystem;
import io.regionfs.fs.fuse.RequestBuilder;
import io.regionfs.fs.fuse.RequestService;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.testing.Polling;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Requests from a fake kernel, some of which block: GETATTR of inode 1 answers, others wait. */
public class WorkerPoolTest {
  private static final int EINTR = -4;
  private static final int ENOTCONN = -107;

  private final CountDownLatch gate = new CountDownLatch(1);
  private final AtomicInteger blocked = new AtomicInteger();
  private final MemoryFileSystem fileSystem =
      new MemoryFileSystem() {
        @Override
        @SuppressWarnings("UnsynchronizedOverridesSynchronized") // the lock would block everybody
        public Attributes attributes(InodeId id) {
          if (!id.equals(InodeId.ROOT)) {
            try {
              blocked.incrementAndGet();
              gate.await();
            } catch (InterruptedException e) {
              throw new FsException(Errno.EINTR, "interrupted", e);
            }
          }
          return super.attributes(InodeId.ROOT);
        }
      };
  private final ScheduledExecutorService clock = Executors.newScheduledThreadPool(1);
  private final FakeChannel channel = new FakeChannel();
  private final RequestService service =
      new RequestService(
          channel, fileSystem, clock, false, MountRecords.inMemory(SystemEnvironment.ofProcess()));

  private DeviceRequestLoop pool(int maxThreads) {
    DeviceRequestLoop pool =
        new DeviceRequestLoop(channel, service, fileSystem::newBuffer, clock, maxThreads);
    pool.start();
    return pool;
  }

  @AfterEach
  void nothingIsLeft() {
    clock.shutdownNow();
    assertThat(fileSystem.buffersOut).hasValue(0);
  }

  private void end(DeviceRequestLoop pool) throws Exception {
    channel.end();
    pool.ended().get(60, TimeUnit.SECONDS);
    assertThat(pool.join(Duration.ofSeconds(60))).isTrue();
    assertThat(pool.threads()).isZero();
  }

  private void ask(long unique, long inode) {
    channel.request(new RequestBuilder(Opcode.GETATTR, unique, inode).int32(0, 0).int64(0));
  }

  private void interrupt(long unique) {
    channel.request(new RequestBuilder(Opcode.INTERRUPT, unique | 1, 0).int64(unique));
  }

  private Map<Long, Integer> replies(int count) throws InterruptedException {
    Map<Long, Integer> errors = new HashMap<>();
    for (int i = 0; i < count; i++) {
      ByteBuffer reply = channel.awaitReply();
      errors.put(reply.getLong(8), reply.getInt(4));
    }
    return errors;
  }

  @Test
  void blockedRequestsDoNotBlockOthers() throws Exception {
    DeviceRequestLoop pool = pool(16);
    for (int i = 1; i <= 8; i++) {
      ask(2L * i, 5);
    }
    ask(100, 1);
    assertThat(replies(1)).containsEntry(100L, 0);
    gate.countDown();
    assertThat(replies(8)).hasSize(8).containsValue(0);
    end(pool);
  }

  @Test
  void threadsThatANewLoadNeedsStay() throws Exception {
    DeviceRequestLoop pool = pool(16);
    for (int i = 1; i <= 8; i++) {
      ask(2L * i, 5);
    }
    ask(100, 1);
    assertThat(replies(1)).containsEntry(100L, 0);
    gate.countDown();
    assertThat(replies(8)).hasSize(8);
    for (int i = 0; i < 50; i++) {
      ask(200 + 2L * i, 1);
      assertThat(replies(1)).hasSize(1);
    }
    assertThat(pool.threads()).isGreaterThanOrEqualTo(9);
    end(pool);
  }

  @Test
  @Tag("slow")
  void evenMoreThanTheLimitDoNot() throws Exception {
    DeviceRequestLoop pool = pool(1);
    for (int i = 1; i <= 5; i++) {
      ask(2L * i, 5);
    }
    ask(100, 1);
    assertThat(replies(1)).containsEntry(100L, 0);
    gate.countDown();
    assertThat(replies(5)).hasSize(5);
    end(pool);
  }

  private void askAs(long thread, long unique) {
    channel.request(
        new RequestBuilder(Opcode.GETATTR, unique, 5).from(thread).int32(0, 0).int64(0));
  }

  @Test
  void anInterruptEndsOnlyTheRequestOfAProgramThatIsKilled() throws Exception {
    DeviceRequestLoop pool = pool(16);
    // A stopped process keeps its signals pending, as one that waits for an answer does.
    Process program = new ProcessBuilder("sh", "-c", "kill -STOP $$").start();
    try {
      Polling.await(() ->
          Files.readString(Path.of("/proc/" + program.pid() + "/status")).contains("stopped"));
      askAs(ProcessHandle.current().pid(), 2);
      askAs(0, 4);
      askAs(program.pid(), 6);
      askAs(program.pid(), 8);
      Polling.await(() -> blocked.get() >= 4);
      interrupt(2);
      interrupt(4);
      interrupt(6);
      program.destroy();
      assertThat(replies(1)).containsEntry(6L, EINTR);
      gate.countDown();
      assertThat(replies(3)).isEqualTo(Map.of(2L, 0, 4L, 0, 8L, 0));
    } finally {
      program.destroyForcibly();
    }
    end(pool);
  }

  @Test
  void aFinishedRequestIsInterruptedNoMore() throws Exception {
    DeviceRequestLoop pool = pool(1);
    ask(2, 1);
    assertThat(replies(1)).containsEntry(2L, 0);
    Polling.await("its thread has ended it", () -> !service.interrupts().interrupt(2));
    interrupt(2);
    assertThat(replies(1)).containsEntry(3L, -11);
    for (int i = 0; i < 100; i++) {
      ask(10 + 2L * i, 1);
    }
    assertThat(replies(100).values()).containsOnly(0);
    end(pool);
  }

  @Test
  void closingRefusesWhatComes() throws Exception {
    DeviceRequestLoop pool = pool(4);
    pool.leave();
    int threads = pool.threads();
    for (int i = 0; i < threads; i++) {
      ask(2 + 2L * i, 1);
    }
    assertThat(replies(threads).values()).containsOnly(ENOTCONN);
    pool.ended().get(60, TimeUnit.SECONDS);
    assertThat(pool.join(Duration.ofSeconds(60))).isTrue();
  }
}
