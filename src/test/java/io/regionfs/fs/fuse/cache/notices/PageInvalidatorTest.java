package io.regionfs.fs.fuse.cache.notices;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.fuse.FakeChannel;
import io.regionfs.fs.fuse.RequestBuilder;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Write;
import io.regionfs.fs.fuse.transport.CurrentRequest;
import io.regionfs.fs.fuse.transport.Interrupts;
import io.regionfs.memory.AnonymousBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * With a kernel that does not wait for pages that are on their way: dropping pages returns once all
 * are saved that threads had received, whether they have told of them or not.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
public class PageInvalidatorTest {
  private static final long INODE = 7;
  private static final long REQUEST = 8;
  private static final long HALF_SECOND = 500;

  private final FakeChannel channel = new FakeChannel();
  private final ScheduledExecutorService clock = Executors.newScheduledThreadPool(1);
  private final Interrupts interrupts = new Interrupts(clock);
  private final PageInvalidator pages =
      new PageInvalidator(channel, () -> {}, interrupts::received);
  private final AnonymousBuffer buffer = new AnonymousBuffer(1 << 16);
  private final Request request = new Request(buffer);
  private final CurrentRequest thread = new CurrentRequest(new Thread("serving"));

  @BeforeEach
  void aThreadWaitsForRequests(@TempDir Path notMounted) {
    pages.awaitWritesAt(notMounted); // a nudge comes back at once, seen by nobody
    interrupts.add(thread);
  }

  @AfterEach
  void close() {
    pages.close();
    buffer.close();
    clock.shutdownNow();
  }

  private void receive(int opcode, long inode, int writeFlags) {
    RequestBuilder write = new RequestBuilder(opcode, REQUEST, inode).int64(1, 0);
    request.received(
        write.int32(4, writeFlags).int64(0).int32(0, 0).data(new byte[4]).into(buffer));
    pages.writes().begin(request);
    thread.begin(REQUEST);
  }

  private CompletableFuture<Void> drop() {
    return CompletableFuture.runAsync(() -> pages.drop(INODE, 0, 4096));
  }

  private static void staysOpen(CompletableFuture<Void> dropping) throws InterruptedException {
    TimeUnit.MILLISECONDS.sleep(HALF_SECOND);
    assertThat(dropping).isNotDone();
  }

  @Test
  void aPageThatWasReceivedAndNotToldOfIsWaitedFor() throws Exception {
    CompletableFuture<Void> dropping = drop();
    staysOpen(dropping);
    assertThat(channel.notifier).hasSize(1);
    receive(Opcode.WRITE, INODE, Write.FROM_CACHE);
    staysOpen(dropping);
    pages.writes().end(REQUEST);
    dropping.get();
  }

  @Test
  void aPageThatIsBeingSavedIsWaitedFor() throws Exception {
    receive(Opcode.WRITE, INODE, Write.FROM_CACHE);
    CompletableFuture<Void> dropping = drop();
    staysOpen(dropping);
    pages.writes().end(REQUEST);
    dropping.get();
  }

  @Test
  void otherRequestsAreNotWaitedFor() throws Exception {
    receive(Opcode.WRITE, INODE, 0);
    drop().get();
    thread.end();
    receive(Opcode.WRITE, INODE + 1, Write.FROM_CACHE);
    drop().get();
    thread.end();
    receive(Opcode.GETATTR, INODE, Write.FROM_CACHE);
    drop().get();
  }

  @Test
  void aThreadThatHasLeftIsNotWaitedFor() throws Exception {
    CompletableFuture<Void> dropping = drop();
    staysOpen(dropping);
    interrupts.remove(thread);
    dropping.get();
  }

  @Test
  void onceTheMountIsBeingClosedNobodyIsWaitedFor() throws Exception {
    CompletableFuture<Void> dropping = drop();
    staysOpen(dropping);
    pages.stop();
    dropping.get();
  }

  private PageInvalidator impatient(Path notMounted) {
    PageInvalidator made =
        new PageInvalidator(channel, () -> {}, () -> () -> true, Duration.ofMillis(10));
    made.awaitWritesAt(notMounted);
    return made;
  }

  private void receivePage(PageInvalidator at, long number, long inode) {
    RequestBuilder write = new RequestBuilder(Opcode.WRITE, number, inode).int64(1, 0);
    request.received(
        write.int32(4, Write.FROM_CACHE).int64(0).int32(0, 0).data(new byte[4]).into(buffer));
    at.writes().begin(request);
  }

  @Test
  void aSlowPageIsWaitedForBeyondTheWarning(@TempDir Path notMounted) throws Exception {
    try (PageInvalidator slow = impatient(notMounted)) {
      receivePage(slow, REQUEST, INODE);
      CompletableFuture<Void> dropping =
          CompletableFuture.runAsync(() -> assertThat(slow.awaitStores(INODE, 0, 4096)).isTrue());
      staysOpen(dropping);
      slow.writes().end(REQUEST);
      dropping.get();
    }
  }

  @Test
  void pagesDoNotCountAsSavedWhileTheKernelMayHoldThemBack(@TempDir Path notMounted) {
    try (PageInvalidator busy = impatient(notMounted)) {
      for (int number = 1; number <= PageInvalidator.MANY_WRITES; number++) {
        receivePage(busy, 2L * number, INODE + 1);
      }
      assertThat(busy.awaitStores(INODE, 0, 4096)).isFalse();
      busy.writes().end(2);
      assertThat(busy.awaitStores(INODE, 0, 4096)).isTrue();
    }
  }

  @Test
  void stalePagesDoNotWaitForTheWriteBacksOfOtherFiles(@TempDir Path notMounted) {
    try (PageInvalidator busy =
        new PageInvalidator(channel, () -> {}, () -> () -> true, Duration.ofDays(1))) {
      busy.awaitWritesAt(notMounted);
      for (int number = 1; number <= PageInvalidator.MANY_WRITES; number++) {
        receivePage(busy, 2L * number, INODE + 1);
      }
      assertThat(busy.awaitSentStores(INODE)).isFalse();
      busy.writes().end(2);
      assertThat(busy.awaitSentStores(INODE)).isTrue();
    }
  }
}
