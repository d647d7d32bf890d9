package io.regionfs.fs.fuse.cache.names;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.FakeChannel;
import io.regionfs.fs.fuse.LeasedHost;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.NameGrant;
import io.regionfs.fs.fuse.cache.TestCaches;
import io.regionfs.testing.Polling;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Which names the kernel is told to drop, and when. The names are in the root directory. */
class NameInvalidatorTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private static final int INVAL_ENTRY = 3;
  private static final InodeId ROOT = InodeId.ROOT;
  private static final Caller CALLER = new Caller(0, 0, 0);

  private final FakeChannel channel = new FakeChannel();
  private final LeasedHost.Shared shared = new LeasedHost.Shared();
  private final LeasedHost host = shared.newHost();
  private final FileSystem other = shared.newHost().fileSystem();
  private final AtomicLong now = new AtomicLong(Long.MAX_VALUE - SECOND);
  private final KernelCaches caches = TestCaches.of(host.fileSystem(), channel, now::get);
  private final CompletableFuture<Boolean> unlocked = new CompletableFuture<>();

  NameInvalidatorTest() {
    for (String name : List.of("a", "b")) {
      other.makeDirectory(ROOT, Name.of(name), 0755, CALLER);
    }
    caches.begin();
  }

  @AfterEach
  void close() {
    unlocked.complete(true);
    caches.close();
  }

  private InodeId inode(String name) {
    return other.lookup(ROOT, Name.of(name)).inode();
  }

  private NameGrant give(String name, boolean renewed) {
    NameGrant grant =
        caches.keepName(
            ROOT, Name.of(name), other.lookup(ROOT, Name.of(name)), renewed, caches.mark(ROOT), 0);
    assertThat(grant.nanos()).isPositive();
    return grant;
  }

  /** The notices for names since the last call. */
  private List<String> notices() {
    List<String> notices = new ArrayList<>();
    for (ByteBuffer notice; (notice = channel.notifier.poll()) != null; ) {
      if (notice.getInt(4) == INVAL_ENTRY) {
        String name = StandardCharsets.UTF_8.decode(notice.slice(32, notice.getInt(24))).toString();
        assertThat(notice.capacity()).isEqualTo(32 + name.length() + 1);
        notices.add((notice.getInt(28) == 1 ? "expire " : "remove ") + name);
      }
    }
    return notices;
  }

  private List<String> walk(InodeId directory) {
    caches.checkNames(directory, 0);
    return finishedNotices();
  }

  /** A walk does not wait for a slow notice if the names are right. */
  private List<String> finishedNotices() {
    Polling.await("the notices are sent", () -> caches.droppingPages() == 0);
    return notices();
  }

  private boolean attributesAreCached() {
    return caches.keepAttributes(ROOT, caches.mark(ROOT)) > 0;
  }

  @Test
  void theNextWalkAndNotTheRecallExpiresTheNamesOfOneDirectory() {
    var inner = other.makeFile(inode("a"), Name.of("f"), 0644, CALLER);
    caches.keepName(inode("a"), Name.of("f"), inner, false, caches.mark(inode("a")), 0).sent();
    give("a", false).sent();
    give("b", false).sent();
    assertThat(walk(ROOT)).isEmpty();
    other.rmdir(ROOT, Name.of("b"));
    assertThat(notices()).isEmpty();
    assertThat(attributesAreCached()).as("walks have to come by").isFalse();
    assertThat(walk(ROOT)).containsExactlyInAnyOrder("expire a", "expire b");
    assertThat(attributesAreCached()).isTrue();
    assertThat(walk(ROOT)).isEmpty();
    assertThat(walk(inode("a"))).isEmpty();
  }

  private List<Name> suspectNamesOf(InodeId inode) {
    List<Name> found = new ArrayList<>();
    caches.forEachSuspectName(inode, now.get(), (directory, name) -> found.add(name));
    return found;
  }

  /** The program can be in its next call before the answering thread runs again. */
  @Test
  void aNameIsAPossibleSourceOfARenameBeforeItsAnswerCountsAsSent() {
    host.leaseNanos = KernelNames.LONGEST;
    give("a", false);
    now.addAndGet(SECOND / 10);
    give("b", false).sent();
    other.rename(ROOT, Name.of("a"), ROOT, Name.of("c"), 0);
    assertThat(suspectNamesOf(inode("c"))).containsExactly(Name.of("a"));
  }

  @Test
  void soIsANameThatHadExpiredAndIsBeingRenewed() {
    give("a", false).sent();
    now.addAndGet(host.leaseNanos + 5 * SECOND);
    give("a", true);
    other.rename(ROOT, Name.of("a"), ROOT, Name.of("c"), 0);
    assertThat(suspectNamesOf(inode("c"))).containsExactly(Name.of("a"));
  }

  @Test
  void namesAreExpiredAfterANewLeaderAndWithoutALease() {
    give("a", false).sent();
    host.listener().forgetAll();
    assertThat(walk(ROOT)).containsExactly("expire a");
    now.addAndGet(2 * SECOND);
    give("b", false).sent();
    host.leaseNanos = 0;
    assertThat(walk(ROOT)).containsExactly("expire b");
  }

  @Test
  void aNameCountsFromWhenItsAnswerWasSent() {
    give("a", false).sent();
    NameGrant late = give("b", false);
    now.addAndGet(2 * host.leaseNanos);
    late.sent();
    host.listener().forget(ROOT);
    assertThat(walk(ROOT)).containsExactly("expire b");
  }

  @Test
  void aNameThatIsBeingRenewedIsRemovedOnlyIfItHasChanged() {
    give("a", true).sent();
    give("b", true).sent();
    other.rmdir(ROOT, Name.of("b"));
    assertThat(walk(ROOT)).containsExactly("remove b");
    assertThat(attributesAreCached()).as("the other name may change next").isFalse();
    now.addAndGet(SECOND);
    assertThat(walk(ROOT)).containsExactly("expire a");
    assertThat(attributesAreCached()).isTrue();
  }

  @Test
  void aWalkNeedsNoLockIfNoCachedNameHasChanged() {
    give("a", false).sent();
    other.rmdir(ROOT, Name.of("b"));
    caches.onLocked(ROOT);
    caches.checkNames(ROOT, 0);
    assertThat(notices()).isEmpty();
    assertThat(attributesAreCached()).isFalse();
    caches.onUnlocked(ROOT);
    assertThat(finishedNotices()).as("once the lock is free").containsExactly("expire a");
    assertThat(attributesAreCached()).isTrue();
  }

  @Test
  void aNameThatNothingCanDropIsWaitedFor() {
    give("a", false).sent();
    other.rmdir(ROOT, Name.of("a"));
    channel.duringNotice = unlocked::join;

    var walk = CompletableFuture.runAsync(() -> caches.checkNames(ROOT, 0));

    assertThat(walk)
        .failsWithin(100, TimeUnit.MILLISECONDS)
        .withThrowableOfType(TimeoutException.class);
    now.addAndGet(host.leaseNanos);
    walk.join();
  }

  @Test
  void aKernelThatCannotExpireNamesKeepsDirectoriesBrieflyAndGetsNoNotice() {
    caches.use(HostFeatures.ALL.without("expire-only"));
    NameGrant grant = give("a", false);
    grant.sent();
    other.rmdir(ROOT, Name.of("b"));

    assertThat(grant.nanos()).isLessThan(SECOND);
    assertThat(walk(ROOT)).isEmpty();
    assertThat(attributesAreCached()).as("walks have to come by").isFalse();
  }

  @Test
  void aNameFollowsARenameOfThisHost() {
    InodeId target = inode("b");
    give("a", false).sent();
    caches.renamed(ROOT, Name.of("a"), ROOT, Name.of("c"), false);
    assertThat(walk(ROOT)).isEmpty();
    caches.renamed(ROOT, Name.of("c"), target, Name.of("d"), false);
    assertThat(walk(ROOT)).isEmpty();
    assertThat(walk(target)).containsExactly("expire d");
  }

  @Test
  void anExchangeMovesBothNames() {
    InodeId target = inode("b");
    give("a", false).sent();
    caches.renamed(target, Name.of("x"), ROOT, Name.of("a"), true);
    assertThat(walk(target)).containsExactly("expire x");
  }

  @Test
  void beyondTheLimitNoNameIsCachedUntilOthersExpire() {
    int kept = 0;
    long mark = caches.mark(ROOT);
    for (int i = 0; i < KernelNames.MOST + 10; i++) {
      NameGrant grant = caches.keepName(ROOT, Name.of("n" + i), null, false, mark, 0);
      grant.sent();
      kept += grant.nanos() > 0 ? 1 : 0;
    }
    assertThat(kept).isEqualTo(KernelNames.MOST);
    now.addAndGet(host.leaseNanos);
    give("a", false).sent();
  }
}
