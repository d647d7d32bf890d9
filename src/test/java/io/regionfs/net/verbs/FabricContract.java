package io.regionfs.net.verbs;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.TransferException.Reason;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a fabric must do; each test has two of them, a home that lends memory and a borrower. */
@SuppressWarnings({
  "MustBeClosedChecker", // closed in tearDown
  "NullAway.Init",
  "NarrowCalculation", // offsets into a few pages
  "AddressSelection" // 127.0.0.1 has one address
})
public abstract class FabricContract {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final int BYTES = 1 << 20;

  private final List<Long> allocations = new ArrayList<>();
  private Fabric home;
  private Fabric borrower;
  private FabricListener listener;
  private RegisteredMemory remote;
  private RegisteredMemory local;

  /** Another fabric of this host. */
  protected abstract Fabric open(InetAddress address) throws IOException;

  /** Where the device under test is. */
  protected InetAddress address() throws IOException {
    return InetAddress.getByName("127.0.0.1");
  }

  @BeforeEach
  void setUp() throws IOException {
    home = open(address());
    borrower = open(address());
    listener = home.listen(new InetSocketAddress(address(), 0));
    remote = home.register(allocate(BYTES), BYTES, Access.REMOTE_WRITE);
    local = borrower.register(allocate(BYTES), BYTES, Access.LOCAL);
  }

  @AfterEach
  void tearDown() {
    remote.close();
    local.close();
    assertThat(home.registrations()).isZero();
    assertThat(borrower.registrations()).isZero();
    assertThat(home.registeredBytes() + borrower.registeredBytes()).isZero();
    borrower.close();
    await(() -> listener.connections() == 0);
    home.close();
    allocations.forEach(RawMemory::free);
    await(() -> Thread.getAllStackTraces().keySet().stream().noneMatch(FabricContract::ours));
  }

  private static boolean ours(Thread thread) {
    return thread.getName().startsWith("fabric-");
  }

  private long allocate(long bytes) {
    long address = RawMemory.allocate(bytes);
    RawMemory.fill(address, bytes, (byte) 0);
    allocations.add(address);
    return address;
  }

  private Connection connect() throws TransferException, InterruptedException {
    return borrower.connect(listener.address(), LONG);
  }

  /** iWARP ends the connection without saying that the peer refused. */
  protected Reason refusal() {
    return home.limits().isIwarp() ? Reason.DISCONNECTED : Reason.REMOTE_ACCESS;
  }

  private void isRefused(Connection connection, Batch batch) {
    fails(refusal(), connection, batch, LONG);
  }

  private static void fails(Reason reason, Connection connection, Batch batch, Duration deadline) {
    assertThatThrownBy(() -> connection.execute(batch, deadline))
        .isInstanceOfSatisfying(
            TransferException.class,
            e -> assertThat(e.reason()).as(e.getMessage()).isEqualTo(reason));
    assertThat(connection.isOpen()).isFalse();
  }

  private void read(Batch batch, long at, int length) {
    batch.read(
        local.address() + at,
        local.localKey(),
        remote.remoteAddress() + at,
        remote.remoteKey(),
        length);
  }

  private void write(Batch batch, long at, int length) {
    batch.write(
        local.address() + at,
        local.localKey(),
        remote.remoteAddress() + at,
        remote.remoteKey(),
        length);
  }

  private static void fillWith(long address, int length, int seed) {
    for (int i = 0; i < length; i++) {
      RawMemory.putByte(address + i, (byte) (seed * 31 + i * 7 + (i >> 8)));
    }
  }

  private static byte[] bytes(long address, int length) {
    byte[] copy = new byte[length];
    RawMemory.get(address, copy, 0, length);
    return copy;
  }

