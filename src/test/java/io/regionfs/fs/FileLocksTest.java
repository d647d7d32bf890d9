package io.regionfs.fs;

import static io.regionfs.fs.Files.O_RDWR;
import static io.regionfs.fs.Files.refusal;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FileSystem.ForgetListener;
import io.regionfs.fs.LockRequest.Kind;
import io.regionfs.fs.WatchedMetadata.Trap;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Locks of open files on two nodes. */
class FileLocksTest {
  private static final long END = Long.MAX_VALUE;
  private static final long DEADLINE_SECONDS = 60;

  private final TestService service;
  private final WatchedMetadata watched;
  private final RegionFileSystem one;
  private final RegionFileSystem two;
  private final Files files;
  private final AtomicLong lostLeases = new AtomicLong();
  private LongSupplier lostBeforeJoin = lostLeases::get;
  private final FakeRegions regions = new FakeRegions();
  private final InodeId inode;
  private final List<String> refreshed = new ArrayList<>();
  private OpenFile here;
  private OpenFile there;

  FileLocksTest() throws IOException {
    service = new TestService();
    watched = new WatchedMetadata(service.metadata(1));
    FsOptions options =
        new FsOptions("by hand", true, Coherence.OPEN, Lifetime.FILE, true, 1, false);
    NodeLease lease = new NodeLease(() -> true, lostLeases::get, () -> lostBeforeJoin.getAsLong());
    one =
        new RegionFileSystem(
            SystemEnvironment.ofProcess(),
            watched.metadata(),
            regions,
            service.id(1),
            options,
            lease);
    two =
        new RegionFileSystem(
            SystemEnvironment.ofProcess(),
            service.metadata(2),
            regions,
            service.id(2),
            options,
            EndlessLease.HELD);
    files = new Files(one);
    inode = files.make("a", "text");
  }

  @BeforeEach
  void open() {
    here = one.open(inode, O_RDWR, Files.CALLER);
    there = two.open(inode, O_RDWR, Files.CALLER);
  }

  @AfterEach
  void close() {
    here.close();
    there.close();
    one.close();
    two.close();
    service.close();
  }

  private static LockRequest posix(long owner, Kind kind, long first, long last) {
    return new LockRequest(owner, false, kind, first, last, 1);
  }

  private static LockRequest flock(long owner, Kind kind) {
    return new LockRequest(owner, true, kind, 0, END, 1);
  }

  private boolean isFree() {
    return there.conflicting(posix(77, Kind.EXCLUSIVE, 0, END)) == null
        && there.conflicting(flock(77, Kind.EXCLUSIVE)) == null;
  }

  @Test
  void aLockStandsAgainstTheOtherNode() {
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    assertThat(refusal(() -> there.lock(posix(1, Kind.SHARED, 5, 5), false)))
        .contains(Errno.EAGAIN);
    there.lock(posix(1, Kind.SHARED, 10, 19), false);
    here.lock(posix(1, Kind.UNLOCK, 0, END), false);
    there.lock(posix(1, Kind.EXCLUSIVE, 0, END), false);
    assertThat(here.conflicting(posix(1, Kind.SHARED, 3, 4)))
        .isEqualTo(new LockRequest(1, false, Kind.EXCLUSIVE, 0, END, 0));
  }

  @Test
  void aLateReleaseLeavesTheFlockOfTheNextFileWithTheSameOwner() {
    try (OpenFile closed = one.open(inode, O_RDWR, Files.CALLER)) {
      closed.lock(flock(1, Kind.SHARED), false);
      here.lock(flock(1, Kind.SHARED), false);
    }
    assertThat(isFree()).isFalse();
    here.lock(flock(1, Kind.UNLOCK), false);
    assertThat(isFree()).isTrue();
  }

  @Test
  void aLateReleaseEndsOnlyTheBytesThatTheNextFileHasNotLocked() {
    try (OpenFile closed = one.open(inode, O_RDWR, Files.CALLER)) {
      closed.lock(posix(1, Kind.EXCLUSIVE, 0, 29), false);
      here.lock(posix(1, Kind.EXCLUSIVE, 10, 19), false);
    }
    assertThat(there.conflicting(posix(7, Kind.SHARED, 0, END)))
        .isEqualTo(new LockRequest(1, false, Kind.EXCLUSIVE, 10, 19, 0));
    here.close();
    assertThat(isFree()).isTrue();
  }

