package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.Files;
import io.regionfs.metadata.AllowanceService.Allowance;
import io.regionfs.metadata.QuotaLimits;
import io.regionfs.metadata.QuotaReport;
import io.regionfs.proto.QuotasChecked;
import io.regionfs.simulation.NodeHost;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes work by themselves under quotas, and the limits stay exact. */
class DelegatedQuotasTest extends DelegationScript {
  private static final int PAGE = 4096;

  /** The owner of the files that {@link #file} makes. */
  private static final int USER = 7;

  private final NodeHost one = add();
  private final NodeHost other = add(ALWAYS_ASKS);
  private final InodeId top = mkdir(other, InodeId.ROOT, "top");

  private static Allowance grow(NodeHost home, InodeId file, long from, long to) {
    return home.metadata().allowances(home.id(), home.metadata()).request(file, from, to, to);
  }

  private void limit(boolean ofUser, long files, long bytes) {
    other
        .metadata()
        .setQuota(new QuotaLimits(ofUser ? null : top, ofUser ? USER : 0, files, bytes));
    cluster.eventually(() -> assertThat(other.metadata().quotas().unaware()).isEmpty());
  }

  private void assertUse(long files, long bytes) {
    assertThat(other.metadata().quotas().quotas().get(0))
        .extracting(QuotaReport.Use::files, QuotaReport.Use::bytes)
        .containsExactly(files, bytes);
    QuotasChecked checked = other.metadata().checkQuotas(false);
    assertThat(checked.getDifferencesList()).isEmpty();
    assertThat(checked.getMisplaced()).isZero();
  }