  @Test
  void theLastWriteOfAFullBatchWins() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      for (int i = 0; i < Batch.MAX_OPERATIONS; i++) {
        // Each source crosses a page boundary, for which some devices need two requests.
        long source = (local.address() & -4096) + 4096L * (i + 2) - 4;
        RawMemory.putLong(source, -i);
        batch.write(source, local.localKey(), remote.remoteAddress(), remote.remoteKey(), 8);
      }
      connection.execute(batch, LONG);
      assertThat(RawMemory.getLongVolatile(remote.address())).isEqualTo(1 - Batch.MAX_OPERATIONS);
    }
  }

  @Test
  void whatIsWrittenArrivesAndIsReadBack() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      for (int length : new int[] {1, 8, 100, 4096, 70_001, BYTES}) {
        fillWith(local.address(), length, length);
        byte[] sent = bytes(local.address(), length);
        batch.clear();
        write(batch, 0, length);
        connection.execute(batch, LONG);
        assertThat(bytes(remote.address(), length)).isEqualTo(sent);
        fillWith(remote.address(), length, length + 1);
        byte[] kept = bytes(remote.address(), length);
        batch.clear();
        read(batch, 0, length);
        connection.execute(batch, LONG);
        assertThat(bytes(local.address(), length)).isEqualTo(kept);
      }
    }
  }

  @Test
  void aFileIsReadWhole() throws Exception {
    long bytes = 9L << 20;
    Path path = Files.createTempFile(Path.of("/dev/shm"), "regionfs-test-", "");
    int fd = LibC.INSTANCE.open(path.toString(), LibC.O_RDWR, 0);
    Files.delete(path);
    assertThat(LibC.INSTANCE.ftruncate(fd, bytes)).isZero();
    int access = LibC.PROT_READ | LibC.PROT_WRITE;
    long file = LibC.INSTANCE.mmap(0, bytes, access, LibC.MAP_SHARED, fd, 0);
    fillWith(file, (int) bytes, 7);
    byte[] all = bytes(file, (int) bytes);
    long target = allocate(bytes);
    try (RegisteredMemory lent = home.registerFile(file, bytes, Access.REMOTE_READ);
        RegisteredMemory into = borrower.register(target, bytes, Access.LOCAL);
        Connection connection = connect()) {
      Batch batch = connection.newBatch();
      for (int length : new int[] {65_536, 2 << 20, 3_000_001, (int) bytes}) {
        for (int offset : new int[] {0, 1, 4096, 12_345}) {
          int count = (int) Math.min(length, bytes - offset);
          RawMemory.fill(target, bytes, (byte) 0);
          batch.clear();
          batch.read(target, into.localKey(), lent.remoteAddress() + offset, lent.remoteKey(), 10);
          batch.read(
              target, into.localKey(), lent.remoteAddress() + offset, lent.remoteKey(), count);
          connection.execute(batch, LONG);
          assertThat(bytes(target, count))
              .isEqualTo(Arrays.copyOfRange(all, offset, offset + count));
        }
      }
    } finally {
      LibC.INSTANCE.munmap(file, bytes);
      LibC.INSTANCE.close(fd);
    }
  }

  @Test
  void shortTransfersAcrossPagesAreWhole() throws Exception {
    long from = endOfPage(local);
    long to = endOfPage(remote) - remote.address() + remote.remoteAddress();
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      for (int length : new int[] {2, 7, 24, 31, 32, 33, 64}) {
        for (int before = 1; before < length; before += 1 + length / 8) {
          fillWith(from - before, length, length + before);
          byte[] sent = bytes(from - before, length);
          batch.clear();
          batch.write(
              from - before, local.localKey(), remote.remoteAddress(), remote.remoteKey(), length);
          batch.write(from - before, local.localKey(), to - before, remote.remoteKey(), length);
          batch.read(local.address(), local.localKey(), to - before, remote.remoteKey(), length);
          connection.execute(batch, LONG);
          String what = length + " bytes, " + before + " before the page ends";
          assertThat(bytes(remote.address(), length)).as(what).isEqualTo(sent);
          assertThat(bytes(local.address(), length)).as(what).isEqualTo(sent);
        }
      }
    }
  }

  private static long endOfPage(RegisteredMemory memory) {
    long page = 4096;
    return (memory.address() / page + 2) * page;
  }

  private boolean hasAtomics() {
    return home.limits().atomics() != AtomicCapability.NONE;
  }

  private void add(Batch batch, long at, long delta) {
    batch.fetchAndAdd(
        local.address() + at,
        local.localKey(),
        remote.remoteAddress() + at,
        remote.remoteKey(),
        delta);
  }

  /** What is left to be seen of a device that has none; then there is no more to test. */
  private boolean refusesAtomics() throws Exception {
    if (hasAtomics()) {
      return false;
    }
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      write(batch, 0, 8);
      assertThatThrownBy(() -> add(batch, 0, 1))
          .isInstanceOf(UnsupportedOperationException.class)
          .hasMessageContaining("atomic");
      assertThatThrownBy(() -> batch.compareAndSwap(8, 8, 8, 8, 1, 1))
          .isInstanceOf(UnsupportedOperationException.class);
      assertThat(batch.size()).isEqualTo(1);
      connection.execute(batch, LONG);
    }
    return true;
  }

  @Test
  void atomicsTakeTheirOperandsInTheOrderOfTheHostsBytes() throws Exception {
    if (refusesAtomics()) {
      return;
    }
    long before = 0x0102030405060708L;
    long after = 0xf1f2f3f4f5f6f7f8L;
    RawMemory.putLong(remote.address(), before);
    RawMemory.putLong(remote.address() + 8, before);
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      batch.compareAndSwap(
          local.address(),
          local.localKey(),
          remote.remoteAddress(),
          remote.remoteKey(),
          before,
          after);
      add(batch, 8, 0x0000010000000001L);
      connection.execute(batch, LONG);
    }
    assertThat(RawMemory.getLong(local.address())).isEqualTo(before);
    assertThat(RawMemory.getLong(remote.address())).isEqualTo(after);
    assertThat(RawMemory.getLong(local.address() + 8)).isEqualTo(before);
    assertThat(RawMemory.getLong(remote.address() + 8)).isEqualTo(0x0102040405060709L);
  }

  @Test
  void atomicsOfSeveralConnectionsCountEachOther() throws Exception {
    if (refusesAtomics()) {
      return;
    }
    int rounds = 100;
    inThreads(
        4,
        thread -> {
          try (Connection connection = connect()) {
            Batch batch = connection.newBatch();
            long answer = local.address() + 64L * thread;
            for (int i = 0; i < rounds; i++) {
              batch.clear();
              batch.fetchAndAdd(
                  answer, local.localKey(), remote.remoteAddress(), remote.remoteKey(), 1);
              connection.execute(batch, LONG);
              long old = RawMemory.getLong(remote.address() + 8);
              RawMemory.putLong(answer, old + 1);
              while (RawMemory.getLong(answer) != old) {
                old = RawMemory.getLong(remote.address() + 8);
                batch.clear();
                batch.compareAndSwap(
                    answer,
                    local.localKey(),
                    remote.remoteAddress() + 8,
                    remote.remoteKey(),
                    old,
                    old + 1);
                connection.execute(batch, LONG);
              }
            }
          }
        });
    assertThat(RawMemory.getLong(remote.address())).isEqualTo(4 * rounds);
    assertThat(RawMemory.getLong(remote.address() + 8)).isEqualTo(4 * rounds);
  }

  @Test
  void globalAtomicsCountTheProcessorsToo() throws Exception {
    if (refusesAtomics()) {
      return;
    }
    boolean global = home.limits().atomics() == AtomicCapability.GLOBAL;
    int rounds = 1000;
    inThreads(
        2,
        thread -> {
          try (Connection connection = connect()) {
            Batch batch = connection.newBatch();
            for (int i = 0; i < rounds; i++) {
              if (thread == 0 && global) {
                RawMemory.getAndAddLong(remote.address(), 1);
              } else {
                batch.clear();
                batch.fetchAndAdd(
                    local.address() + 8 * thread,
                    local.localKey(),
                    remote.remoteAddress(),
                    remote.remoteKey(),
                    1);
                connection.execute(batch, LONG);
              }
            }
          }
        });
    assertThat(RawMemory.getLong(remote.address())).isEqualTo(2 * rounds);
  }

  @Test
  void atomicsAnswerWithTheOldValue() throws Exception {
    if (refusesAtomics()) {
      return;
    }
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      RawMemory.putLong(remote.address() + 64, 40);
      batch.fetchAndAdd(
          local.address(), local.localKey(), remote.remoteAddress() + 64, remote.remoteKey(), 2);
      batch.compareAndSwap(
          local.address() + 8,
          local.localKey(),
          remote.remoteAddress() + 64,
          remote.remoteKey(),
          42,
          -7);
      batch.compareAndSwap(
          local.address() + 16,
          local.localKey(),
          remote.remoteAddress() + 64,
          remote.remoteKey(),
          42,
          1);
      connection.execute(batch, LONG);
      assertThat(RawMemory.getLong(local.address())).isEqualTo(40);
      assertThat(RawMemory.getLong(local.address() + 8)).isEqualTo(42);
      assertThat(RawMemory.getLong(local.address() + 16)).isEqualTo(-7);
      assertThat(RawMemory.getLong(remote.address() + 64)).isEqualTo(-7);
    }
  }

  @Test
  void aBatchTakesEffectInOrder() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      for (int round = 0; round < 200; round++) {
        RawMemory.putLong(remote.address(), -1);
        for (int i = 0; i < 5; i++) {
          RawMemory.putLong(local.address() + 8 * i, 1000L * round + i);
        }
        batch.clear();
        for (int i = 0; i < 5; i++) {
          batch.write(
              local.address() + 8 * i,
              local.localKey(),
              remote.remoteAddress(),
              remote.remoteKey(),
              8);
          batch.read(
              local.address() + 100 + 8 * i,
              local.localKey(),
              remote.remoteAddress(),
              remote.remoteKey(),
              8);
        }
        connection.execute(batch, LONG);
        for (int i = 0; i < 5; i++) {
          assertThat(RawMemory.getLong(local.address() + 100 + 8 * i)).isEqualTo(1000L * round + i);
        }
      }
    }
  }

  @Test
  void anEmptyBatchDoesNothingAndAFullOneTakesNoMore() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      connection.execute(batch, LONG);
      for (int i = 0; i < Batch.MAX_OPERATIONS; i++) {
        read(batch, 64L * i, 64);
      }
      assertThatThrownBy(() -> read(batch, 0, 1)).isInstanceOf(IllegalStateException.class);
      connection.execute(batch, LONG);
      batch.clear();
      assertThat(batch.size()).isZero();
      assertThatThrownBy(() -> read(batch, 0, 0)).isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void anUnknownKeyIsRefused() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      batch.read(
          local.address(),
          local.localKey(),
          remote.remoteAddress(),
          remote.remoteKey() ^ 0x5a5a5a5a,
          8);
      isRefused(connection, batch);
      batch.clear();
      read(batch, 0, 8);
      fails(Reason.DISCONNECTED, connection, batch, LONG);
    }
  }

  @Test
  void outOfBoundsIsRefused() throws Exception {
    for (long at : new long[] {-1, BYTES - 7, 1L << 40}) {
      try (Connection connection = connect()) {
        Batch batch = connection.newBatch();
        batch.write(
            local.address(), local.localKey(), remote.remoteAddress() + at, remote.remoteKey(), 8);
        isRefused(connection, batch);
      }
    }
    assertThat(bytes(remote.address(), BYTES)).isEqualTo(new byte[BYTES]);
  }

  @Test
  void memoryForReadingIsNotWritten() throws Exception {
    try (RegisteredMemory readable = home.register(allocate(4096), 4096, Access.REMOTE_READ)) {
      RawMemory.putLong(readable.address(), 99);
      try (Connection connection = connect()) {
        Batch batch = connection.newBatch();
        batch.read(
            local.address(), local.localKey(), readable.remoteAddress(), readable.remoteKey(), 8);
        connection.execute(batch, LONG);
        assertThat(RawMemory.getLong(local.address())).isEqualTo(99);
        batch.clear();
        batch.write(
            local.address(), local.localKey(), readable.remoteAddress(), readable.remoteKey(), 8);
        isRefused(connection, batch);
      }
      if (hasAtomics()) {
        try (Connection connection = connect()) {
          Batch batch = connection.newBatch();
          batch.fetchAndAdd(
              local.address(), local.localKey(), readable.remoteAddress(), readable.remoteKey(), 1);
          isRefused(connection, batch);
        }
      }
      assertThat(RawMemory.getLong(readable.address())).isEqualTo(99);
    }
  }

  @Test
  void localMemoryIsOutOfAPeersReach() throws Exception {
    assumeFalse(home.limits().isIwarp(), "iWARP writes the answers to READs there");
    try (RegisteredMemory hidden = home.register(allocate(4096), 4096, Access.LOCAL);
        Connection connection = connect()) {
      Batch batch = connection.newBatch();
      batch.write(local.address(), local.localKey(), hidden.remoteAddress(), hidden.remoteKey(), 8);
      isRefused(connection, batch);
    }
  }

  @Test
  void localMemoryIsNotRead() throws Exception {
    assumeFalse(home.limits().device().startsWith("siw"), "soft-iWARP lets it pass");
    try (RegisteredMemory hidden = home.register(allocate(4096), 4096, Access.LOCAL);
        Connection connection = connect()) {
      Batch batch = connection.newBatch();
      batch.read(local.address(), local.localKey(), hidden.remoteAddress(), hidden.remoteKey(), 8);
      isRefused(connection, batch);
    }
  }

  @Test
  void aWrongLocalKeyIsALocalMistake() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      batch.read(
          local.address(),
          local.localKey() ^ 0x5a5a5a5a,
          remote.remoteAddress(),
          remote.remoteKey(),
          8);
      fails(Reason.LOCAL, connection, batch, LONG);
    }
  }

  @Test
  void deregisteredMemoryIsRefused() throws Exception {
    RegisteredMemory lent = home.register(allocate(4096), 4096, Access.REMOTE_WRITE);
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      batch.read(local.address(), local.localKey(), lent.remoteAddress(), lent.remoteKey(), 8);
      connection.execute(batch, LONG);
      lent.close();
      lent.close();
      isRefused(connection, batch);
    }
  }

  /** The key comes back at once on some devices, and the address when a file is mapped there. */
  @Test
  void whatWasLentIsOutOfReachOfWhoeverHadIt() throws Exception {
    int bytes = 1 << 16;
    long address = mapShared(bytes);
    for (int round = 0; round < 3; round++) {
      RegisteredMemory before = home.register(address, bytes, Access.REMOTE_WRITE);
      try (Connection connection = connect()) {
        Batch batch = connection.newBatch();
        batch.write(
            local.address(), local.localKey(), before.remoteAddress(), before.remoteKey(), 8);
        RawMemory.putLong(local.address(), -1);
        connection.execute(batch, LONG);
        assertThat(RawMemory.getLong(address)).isEqualTo(-1);
        before.close();
        RawMemory.putLong(address, round);
        try (RegisteredMemory after = home.register(address, bytes, Access.REMOTE_WRITE)) {
          assertThat(after.remoteAddress()).isNotEqualTo(before.remoteAddress());
          isRefused(connection, batch);
          assertThat(RawMemory.getLong(address)).isEqualTo(round);
        }
      }
    }
    LibC.INSTANCE.munmap(address, bytes);
  }

  /** As the files of regions are: memory that can be mapped again. */
  private static long mapShared(int bytes) {
    int flags = LibC.MAP_SHARED | LibC.MAP_ANONYMOUS;
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    long address = LibC.INSTANCE.mmap(0, bytes, protection, flags, -1, 0);
    assertThat(address).isPositive();
    return address;
  }

  @Test
  void memoryForPeersIsNoLocalEnd() {
    assertThatThrownBy(remote::localKey).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void registrationIsChecked() {
    long address = allocate(100);
    for (long length : new long[] {0, -1, Fabric.MAX_REGISTRATION_BYTES + 1}) {
      assertThatThrownBy(() -> home.register(address, length, Access.LOCAL))
          .isInstanceOf(IllegalArgumentException.class);
    }
    assertThat(home.registrations()).isEqualTo(1);
    assertThat(home.registeredBytes()).isEqualTo(BYTES);
  }

  @Test
  void nobodyThereIsDisconnected() throws Exception {
    InetSocketAddress gone;
    try (FabricListener other =
        home.listen(new InetSocketAddress(listener.address().getAddress(), 0))) {
      gone = other.address();
    }
    assertThatThrownBy(() -> borrower.connect(gone, LONG))
        .isInstanceOfSatisfying(
            TransferException.class, e -> assertThat(e.reason()).isEqualTo(Reason.DISCONNECTED));
  }

  @Test
  void theListenerKnowsItsConnections() throws Exception {
    Connection first = connect();
    Connection second = connect();
    Connection loop = home.connect(listener.address(), LONG);
    await(() -> listener.connections() == 3);
    assertThat(listener.connectionsFromOthers()).isEqualTo(2);
    loop.close();
    first.close();
    first.close();
    await(() -> listener.connections() == 1);
    assertThat(listener.connectionsFromOthers()).isEqualTo(1);
    assertThat(first.isOpen()).isFalse();
    second.close();
    await(() -> listener.connections() == 0);
  }

  @Test
  void aConnectionIsMadeAgainAndAgain() throws Exception {
    for (int i = 0; i < 20; i++) {
      try (Connection connection = connect()) {
        Batch batch = connection.newBatch();
        read(batch, 0, 100);
        connection.execute(batch, LONG);
      }
    }
  }

  @Test
  void aPeerThatLeavesEndsTheConnection() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      read(batch, 0, 8);
      connection.execute(batch, LONG);
      listener.close();
      await(() -> !connection.isOpen());
      fails(Reason.DISCONNECTED, connection, batch, LONG);
    }
  }

  @Test
  void aDeadlineThatHasPassedEndsTheConnection() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      read(batch, 0, BYTES);
      fails(Reason.TIMED_OUT, connection, batch, Duration.ofNanos(1));
    }
  }

  @Test
  void anInterruptEndsTheWaitAndTheConnection() throws Exception {
    try (Connection connection = connect()) {
      Batch batch = connection.newBatch();
      read(batch, 0, BYTES);
      Thread.currentThread().interrupt();
      boolean interrupted = false;
      try {
        connection.execute(batch, LONG);
      } catch (InterruptedException e) {
        interrupted = true;
      }
      assertThat(interrupted || Thread.interrupted()).isTrue();
      assertThat(connection.isOpen()).isEqualTo(!interrupted);
    }
  }

  @Test
  void manyThreadsShareAConnection() throws Exception {
    try (Connection connection = connect()) {
      inThreads(
          8,
          thread -> {
            Batch batch = connection.newBatch();
            long at = thread * 100_000L;
            for (int i = 0; i < 150; i++) {
              int length = 1 + (i * 7919) % 90_000;
              fillWith(local.address() + at, length, i * 8 + thread);
              byte[] sent = bytes(local.address() + at, length);
              batch.clear();
              write(batch, at, length);
              connection.execute(batch, LONG);
              RawMemory.fill(local.address() + at, length, (byte) 0);
              batch.clear();
              read(batch, at, length);
              connection.execute(batch, LONG);
              assertThat(bytes(local.address() + at, length)).isEqualTo(sent);
            }
          });
    }
  }

  @Test
  void aStartedBatchKeepsNobodyWaiting() throws Exception {
    try (Connection connection = connect();
        Connection other = connect()) {
      Batch started = connection.newBatch();
      fillWith(local.address(), 3 * 4096, 1);
      byte[] sent = bytes(local.address(), 4096);
      write(started, 0, 4096);
      connection.start(started, LONG);
      inThreads(
          4,
          thread -> {
            Batch batch = connection.newBatch();
            for (int i = 0; i < 300; i++) {
              batch.clear();
              read(batch, 100_000L * (thread + 1), 4096);
              connection.execute(batch, LONG);
            }
          });
      Batch second = other.newBatch();
      write(second, 4096, 4096);
      other.start(second, LONG);
      connection.await(started);
      other.await(second);
      assertThat(bytes(remote.address(), 4096)).isEqualTo(sent);
      assertThat(bytes(remote.address() + 4096, 4096))
          .isEqualTo(bytes(local.address() + 4096, 4096));
    }
  }

  @Test
  void closingEndsAStartedBatch() throws Exception {
    Connection connection = connect();
    Batch batch = connection.newBatch();
    write(batch, 0, BYTES);
    connection.start(batch, LONG);
    connection.close();
    assertThatThrownBy(
            () -> {
              connection.await(batch);
              connection.execute(batch, LONG); // it had been complete before
            })
        .isInstanceOf(TransferException.class);
  }

  @Test
  void fullBatchesOfManyThreadsWaitForRoom() throws Exception {
    try (Connection connection = connect()) {
      inThreads(
          16,
          thread -> {
            Batch batch = connection.newBatch();
            for (int i = 0; i < 40; i++) {
              batch.clear();
              for (int k = 0; k < Batch.MAX_OPERATIONS; k++) {
                if (hasAtomics()) {
                  batch.fetchAndAdd(
                      local.address() + 8 * thread,
                      local.localKey(),
                      remote.remoteAddress() + 8 * k,
                      remote.remoteKey(),
                      1);
                } else {
                  read(batch, 64L * thread, 64);
                }
              }
              connection.execute(batch, LONG);
            }
          });
      for (int k = 0; k < Batch.MAX_OPERATIONS; k++) {
        assertThat(RawMemory.getLong(remote.address() + 8 * k))
            .isEqualTo(hasAtomics() ? 16 * 40 : 0);
      }
    }
  }

  @Test
  void closingFailsWhoeverWaitsForRoom() throws Exception {
    for (int round = 0; round < 5; round++) {
      Connection connection = connect();
      CountDownLatch running = new CountDownLatch(16);
      Thread closer =
          new Thread(() -> {
            try {
              running.await();
            } catch (InterruptedException e) {
              throw new AssertionError(e);
            }
            connection.close();
          });
      closer.start();
      inThreads(
          16,
          thread -> {
            Batch batch = connection.newBatch();
            for (int k = 0; k < Batch.MAX_OPERATIONS; k++) {
              read(batch, 4096L * thread, 4096);
            }
            running.countDown();
            assertThatThrownBy(
                    () -> {
                      while (true) {
                        connection.execute(batch, LONG);
                      }
                    })
                .isInstanceOf(TransferException.class);
          });
      closer.join();
    }
  }

  @Test
  void closingFailsWhoeverWaits() throws Exception {
    Connection connection = connect();
    CountDownLatch running = new CountDownLatch(4);
    Thread closer =
        new Thread(() -> {
          try {
            running.await();
          } catch (InterruptedException e) {
            throw new AssertionError(e);
          }
          connection.close();
        });
    closer.start();
    inThreads(
        4,
        thread -> {
          Batch batch = connection.newBatch();
          read(batch, thread * 100_000L, 100_000);
          boolean first = true;
          try {
            while (true) {
              connection.execute(batch, LONG);
              if (first) {
                running.countDown();
                first = false;
              }
            }
          } catch (TransferException e) {
            assertThat(e.reason()).isEqualTo(Reason.DISCONNECTED);
          }
        });
    closer.join();
  }

  /** Work of one of several threads. */
  private interface Work {
    void run(int thread) throws Exception;
  }

  private static void inThreads(int threads, Work work) throws Exception {
    ExecutorService executor = Executors.newFixedThreadPool(threads);
    try {
      List<Future<?>> results = new ArrayList<>();
      for (int i = 0; i < threads; i++) {
        int thread = i;
        results.add(
            executor.submit(() -> {
              work.run(thread);
              return null;
            }));
      }
      for (Future<?> result : results) {
        result.get(120, TimeUnit.SECONDS);
      }
    } finally {
      executor.shutdownNow();
    }
  }
}
