package io.regionfs.fs.fuse.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.FakeChannel;
import io.regionfs.fs.fuse.LeasedHost;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.testing.Seeds;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

public class KernelCachesTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private static final long LEASE = 5 * SECOND;
  private static final int INVAL_INODE = 2;
  private static final int INVAL_ENTRY = 3;
  private static final InodeId INODE = new InodeId(7);

  private final FakeChannel channel = new FakeChannel();
  private final LeasedHost host = new LeasedHost.Shared().newHost();
  private final Attributes file =
      host.fileSystem().makeFile(InodeId.ROOT, Name.of("f"), 0644, new Caller(0, 0, 0));

  /** Begins shortly before it overflows, as System.nanoTime may. */
  private final AtomicLong now = new AtomicLong(Long.MAX_VALUE - 3 * SECOND);

  private final KernelCaches caches = TestCaches.of(host.fileSystem(), channel, now::get);

  KernelCachesTest() {
    host.leaseNanos = LEASE;
  }

  @AfterEach
  void close() {
    caches.close();
  }

  private void begin() {
    caches.begin();
    channel.notifier.clear();
  }

  private long attributes() {
    return caches.keepAttributes(INODE, caches.mark(INODE));
  }

  private long names() {
    return names(caches.mark(INODE));
  }

  private long names(long mark) {
    NameGrant grant = caches.keepName(INODE, Name.of("f"), file, false, mark, 0);
    grant.sent();
    return grant.nanos();
  }

  /** The code of the next notice, or 0. */
  private int notice() {
    ByteBuffer notice = channel.notifier.poll();
    if (notice == null) {
      return 0;
    }
    assertThat(notice.getInt(0)).isEqualTo(notice.capacity());
    assertThat(notice.getLong(8)).as("unique").isZero();
    return notice.getInt(4);
  }

  @Test
  void aSizeThatIsShownDuringAnOwnChangeReachesTheKernelFirst() {
    Caller root = new Caller(0, 0, 0);
    var growth = new AttributeChange(null, null, null, 5_000L, null, null, Kill.NOTHING);
    Attributes grown = host.fileSystem().setAttributes(file.inode(), growth, root);
    PageCache pages = caches.pageCache();
    host.cachesPages = true;
    pages.configure(true, true);
    begin();
    try (OpenFile reader = host.fileSystem().open(file.inode(), 0, root)) {
      assertThat(pages.open(file.inode(), reader, 0, null, 1).isCurrent()).isTrue();
      Runnable stat = () -> pages.beforeAttributes(grown, 1);

      pages.whileChanging(file.inode(), stat);
      assertThat(notice()).isEqualTo(FakeChannel.STORE);

      stat.run();
      assertThat(notice()).isZero();
    }
  }

  @Test
  void namesAreCachedAgainAsSoonAsTheDirectoryIsAcquired() {
    begin();
    names();
    host.listener().forget(INODE);
    host.listener().onAcquired(INODE);
    assertThat(names()).as("one is still suspect").isZero();
    caches.checkNames(INODE, 0);
    assertThat(names()).isPositive();
  }

  @Test
  void theKernelKeepsLessThanTheLease() {
    begin();
    assertThat(attributes()).isBetween(LEASE / 2, LEASE - 1);
    assertThat(names()).isBetween(LEASE / 2, LEASE - 1);
    host.leaseNanos = 1000;
    assertThat(attributes()).isZero();
    assertThat(names()).isZero();
  }

  @Test
  void forgettingTellsTheKernelWhatItWasGiven() {
    begin();
    host.listener().forget(INODE);
    assertThat(notice()).as("nothing given").isZero();
    attributes();
    host.listener().forget(new InodeId(8));
    assertThat(notice()).as("another").isZero();
    host.listener().forget(INODE);
    ByteBuffer notice = channel.notifier.remove();
    assertThat(notice.getInt(4)).isEqualTo(INVAL_INODE);
    assertThat(notice.capacity()).isEqualTo(40);
    assertThat(notice.getLong(16)).isEqualTo(INODE.value());
    assertThat(notice.getLong(24)).as("attributes only").isNegative();
    host.listener().forget(INODE);
    assertThat(notice()).as("once").isZero();
  }

  @Test
  void whatHasRunOutIsNotForgottenAgain() {
    begin();
    attributes();
    names();
    now.addAndGet(LEASE);
    host.listener().forget(INODE);
    host.listener().forgetAll();
    assertThat(notice()).isZero();
  }

  @Test
  void anAnswerFromBeforeIsNotKept() {
    begin();
    long mark = caches.mark(INODE);
    host.listener().forget(INODE);
    assertThat(caches.keepAttributes(INODE, mark)).isZero();
    assertThat(names(mark)).isZero();
    mark = caches.mark(INODE);
    host.listener().forgetAll();
    assertThat(caches.keepAttributes(INODE, mark)).isZero();
    assertThat(attributes()).isPositive();
  }

  @Test
  void aLeaseGotMeanwhileIsNotThisAnswers() {
    begin();
    host.leaseNanos = 0;
    long mark = caches.mark(INODE);
    host.leaseNanos = LEASE;
    assertThat(caches.keepAttributes(INODE, mark)).isZero();
    assertThat(names(mark)).isZero();
  }

  @Test
  void aDirectoryThatChangesAllTheTimeIsNotKept() {
    begin();
    assertThat(names()).isPositive();
    for (int i = 0; i < 10; i++) {
      host.listener().forget(INODE);
      caches.checkNames(INODE, 0);
      assertThat(names()).isZero();
      now.addAndGet(SECOND / 2);
    }
    assertThat(notice()).isEqualTo(INVAL_ENTRY);
    assertThat(notice()).isZero();
    now.addAndGet(SECOND);
    assertThat(names()).isPositive();
  }

  @Test
  void namesAreSoonCachedAgainUnlessTheChangesGoOn() {
    begin();
    assertThat(names()).isPositive();
    for (long millis : new long[] {20, 80, 320, 1000, 1000}) {
      host.listener().forget(INODE);
      caches.checkNames(INODE, 0);
      now.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis) - 1);
      assertThat(names()).as("before %d ms", millis).isZero();
      now.incrementAndGet();
      assertThat(names()).as("after %d ms", millis).isPositive();
    }
  }

  @Test
  void aKernelThatCannotForgetNamesKeepsNoneOfFiles() {
    caches.use(HostFeatures.ALL.without("expire-only"));
    begin();
    assertThat(names()).isZero();
    assertThat(attributes()).isPositive();
    host.listener().forget(INODE);
    assertThat(notice()).isEqualTo(INVAL_INODE);
    assertThat(notice()).isZero();
  }

  @Test
  void anAnswerThatWasHeldUpIsTakenBack() {
    begin();
    long given = caches.now();
    attributes();
    caches.sent(INODE, given);
    assertThat(notice()).isZero();
    now.addAndGet(SECOND);
    caches.sent(INODE, given);
    assertThat(notice()).isEqualTo(INVAL_INODE);
  }

  @Test
  void aclsAreKeptForLongerThanAttributes() {
    begin();
    caches.willKeepAcls(INODE);
    now.addAndGet(10 * LEASE);
    host.listener().forget(INODE);
    assertThat(notice()).isEqualTo(INVAL_INODE);
    host.listener().forget(INODE);
    assertThat(notice()).as("once").isZero();
    host.leaseNanos = 0;
    caches.willKeepAcls(INODE);
    host.listener().forgetAll();
    assertThat(notice()).as("not leased").isZero();
  }

  @Test
  void aclsThatAreNotRememberedAreDropped() {
    begin();
    int all = 1_000_000;
    for (int i = 1; i <= all; i++) {
      caches.willKeepAcls(new InodeId(i));
    }
    host.listener().forgetAll();
    assertThat(channel.notifier).hasSize(all);
  }

  @Test
  void afterTheEndNothingIsSaid() {
    begin();
    attributes();
    caches.close();
    host.listener().forgetAll();
    assertThat(notice()).isZero();
  }

  @Test
  void manyInodesAgainstASimpleModel() {
    Random random = new Random(Seeds.choose());
    begin();
    Map<Long, Long> until = new HashMap<>();
    for (int i = 0; i < 200_000; i++) {
      InodeId inode = new InodeId(1 + random.nextInt(20_000));
      now.addAndGet(random.nextInt(2_000_000));
      if (random.nextInt(3) > 0) {
        long nanos = caches.keepAttributes(inode, caches.mark(inode));
        assertThat(nanos).isPositive();
        until.put(inode.value(), now.get() + LEASE); // the kernel may read the answer late
      } else {
        host.listener().forget(inode);
        Long end = until.remove(inode.value());
        assertThat(notice()).isEqualTo(end != null && end - now.get() > 0 ? INVAL_INODE : 0);
      }
    }
    Set<Long> kept = new HashSet<>();
    until.forEach((inode, end) -> {
      if (end - now.get() > 0) {
        kept.add(inode);
      }
    });
    host.listener().forgetAll();
    Set<Long> told = new HashSet<>();
    channel.notifier.forEach(notice -> told.add(notice.getLong(16)));
    assertThat(told).isEqualTo(kept);
    assertThat(channel.notifier).hasSameSizeAs(kept);
  }

  @Test
  void beyondTheLimitNothingIsKept() {
    begin();
    int kept = 0;
    int all = 1_000_000;
    for (int i = 1; i <= all; i++) {
      InodeId inode = new InodeId(i);
      kept += caches.keepAttributes(inode, caches.mark(inode)) > 0 ? 1 : 0;
    }
    assertThat(kept).isBetween(100_000, all / 2);
    host.listener().forgetAll();
    assertThat(channel.notifier).hasSize(kept);
  }
}