  /** Creates files until a quota refuses one. Returns how many there was room for. */
  private static int fill(NodeHost node, InodeId parent, String prefix) {
    for (int i = 0; i < 1000; i++) {
      try {
        file(node, parent, prefix + i);
      } catch (FsException e) {
        assertThat(e.errno()).isEqualTo(Errno.EDQUOT);
        return i;
      }
    }
    throw new AssertionError("no limit");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void smallFilesWaitForNoCommit(boolean ofUser) {
    limit(ofUser, 100_000, 1L << 30);
    InodeId work = mkdir(one, top, "work");
    grow(one, file(one, work, "first"), 0, PAGE);
    calls.clear();
    long start = one.process().nanos();

    for (int i = 0; i < 300; i++) {
      InodeId file = file(one, work, "f" + i);
      assertThat(grow(one, file, 0, PAGE).bytes()).isEqualTo(PAGE);
      assertThat(one.metadata().lookup(work, Name.of("f" + i))).isNotNull();
    }
    for (int i = 0; i < 100; i++) {
      one.metadata().unlink(work, Name.of("f" + i));
    }

    // Each wait would be a call. Without one, a batch goes every 50 ms, or when it is full.
    long gathered = Duration.ofNanos(one.process().nanos() - start).toMillis() / 50;
    assertThat((long) calls.size()).isLessThanOrEqualTo(gathered + 6);
    assertUse(ofUser ? 203 : 202, 201 * PAGE);
    assertThat(holderOf(work)).isEqualTo(one.id());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unusedInodesAreRecalledBeforeAnybodyIsRefused(boolean ofUser) {
    limit(ofUser, ofUser ? 101 : 100, 0);
    InodeId work = mkdir(one, top, "work");
    file(one, work, "a");

    assertThat(fill(other, top, "f")).isEqualTo(98);
    assertThat(holderOf(work)).isEqualTo(one.id());

    one.metadata().unlink(work, Name.of("a")); // the service has not heard of it
    assertThat(fill(other, top, "g")).isEqualTo(1);
    assertThat(fill(one, work, "h")).isZero();
  }

  @Test
  void unusedBytesAreRecalledBeforeAnybodyIsRefused() {
    limit(false, 0, 100 * PAGE);
    InodeId work = mkdir(one, top, "work");
    InodeId small = file(one, work, "small");
    grow(one, small, 0, PAGE);
    InodeId large = file(other, top, "large");

    assertThat(grow(other, large, 0, 99 * PAGE).bytes()).isEqualTo(99 * PAGE);
    assertThat(grow(one, small, PAGE, 2 * PAGE).bytes()).isEqualTo(PAGE);
    grow(one, small, 0, 0);
    assertThat(grow(other, large, 99 * PAGE, 100 * PAGE).bytes()).isEqualTo(100 * PAGE);
    assertUse(3, 100 * PAGE);
  }

  @Test
  void theServiceAllowsTheMemoryOfALargeFile() {
    limit(false, 0, 64 << 20);
    InodeId work = mkdir(one, top, "work");

    assertThat(grow(one, file(one, work, "a"), 0, 64 << 20))
        .extracting(Allowance::bytes, Allowance::unlimited)
        .containsExactly(64L << 20, false);
    assertThat(holderOf(work)).isEqualTo(one.id());
  }

  @Test
  void hostsThatWorkAtOnceUseExactlyTheLimit() {
    NodeHost third = add();
    limit(false, 503, 0);
    int[] made = {0};
    List<Runnable> fills = new ArrayList<>();
    for (NodeHost node : List.of(one, other, third)) {
      InodeId place = mkdir(node, top, node.name);
      fills.add(() -> {
        int own = fill(node, place, "f");
        made[0] += own;
      });
    }

    cluster.inParallel(fills);

    assertThat(made[0]).isEqualTo(500);
    assertUse(503, 0);
  }

  @Test
  void aKilledNodeLeaksNothing() {
    limit(false, 100, 100 * PAGE);
    InodeId work = mkdir(one, top, "work");
    new Files(one.files()).make(work, "a", "text");
    new Files(one.files()).make(work, "b", "text");

    one.kill();
    cluster.startAgain(one);

    assertUse(3, 2 * PAGE);
    assertThat(grow(other, file(other, top, "c"), 0, 98 * PAGE).bytes()).isEqualTo(98 * PAGE);
    assertThat(fill(other, top, "f")).isEqualTo(96);
  }

  @Test
  void aLowerLimitHoldsAtOnce() {
    limit(true, 10_000, 0);
    InodeId work = mkdir(one, top, "work");
    file(one, work, "a");

    limit(true, 5, 0);

    assertThat(fill(one, work, "f")).isEqualTo(2);
  }

  @Test
  void aNewQuotaCoversDirectoriesThatAreNotReportedYet() {
    InodeId deep = mkdir(one, mkdir(one, top, "work"), "deep");

    limit(false, 5, 0);

    assertThat(fill(one, deep, "f")).isEqualTo(3);
  }

  @Test
  void aNewQuotaHoldsAlthoughAnotherHolderIsAway() {
    NodeHost last = add();
    file(one, mkdir(one, top, "away"), "unreported");
    one.kill();
    cluster.awaitLeaseEnd(one);
    InodeId work = mkdir(last, top, "work");

    limit(false, 5, 0);

    assertThat(fill(last, work, "f")).isEqualTo(3);
  }

  @Test
  void aDirectoryThatMovesUnderAQuotaIsLimitedAtOnce() {
    limit(false, 5, 0);
    InodeId outer = mkdir(other, InodeId.ROOT, "outer");
    InodeId work = mkdir(one, outer, "work");

    other.metadata().rename(InodeId.ROOT, Name.of("outer"), top, Name.of("outer"), 0);

    assertThat(fill(one, work, "f")).isEqualTo(3);
  }

  @Test
  void aDirectoryWithAQuotaIsDelegatedAndKeepsItsBorder() {
    InodeId inner = mkdir(other, top, "inner");
    other.metadata().setQuota(new QuotaLimits(inner, 0, 200L, 0L));
    int made = 0;
    while (holderOf(inner).equals(NodeId.NONE) && made < 100) {
      file(one, inner, "f" + made++);
    }
    assertThat(holderOf(inner)).isEqualTo(one.id());
    file(one, top, "outside");

    assertThat(fill(one, inner, "g")).isEqualTo(200 - made);
    assertThatThrownBy(() -> one.metadata().rename(top, Name.of("outside"), inner, Name.of("x"), 0))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EDQUOT));
    assertUse(200, 0);
  }
}
