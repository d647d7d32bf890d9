package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.metadata.AllowanceService;
import io.regionfs.testing.Seeds;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ObjLongConsumer;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A home never uses more memory for limited files than the service has allowed. */
class AllowancesTest {
  private static final int PAGE = Block.BYTES;
  private static final InodeId FREE = new InodeId(100);

  private final Service service = new Service();
  private LentMemoryFixture home;
  private TransferBuffer bytes;

  /** One quota for all files but one. */
  private static final class Service implements AllowanceService {
    private final Map<InodeId, Long> allowed = new ConcurrentHashMap<>();
    private final AtomicInteger calls = new AtomicInteger();
    private volatile long limit = Long.MAX_VALUE / 2;
    private volatile boolean silent;

    @Override
    public synchronized Allowance request(InodeId inode, long held, long least, long most) {
      calls.incrementAndGet();
      if (silent) {
        throw new FsException(Errno.ETIMEDOUT, "silent");
      }
      if (inode.equals(FREE)) {
        return new Allowance(0, true, 1, false);
      }
      long now = allowed.getOrDefault(inode, 0L);
      long room = limit - used() + now;
      long given =
          most <= room ? most : least <= now || least <= room ? least : Math.max(now, held);
      allowed.put(inode, given);
      return new Allowance(given, false, 1, false);
    }

    private long used() {
      return allowed.values().stream().mapToLong(Long::longValue).sum();
    }

    @Override
    public List<InodeId> unsettled() {
      return List.copyOf(allowed.keySet());
    }

    @Override
    public void visitLimited(ObjLongConsumer<InodeId> use) {
      allowed.forEach(use::accept);
    }
  }

  @BeforeEach
  void open() throws Exception {
    home = new LentMemoryFixture(64L << 20);
    bytes = home.buffer;
    home.memory.limitBy(service, Duration.ZERO);
    home.memory.quotasChanged(1, service);
  }

  @AfterEach
  void close() throws Exception {
    home.close();
  }

  @MustBeClosed
  private Region region(long inode) {
    return home.open(inode);
  }

