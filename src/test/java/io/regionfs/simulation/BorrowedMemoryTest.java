package io.regionfs.simulation;

import static io.regionfs.simulation.MappedPages.PAGE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.Region;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An owner maps a file at its home without passthrough, and other hosts use the file. */
@SuppressWarnings("NullAway.Init") // set by each test
class BorrowedMemoryTest extends WorstMoments {
  private static final Duration SOON = Duration.ofMillis(300);
  private static final Duration LONG = Duration.ofSeconds(5);
  private static final int SECOND_STRIPE = 64 << 10;

  private NodeHost home;
  private NodeHost other;
  private InodeId file;
  private OpenFile owner;
  private MappedPages memory;
  private List<Network.Call> borrows;

  private void makeFile(String option, String... attributes) {
    home = cluster.add(AMPLE_BYTES, option);
    other = cluster.add(AMPLE_BYTES, option);
    cluster.awaitRenewals();
    file = makeFile(home.node(), directory(home.node(), attributes));
    try (OpenFile first = open(home.node(), file)) {
      new Program(home.node()).write(first, 0, 2 * SECOND_STRIPE, 0, false);
    }
    cluster.pass(Duration.ofSeconds(1));
    borrows = cluster.network.record(call -> call.request().getHome().hasBorrow());
  }

  private void lend() {
    owner = open(home.node(), file);
    memory = new MappedPages(cluster, home.node(), owner);
    memory.store(0, 42);
  }

  private OpenFile openToRead() {
    return other.files().open(file, Program.O_RDONLY, Program.CALLER);
  }

  private long read(OpenFile borrower, long offset) {
    return new Program(other.node()).read(borrower, offset, Long.BYTES)[0];
  }

  private void write(OpenFile borrower, long offset, long word) {
    new Program(other.node()).write(borrower, offset, Long.BYTES, word, false);
  }

  @ParameterizedTest
  @CsvSource({"rw,replicas,1", "dirsync,replicas,1", "rw,replicas,2", "rw,stripe,2x64K"})
  void storesAndWritesReachTheOtherSide(String option, String attribute, String value) {
    makeFile(option, attribute, value);
    lend();
    memory.store(SECOND_STRIPE, 43);
    OpenFile borrower = open(other.node(), file);
    assertThat(read(borrower, 0)).isEqualTo(42);
    assertThat(read(borrower, SECOND_STRIPE)).isEqualTo(43);

    cluster.pass(LONG);
    memory.store(SECOND_STRIPE, 44);
    write(borrower, SECOND_STRIPE + 8, 84);
    cluster.pass(SOON);

    assertThat(read(borrower, SECOND_STRIPE)).isEqualTo(44);
    assertThat(memory.load(SECOND_STRIPE + 8)).isEqualTo(84);
    assertThat(memory.load(0)).isEqualTo(42);
    assertThat(memory.faults).as("only the written page is fetched again").isEqualTo(3);
  }

  @ParameterizedTest
  @CsvSource({"1,true", "1,false", "2,true", "2,false"})
  void appendsDropNoEarlierPageAndHideNoOverwrite(String replicas, boolean writtenAtHome) {
    makeFile("rw", "replicas", replicas);
    NodeHost writer = writtenAtHome ? home : cluster.add(AMPLE_BYTES, "rw");
    Program program = new Program(writer.node());
    OpenFile log = open(writer.node(), file);
    program.write(log, 0, Long.BYTES, 1, true);
    MappedPages mapping = new MappedPages(cluster, other.node(), openToRead());
    for (int round = 0; round < 10; round++) {
      mapping.faults = round <= 4 ? 0 : mapping.faults;
      assertThat(mapping.load(0)).isZero();
      program.write(log, 0, Long.BYTES, 7, true);
      cluster.pass(SOON);
    }
    assertThat(mapping.faults).isZero();

    program.write(log, 0, Long.BYTES, 8, false);
    program.write(log, 0, Long.BYTES, 9, true);
    cluster.pass(SOON);
    assertThat(mapping.load(0)).isEqualTo(8);
  }