  @Test
  void aGrantThatALateReleaseHasEndedIsAskedForAgain() {
    OpenFile closed = one.open(inode, O_RDWR, Files.CALLER);
    closed.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    watched.trap.set(new Trap("lock", true, closed::close));

    here.lock(posix(1, Kind.EXCLUSIVE, 0, 19), false);

    assertThat(watched.trap).hasValue(null);
    assertThat(there.conflicting(posix(7, Kind.SHARED, 0, 0))).isNotNull();
  }

  @Test
  void anOwnersFirstRequestNamesTheFilesThatMayBeClosed() {
    LockRequest request = posix(1, Kind.EXCLUSIVE, 0, 9);
    try (OpenFile closed = one.open(inode, O_RDWR, Files.CALLER)) {
      closed.lock(request, false);
      assertThat(here.formerOwners(posix(2, Kind.EXCLUSIVE, 0, 9))).isEmpty();
      assertThat(here.formerOwners(request)).hasSize(1);
      here.lock(request, false);
      assertThat(here.formerOwners(request)).isEmpty();
    }
    assertThat(isFree()).isFalse();
  }

  /** As POSIX has it: whichever descriptor of the file the process closes. */
  @Test
  void aCloseEndsThePosixLocksOfItsOwnerAlone() {
    OpenFile another = one.open(inode, O_RDWR, Files.CALLER);
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    here.lock(posix(2, Kind.EXCLUSIVE, 20, 29), false);
    here.lock(flock(3, Kind.SHARED), false);
    another.flush(9);
    assertThat(there.conflicting(posix(7, Kind.SHARED, 0, 0))).isNotNull();
    another.flush(1);
    assertThat(there.conflicting(posix(7, Kind.SHARED, 0, 0))).isNull();
    assertThat(there.conflicting(posix(7, Kind.SHARED, 20, 20))).isNotNull();
    another.close();
    assertThat(there.conflicting(flock(7, Kind.EXCLUSIVE))).isNotNull();
    here.flush(2);
    here.close();
    assertThat(isFree()).isTrue();
  }

  /** The node has the file open still. */
  @Test
  void theLastCloseOfADescriptionEndsWhatItLocked() {
    OpenFile another = one.open(inode, O_RDWR, Files.CALLER);
    another.lock(flock(5, Kind.EXCLUSIVE), false);
    another.lock(posix(6, Kind.EXCLUSIVE, 3, 4), false);
    assertThat(isFree()).isFalse();
    another.close();
    assertThat(isFree()).isTrue();
  }

  @Test
  void aFlockChangesItsKind() {
    here.lock(flock(1, Kind.SHARED), false);
    there.lock(flock(1, Kind.SHARED), false);
    assertThat(refusal(() -> here.lock(flock(1, Kind.EXCLUSIVE), false))).contains(Errno.EAGAIN);
    there.lock(flock(1, Kind.EXCLUSIVE), false);
    assertThat(refusal(() -> here.lock(flock(1, Kind.SHARED), false))).contains(Errno.EAGAIN);
    there.lock(flock(1, Kind.UNLOCK), false);
    here.lock(flock(1, Kind.SHARED), false);
  }

  @Test
  void aWaiterGetsItsLock() throws Exception {
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    CompletableFuture<Void> waiting =
        CompletableFuture.runAsync(() -> there.lock(posix(1, Kind.EXCLUSIVE, 0, 9), true));
    here.lock(posix(1, Kind.UNLOCK, 0, 9), false);
    waiting.get(DEADLINE_SECONDS, TimeUnit.SECONDS);
    assertThat(here.conflicting(posix(1, Kind.SHARED, 0, 0))).isNotNull();
  }

  @Test
  void aLockIsTakenAndKeptWhileFilesAreOpenedAgain() {
    loseLease();
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    one.reopenAll();
    files.write(here, 0, "new");
    assertThat(there.conflicting(posix(1, Kind.SHARED, 0, 0))).isNotNull();
    here.lock(posix(1, Kind.UNLOCK, 0, 9), false);
    there.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
  }

