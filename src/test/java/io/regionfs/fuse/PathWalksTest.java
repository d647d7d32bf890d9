package io.regionfs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.data.AnonymousBuffer;
import io.regionfs.fuse.cache.KernelCaches;
import io.regionfs.fuse.cache.NameGrant;
import io.regionfs.fuse.protocol.FuseLimits;
import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A call that finds a changed name while it holds the lock of the root directory. */
class PathWalksTest {
  private static final InodeId ROOT = InodeId.ROOT;
  private static final SystemCall OPENAT2 = new SystemCall(437, 0, 0x1000, 0, 0);

  private final FakeChannel channel = new FakeChannel();
  private final LeasedHost host = new LeasedHost.Shared().newHost();
  private final AtomicLong now = new AtomicLong();
  private final KernelCaches caches = new KernelCaches(host.fileSystem(), channel, now::get);
  private SystemCall call = OPENAT2;
  private final EstaleRetries retries =
      new EstaleRetries(host.fileSystem(), new RepeatedCalls(thread -> call, now::get));
  private final PathWalks walks = new PathWalks(caches, retries, thread -> OPENAT2);
  private final AnonymousBuffer buffer = new AnonymousBuffer(FuseLimits.BUFFER_BYTES);
  private final Request request = new Request(buffer);
  private final CompletableFuture<Boolean> unlocked = new CompletableFuture<>();

  @AfterEach
  void close() {
    unlocked.complete(true);
    caches.close();
    buffer.close();
  }

  /** Offers the kernel a name that the filesystem does not have. */
  private boolean cachesName() {
    NameGrant grant = caches.keepName(ROOT, Name.of("gone"), ROOT, false, caches.mark(ROOT));
    grant.sent();
    return grant.nanos() > 0;
  }

  private void walkAfter(long nanos) {
    now.addAndGet(nanos);
    request.received(new RequestBuilder(Opcode.GETATTR, 1, ROOT.value()).into(buffer));
    walks.serve(Opcode.GETATTR, request, () -> {});
  }

  @Test
  void aCallIsNotRestartedTwiceHoweverLongItWaits() {
    retries.onMaybeRestarted(1);
    now.addAndGet(2 * RepeatedCalls.LONGEST.toNanos());
    retries.onMaybeRestarted(2);
    assertThat(retries.mayRestart(1)).isFalse();
    call = SystemCall.HIDDEN;
    assertThat(retries.mayRestart(1)).as("the thread has ended").isTrue();
  }

  @Test
  void aRepeatedCallLeavesNoCachedNameForTheNextOneToWaitFor() {
    caches.begin();
    assertThat(cachesName()).isTrue();
    caches.forget(ROOT);
    channel.duringNotice = unlocked::join;
    assertThatThrownBy(() -> walkAfter(0))
        .isInstanceOfSatisfying(
            FsException.class,
            e ->
                assertThat(retries.explained(request, Opcode.GETATTR, e).errno())
                    .isEqualTo(Errno.ESTALE));
    unlocked.complete(true);

    walkAfter(2 * host.leaseNanos);
    assertThat(cachesName()).as("on its way to the lock").isFalse();
    walkAfter(2 * host.leaseNanos);
    assertThat(cachesName()).as("after a long wait for the lock").isFalse();

    retries.done(request.thread(), Opcode.CREATE);
    walkAfter(2 * host.leaseNanos);
    assertThat(cachesName()).as("in the thread's next call").isTrue();
  }
}