  @Test
  void aWriteArrivesAfterItsWriterHasLeft() {
    makeFile("rw");
    lend();
    for (int word = 1; word <= 3; word++) {
      try (OpenFile borrower = open(other.node(), file)) {
        write(borrower, 0, word);
      }
      cluster.pass(LONG);
      assertThat(memory.load(0)).isEqualTo(word);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aReaderThatCameFirstFollowsInItsMapping(boolean keepsPages) {
    makeFile("rw");
    MappedPages borrowed = new MappedPages(cluster, other.node(), openToRead());
    assertThat(borrowed.load(0)).isZero();
    cluster.pass(LONG);
    lend();
    memory.keepsPages = keepsPages;
    cluster.pass(SOON);
    assertThat(borrowed.load(0)).isEqualTo(42);

    cluster.pass(LONG);
    assertThat(borrowed.load(0)).isEqualTo(42);
    borrowed.faults = 0;
    cluster.pass(LONG);
    assertThat(borrowed.load(0)).isEqualTo(42);
    assertThat(borrowed.faults).as("unchanged pages stay").isZero();
    memory.store(0, 43);
    cluster.pass(SOON);
    assertThat(borrowed.load(0)).isEqualTo(43);
  }

  @ParameterizedTest
  @ValueSource(strings = {"rw", "dirsync"})
  void aFileOfOneHostCostsNothing(String option) {
    makeFile(option);
    lend();
    cluster.pass(LONG);
    assertThat(memory.orders).isZero();
    assertThat(borrows).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {Program.O_RDONLY, Program.O_RDWR})
  void aFileThatNoOtherHostWritesCostsNothing(int flags) {
    makeFile("rw");
    MappedPages borrowed =
        new MappedPages(cluster, other.node(), other.files().open(file, flags, Program.CALLER));
    assertThat(borrowed.load(PAGE)).isZero();
    long transfers = cluster.network.transfers();
    cluster.pass(LONG);
    assertThat(cluster.network.transfers()).isEqualTo(transfers);
    assertThat(borrowed.orders).isZero();
    assertThat(borrows).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theCostEndsWithTheBorrower(boolean lost) {
    makeFile("rw");
    lend();
    OpenFile borrower = open(other.node(), file);
    write(borrower, 8, 84);
    if (lost) {
      other.kill();
    } else {
      borrower.close();
    }
    cluster.pass(LONG);
    assertThat(memory.load(8)).isEqualTo(84);

    memory.orders = 0;
    memory.store(0, 43);
    cluster.pass(LONG.multipliedBy(3));
    assertThat(memory.orders).isZero();
  }

  @Test
  void storesFollowAgainAfterACut() {
    makeFile("rw");
    lend();
    OpenFile borrower = openToRead();
    Runnable reconnect = cluster.network.isolate(other.name);
    cluster.pass(LONG.multipliedBy(3));
    memory.store(0, 43);
    reconnect.run();
    cluster.eventually(() -> assertThat(read(borrower, 0)).isEqualTo(43));
  }

  @Test
  void aLostCallOfAnOpenIsRepeatedSoon() {
    makeFile("rw");
    lend();
    int[] calls = {0};
    var _ = cluster.network.drop(call -> call.request().getHome().hasBorrow() && calls[0]++ == 0);
    long start = cluster.environment().nanos();
    assertThat(read(openToRead(), 0)).isEqualTo(42);
    assertThat(since(start)).isBetween(SOON, LONG);
  }

  @Test
  void anOpenWaitsForOneWriteBackIfEachIsLong() {
    makeFile("rw");
    lend();
    memory.beforeWriteBack = () -> cluster.pass(LONG);
    long start = cluster.environment().nanos();
    assertThat(read(openToRead(), 0)).isEqualTo(42);
    assertThat(since(start)).isLessThan(LONG.plusSeconds(1));
    memory.beforeWriteBack = () -> {};
    cluster.pass(LONG);
  }

  @Test
  void repeatedAttachesShareALongWriteBack() {
    makeFile("rw");
    lend();
    storeUnderLock(43);
    memory.beforeWriteBack = () -> cluster.pass(LONG);
    try (Region region = other.node().core().home().regions().open(file, home.id(), false)) {
      var _ = region.stat();
    }
    assertThat(new Program(home.node()).read(owner, 0, Long.BYTES)).containsExactly(43);
    assertThat(memory.orders).isOne();
  }

  private Duration since(long start) {
    return Duration.ofNanos(cluster.environment().nanos() - start);
  }

  @Test
  void theOwnersCloseReportsAFailedWriteBackOnce() {
    makeFile("rw");
    lend();
    memory.failure = new FsException(Errno.ENOSPC, "no room for a page");
    openToRead().close();
    memory.failure = null;
    assertThatThrownBy(() -> owner.flush(1)).hasMessageContaining("no room");
    owner.flush(1);
  }

  @Test
  void locksWriteBackOnlyOnceAnotherHostHasCome() {
    makeFile("rw");
    lend();
    storeUnderLock(43);
    assertThat(memory.orders).isZero();

    try (Region region = other.node().core().home().regions().open(file, home.id(), false)) {
      var _ = region.stat(); // as a host of 0.5.0, which does not tell the home of its open
    }
    assertThat(new Program(home.node()).read(owner, 0, Long.BYTES)).containsExactly(43);
    OpenFile borrower = openToRead();
    storeUnderLock(44);
    assertThat(read(borrower, 0)).isEqualTo(44);
  }

  @Test
  void anUnlockReachesAReaderThatCameFirst() {
    makeFile("rw");
    OpenFile borrower = openToRead();
    assertThat(read(borrower, 0)).isZero();
    cluster.pass(LONG);
    lend();
    storeUnderLock(43);
    assertThat(read(borrower, 0)).isEqualTo(43);
  }

  @ParameterizedTest
  @CsvSource({"replicas,1", "replicas,2", "stripe,2x64K"})
  void aBorrowersStoresReachTheOwner(String attribute, String value) {
    makeFile("rw", attribute, value);
    lend();
    MappedPages borrowed = new MappedPages(cluster, other.node(), open(other.node(), file));
    for (long word = 1; word <= 3; word++) {
      borrowed.store(SECOND_STRIPE, word);
      cluster.pass(SOON);
      assertThat(memory.load(SECOND_STRIPE)).isEqualTo(word);
      cluster.pass(LONG);
    }

    owner.close();
    cluster.pass(LONG.multipliedBy(2));
    borrowed.orders = 0;
    cluster.pass(LONG);
    assertThat(borrowed.orders).as("the cost ends with the other writer").isZero();
  }

  @Test
  void aBorrowerWritesNothingBackUnderALock() {
    makeFile("rw");
    lend();
    OpenFile borrower = open(other.node(), file);
    MappedPages borrowed = new MappedPages(cluster, other.node(), borrower);
    borrowed.store(PAGE, 1);
    cluster.pass(SOON);
    boolean[] begun = {false};
    borrowed.beforeWriteBack =
        () -> {
          begun[0] = true;
          borrowed.beforeWriteBack = () -> {};
          cluster.pass(LONG);
        };
    cluster.eventually(() -> assertThat(begun[0]).isTrue());

    borrower.lock(new LockRequest(1, false, LockRequest.Kind.EXCLUSIVE, 0, 7, 1), false);
    borrowed.store(PAGE, 2);
    cluster.pass(LONG.multipliedBy(2));
    assertThat(memory.load(PAGE)).isOne();

    borrower.lock(new LockRequest(1, false, LockRequest.Kind.UNLOCK, 0, 7, 1), false);
    borrowed.store(PAGE, 3);
    cluster.eventually(() -> assertThat(memory.load(PAGE)).isEqualTo(3));
  }

  @Test
  void aBorrowersWriteBacksTakeATenthOfItsTime() {
    makeFile("rw");
    lend();
    MappedPages borrowed = new MappedPages(cluster, other.node(), open(other.node(), file));
    borrowed.beforeWriteBack = () -> cluster.pass(Duration.ofSeconds(1));
    for (int tenths = 1; tenths <= 250; tenths++) {
      borrowed.store(PAGE, tenths);
      cluster.pass(Duration.ofMillis(100));
    }
    assertThat(memory.load(PAGE)).as("written after 1, 11 and 21 s").isBetween(200L, 220L);
    borrowed.beforeWriteBack = () -> {};
    cluster.pass(LONG);
  }

  private void storeUnderLock(long word) {
    owner.lock(new LockRequest(1, false, LockRequest.Kind.EXCLUSIVE, 0, 7, 1), false);
    memory.store(0, word);
    owner.lock(new LockRequest(1, false, LockRequest.Kind.UNLOCK, 0, 7, 1), false);
  }
}