  private void loseLease() {
    service.rejoin(1);
    lostLeases.incrementAndGet();
  }

  /** The second loss comes just after the request was repeated. */
  @Test
  void aLockThatIsGrantedJustBeforeTheNodeJoinsAgainIsAskedForAgain() {
    Runnable twice =
        () -> {
          loseLease();
          watched.trap.set(new Trap("lock", true, this::loseLease));
        };
    watched.trap.set(new Trap("lock", true, twice));
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    one.reopenAll();
    assertThat(lostLeases).hasValue(2);
    assertThat(there.conflicting(posix(1, Kind.SHARED, 0, 0))).isNotNull();
    files.write(here, 0, "new");
  }

  @Test
  void aRequestIsHeldWhileTheNodeJoinsAgain() {
    AtomicLong questions = new AtomicLong();
    watched.trap.set(new Trap("lock", false, () -> assertThat(questions.get()).isGreaterThan(1)));
    lostLeases.incrementAndGet();
    lostBeforeJoin =
        () -> {
          if (questions.incrementAndGet() == 2) {
            service.rejoin(1);
          }
          return questions.get() < 2 ? 0 : 1;
        };
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    one.reopenAll();
    assertThat(watched.trap).hasValue(null);
    assertThat(there.conflicting(posix(1, Kind.SHARED, 0, 0))).isNotNull();
    files.write(here, 0, "new");
  }

  /** Whoever believes to hold a lock that is gone must not go on as if it had it. */
  @Test
  void aLockThatWasLostWithTheLeaseIsNoticed() {
    OpenFile innocent = one.open(inode, O_RDWR, Files.CALLER);
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    here.lock(posix(1, Kind.EXCLUSIVE, 20, 29), false);
    loseLease();
    one.reopenAll();
    there.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    assertThat(refusal(() -> here.fsync(false))).contains(Errno.EIO);
    assertThat(refusal(() -> here.lock(posix(1, Kind.SHARED, 50, 59), false))).contains(Errno.EIO);
    assertThat(refusal(() -> innocent.lock(posix(1, Kind.SHARED, 50, 59), false)))
        .contains(Errno.EIO);
    innocent.fsync(false);
    innocent.lock(posix(2, Kind.SHARED, 50, 59), false);
    here.lock(posix(1, Kind.UNLOCK, 0, 9), false);
    assertThat(refusal(() -> here.fsync(false))).contains(Errno.EIO);
    here.lock(posix(1, Kind.UNLOCK, 0, END), false);
    here.fsync(false);
    here.lock(posix(1, Kind.SHARED, 50, 59), false);
    assertThat(here.conflicting(posix(1, Kind.SHARED, 0, 0))).isNotNull();
    innocent.close();
  }

  /** The node has joined again, and does not yet know which locks it has lost. */
  @Test
  void nothingIsWrittenAfterOthersMayHaveGotTheLock() {
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    files.write(here, 0, "mine");
    lostLeases.incrementAndGet();
    assertThat(refusal(() -> files.write(here, 0, "late"))).contains(Errno.EIO);
    assertThat(refusal(() -> here.allocate(FallocateMode.ZERO_RANGE, 0, 4))).contains(Errno.EIO);
    files.write(there, 4, "!");
    assertThat(files.read(there, 0, 10)).isEqualTo("mine!");
  }

  /** Another lock through the same file does not make the first one good. */
  @Test
  void afterALostLeaseTheFileIsWrittenOnceItsLocksAreReleased() {
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    lostLeases.incrementAndGet();
    here.lock(posix(2, Kind.EXCLUSIVE, 20, 29), false);
    assertThat(refusal(() -> files.write(here, 0, "late"))).contains(Errno.EIO);
    here.lock(posix(1, Kind.UNLOCK, 0, END), false);
    here.lock(posix(2, Kind.UNLOCK, 0, END), false);
    files.write(here, 0, "now");
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    files.write(here, 3, "!");
    assertThat(files.read(there, 0, 10)).isEqualTo("now!");
  }