  private static void refused(Errno errno, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void aRegionThatHasLeftDoesNotReportForItsSuccessor() throws Exception {
    ManualEnvironment time = LentMemoryFixture.withoutThreads();
    home.restart(time);
    home.memory.limitBy(service, Duration.ZERO);
    InodeId file = new InodeId(1);
    LentRegion former = home.memory.findOrMake(file, 1);
    home.memory.abandon(file, former, 2);
    home.memory.reportUse(former); // as a thread does that has waited meanwhile

    try (Region back = home.memory.open(file, NodeId.NONE, true, 3)) {
      back.write(0, bytes, 0, PAGE);
      time.pass(Duration.ofSeconds(1));
      assertThat(service.used()).isEqualTo(PAGE);

      home.memory.reportUse(former);
      assertThat(service.used()).isEqualTo(PAGE);
    }
  }

  @Test
  void aSurplusIsGivenBackAndThenNothingPolls() throws Exception {
    ManualEnvironment time = LentMemoryFixture.withoutThreads();
    home.restart(time);
    home.memory.limitBy(service, Duration.ZERO);
    try (Region one = region(1)) {
      one.write(0, bytes, 0, 4 * PAGE);
      one.write(4 * PAGE, bytes, 0, PAGE);
      assertThat(service.used()).isEqualTo(9 * PAGE);
      time.pass(Duration.ofSeconds(1));
      assertThat(service.used()).isEqualTo(5 * PAGE);
      time.pass(Duration.ofSeconds(11));
      assertThat(time.timers()).isZero();
    }
  }

  @Test
  void aRefusedRegionLeavesItsSurplusToOthersAtOnce() throws Exception {
    home.restart(LentMemoryFixture.withoutThreads());
    home.memory.limitBy(service, Duration.ZERO);
    service.limit = 10L * PAGE;
    try (Region one = region(1);
        Region other = region(2)) {
      one.write(0, bytes, 0, 4 * PAGE);
      one.write(4 * PAGE, bytes, 0, PAGE);
      assertThat(service.used()).isEqualTo(9 * PAGE);
      refused(Errno.EDQUOT, () -> one.write(5 * PAGE, bytes, 0, 6 * PAGE));
      other.write(0, bytes, 0, 5 * PAGE);
    }
  }

  @Test
  void theLimitIsExactToAPage() {
    service.limit = 10L * PAGE;
    try (Region one = region(1);
        Region other = region(2)) {
      one.write(0, bytes, 0, 7 * PAGE);
      other.write(0, bytes, 0, 3 * PAGE);
      refused(Errno.EDQUOT, () -> other.write(3 * PAGE, bytes, 0, 1));
      refused(Errno.EDQUOT, () -> one.append(bytes, 0, PAGE));
      refused(Errno.EDQUOT, () -> one.allocate(FallocateMode.ALLOCATE, 0, 8 * PAGE));
      other.write(PAGE, bytes, 0, 2 * PAGE);
      one.truncate(2 * PAGE);
      assertThat(service.used()).isEqualTo(5 * PAGE);
      other.append(bytes, 0, 5 * PAGE);
      refused(Errno.EDQUOT, () -> other.append(bytes, 0, PAGE));
      other.allocate(FallocateMode.PUNCH_HOLE, 0, PAGE);
      one.append(bytes, 0, PAGE);
    }
  }

  @Test
  void whatNoQuotaLimitsIsAskedForOnce() {
    service.limit = 0;
    try (Region region = region(FREE.value())) {
      for (int i = 0; i < 10; i++) {
        region.write((long) i * PAGE, bytes, 0, PAGE);
      }
    }
    assertThat(service.calls).hasValue(1);
    home.memory.quotasChanged(2, null);
    try (Region region = region(1)) {
      region.write(0, bytes, 0, PAGE);
    }
    assertThat(service.calls).hasValue(1);
  }

  @Test
  void aLongWriteAsksSeldom() {
    try (Region region = region(1)) {
      for (int i = 0; i < 1024; i++) {
        region.write((long) i * PAGE, bytes, 0, PAGE);
      }
    }
    assertThat(service.calls.get()).isLessThan(20);
  }

  @Test
  void aCheckFindsWhatIsCountedWrongly() {
    try (Region region = region(1);
        Region other = region(2)) {
      region.write(0, bytes, 0, 3 * PAGE);
      other.write(0, bytes, 0, 3 * PAGE);
    }
    home.memory.quotasChanged(1, null);
    home.memory.quotasChanged(1, service);
    assertThat(home.memory.checkAllowances(false).different()).isZero();
    service.allowed.put(new InodeId(1), 9L * PAGE);
    assertThat(home.memory.checkAllowances(true).different()).isEqualTo(1);
    assertThat(home.memory.checkAllowances(false).files()).isEqualTo(2);
    assertThat(service.used()).isEqualTo(6L * PAGE);
  }

  @Test
  void aSilentServiceIsNoQuota() {
    try (Region region = region(1)) {
      service.silent = true;
      refused(Errno.ETIMEDOUT, () -> region.write(0, bytes, 0, PAGE));
      home.memory.limitBy(service, null);
      home.memory.giveUpAfter(Duration.ofMillis(100));
      refused(Errno.ETIMEDOUT, () -> region.write(0, bytes, 0, PAGE));
      service.silent = false;
      region.write(0, bytes, 0, PAGE);
    }
  }

  @Test
  void neverMoreIsUsedThanAllowed() {
    long seed = Seeds.choose();
    service.limit = 40L * PAGE;
    IntStream.range(0, 4)
        .parallel()
        .forEach(thread -> change(new Random(seed + thread), "seed " + seed));
    home.memory.quotasChanged(1, service);
    assertThat(service.used()).as("seed %d", seed).isEqualTo(home.memory.status().allocatedBytes());
  }

  private void change(Random random, String seed) {
    for (int i = 0; i < 1_000; i++) {
      try (Region region = region(1 + random.nextInt(5))) {
        switch (random.nextInt(5)) {
          case 0 -> region.truncate((long) random.nextInt(20) * PAGE);
          case 1 -> region.append(bytes, 0, 1 + random.nextInt(4 * PAGE));
          case 2 ->
              region.allocate(
                  FallocateMode.PUNCH_HOLE,
                  random.nextInt(10 * PAGE),
                  1 + random.nextInt(9 * PAGE));
          default ->
              region.write(random.nextInt(20 * PAGE), bytes, 0, 1 + random.nextInt(9 * PAGE));
        }
      } catch (FsException e) {
        assertThat(e.errno()).as(seed).isEqualTo(Errno.EDQUOT);
      }
      assertThat(home.memory.status().allocatedBytes()).as(seed).isLessThanOrEqualTo(40L * PAGE);
    }
  }
}