  /** The kernel chooses through which file it writes back the pages of a mapping. */
  @Test
  void pagesAreNotWrittenBackThroughAnotherFileAfterTheLockWasLost() {
    OpenFile another = one.open(inode, O_RDWR, Files.CALLER);
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    lostLeases.incrementAndGet();
    try (TransferBuffer page = one.newBuffer(8)) {
      assertThat(refusal(() -> another.writePages(0, page, 0, 4))).contains(Errno.EIO);
      here.lock(posix(1, Kind.UNLOCK, 0, END), false);
      another.writePages(0, page, 0, 4);
    }
    another.close();
  }

  /** When a program stores, and what the kernel does before the lock ends. */
  enum LateStore {
    BEFORE_THE_LOSS,
    AFTER_THE_LOSS,
    BEFORE_THE_LOSS_IS_KNOWN,
    WRITTEN_BACK_IN_VAIN
  }

  static Stream<Arguments> lateStores() {
    return Stream.of(LateStore.values())
        .flatMap(
            store -> Stream.of("unlock", "close", "release").map(end -> arguments(store, end)));
  }

  @ParameterizedTest
  @MethodSource("lateStores")
  void whatIsStoredUnderALostLockNeverReachesTheFile(LateStore store, String end) {
    OpenFile locked = one.open(inode, O_RDWR, Files.CALLER);
    try (PageCache mapping = new PageCache(one, inode, one.open(inode, O_RDWR, Files.CALLER))) {
      locked.lock(posix(1, Kind.EXCLUSIVE, 0, END), false);
      mapping.store(0, store == LateStore.BEFORE_THE_LOSS ? 'A' : 't');
      loseLease();
      if (store != LateStore.BEFORE_THE_LOSS_IS_KNOWN) {
        one.reopenAll();
      }
      there.lock(posix(1, Kind.EXCLUSIVE, 0, END), false);
      files.write(there, 0, "B");
      if (store != LateStore.BEFORE_THE_LOSS) {
        mapping.store(0, 'A');
      }
      if (store == LateStore.WRITTEN_BACK_IN_VAIN) {
        assertThat(refusal(mapping::writeBack)).contains(Errno.EIO);
      }
      switch (end) {
        case "unlock" -> locked.lock(posix(1, Kind.UNLOCK, 0, END), false);
        case "close" -> assertThat(refusal(() -> locked.flush(1))).contains(Errno.EIO);
        default -> locked.close();
      }
      if (store != LateStore.WRITTEN_BACK_IN_VAIN) {
        assertThat(refusal(mapping::writeBack)).contains(Errno.EIO);
      }
      mapping.store(1, 'C');
      mapping.writeBack();
      assertThat(files.read(there, 0, 10)).isEqualTo("BCxt");
    }
    locked.close();
  }

  @Test
  void aWriteDuringWhichTheLockWasLostIsNotAcknowledged() {
    here.lock(posix(1, Kind.EXCLUSIVE, 0, 9), false);
    files.write(here, 0, "old");
    regions.whileWritten =
        () -> {
          loseLease();
          one.reopenAll();
        };
    assertThat(refusal(() -> files.write(here, 0, "late"))).contains(Errno.EIO);
  }

  /** Under a lock a mapping shows what was written under earlier ones. */
  @Test
  void pagesAreRefreshedWhereLocksBeginAndEnd() {
    one.onForget(
        new ForgetListener() {
          @Override
          public void forget(InodeId forgotten) {}

          @Override
          public void forgetAll() {}

          @Override
          public void dropPages(InodeId dropped, long offset, long length) {
            assertThat(offset).isZero();
            assertThat(length).isEqualTo(END);
            refreshed.add(isFree() ? "free" : "held");
          }
        });
    here.lock(posix(1, Kind.EXCLUSIVE, 10, 19), false);
    assertThat(refreshed).containsExactly("held");
    here.lock(posix(1, Kind.UNLOCK, 0, END), false);
    here.lock(posix(1, Kind.UNLOCK, 0, END), false);
    assertThat(refreshed).containsExactly("held", "held");
  }
}
