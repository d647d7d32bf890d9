package io.regionfs.fs.fuse.cache.pages;

import static io.regionfs.fs.fuse.cache.pages.KernelFile.ANY;
import static io.regionfs.fs.fuse.cache.pages.PageRequest.PAGE;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.Seal;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.processes.ThreadState;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.KeptPages;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.PageUpdate;
import io.regionfs.fs.pages.PageUpdate.Unlogged;
import io.regionfs.fs.pages.PageUpdate.When;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.PageDigest;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WrittenRanges;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The real state machine, its keeper and the twins, between a {@link ModelKernel} and a home. */
final class ModelHost implements Kernel, ModelKernel.Node, AutoCloseable {
  private static final InodeId INODE = new InodeId(2);

  /** Some READs lie in two pieces. */
  private static final int PIECE_BYTES = 3 * PAGE;

  final Interleaving threads;
  final ModelKernel kernel;
  final Fetchers fetchers;
  final KernelFileUpdater keeper =
      new KernelFileUpdater(INODE, fake(FileSystem.class, this::serve), this, new Turn());
  final KernelFile state = keeper.state;

  /** So many of the next attempts to reach the inode find a lock of a program in the way. */
  int lateReaches;

  /** Each version of the file at its home. */
  final List<byte[]> versions = new ArrayList<>();

  /** False takes the first rule out. */
  boolean dropsPadding = true;

  /** False takes the second rule out. */
  boolean announcesStores = true;

  /** False keeps a recall from the state machine. */
  boolean announcesRecalls = true;

  /** False keeps write-backs from the bytes that are fetched ahead. */
  boolean announcesWriteBacks = true;

  /** Has room for all pages, because the evictor's thread is none of the model's. */
  private final TwinEvictor memory =
      new TwinEvictor(SystemEnvironment.ofProcess(), 256L * PageRequest.PAGE);

  private final InodePages twins = new InodePages(INODE, memory);
  private final Region region = fake(Region.class, this::serve);
  private final OpenFile reader = fake(OpenFile.class, this::serve);

  private final KeptPages kept =
      new KeptPages() {
        @Override
        public void onMayBeZeroed(InodeId inode, long from, long to) {
          threads.note("doubt " + from);
          twins.mayBeZeroed(from, to);
        }
      };

  /** Whether no other host changes the file, so that the pages can be current. */
  boolean leased;

  /** Lets the other threads run while one waits for it. */
  private final class Turn extends ReentrantLock {
    @Override
    public void lockInterruptibly() {
      if (!isHeldByCurrentThread()) {
        threads.sleepUntil(() -> !isLocked());
      }
      lock();
    }
  }

  private record Buffer(long address, int capacity) implements TransferBuffer {
    static Buffer of(byte[] bytes) {
      Buffer buffer = new Buffer(RawMemory.allocate(PIECE_BYTES), PIECE_BYTES);
      RawMemory.put(buffer.address, bytes, 0, bytes.length);
      return buffer;
    }

    @Override
    public void close() {
      RawMemory.free(address);
    }
  }

  ModelHost(long seed, ModelKernel.Release release, byte[] file) {
    threads = new Interleaving(seed);
    kernel = new ModelKernel(threads, release, this, file.length);
    fetchers =
        new Fetchers(
            new ModelEnvironment(threads),
            new PieceBuffers.Limits(PIECE_BYTES, PieceBuffers.LEAST, () -> 0),
            bytes -> Buffer.of(new byte[0]));
    versions.add(file);
    state.mayBe(ANY);
    open(LibC.O_RDONLY);
    twins.beginStores();
    memory.kernel((inode, offset, length) -> {
      drop(offset, length == ANY ? ANY : offset + length);
      kernel.awaitWriteBacks();
    });
  }

  private static <T> T fake(Class<T> type, BiFunction<String, Object[], @Nullable Object> calls) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, with) -> calls.apply(method.getName(), with)));
  }

  /** Opens a cached descriptor. */
  @CanIgnoreReturnValue
  KernelFile.Open open(int flags) {
    KernelFile.Open open = new KernelFile.Open(reader, flags, 0);
    state.onOpened(open);
    state.onReading(open, true);
    return open;
  }

  byte[] file() {
    return versions.getLast();
  }

  void resizeAtHome(long size) {
    threads.note("home has " + size);
    versions.add(Arrays.copyOf(file(), (int) size));
  }

  void writeAtHome(long offset, byte[] bytes) {
    resizeAtHome(Math.max(file().length, offset + bytes.length));
    System.arraycopy(bytes, 0, file(), (int) offset, bytes.length);
  }

  long askSize() {
    return fetch().length;
  }

  /** The time of the last change is the number of the file's versions. */
  Attributes askAttributes() {
    long size = askSize();
    Instant changed = Instant.ofEpochSecond(versions.size());
    return new Attributes(
        new Attributes.Identity(
            INODE, FileType.FILE, 0, INODE.value(), Instant.EPOCH, Attributes.ShownCtime.OWN),
        new Attributes.Access(0644, 0, 0, false),
        1,
        new RegionStat(size, 0, changed, changed),
        Instant.EPOCH,
        new Attributes.Storage(Layout.NONE, Seal.NONE, true));
  }

  private byte[] fetch() {
    threads.preempt();
    byte[] found = file();
    threads.preempt();
    return found;
  }

  /** As {@code PageCoherence} at a lock. */
  void refresh() {
    kernel.sync();
    long _ =
        new PageUpdate(this::now, bytes -> Buffer.of(new byte[0]))
            .run(twins, region, When.ALWAYS, Unlogged.COMPARE);
  }

  private @Nullable Object serve(String method, Object[] with) {
    return switch (method) {
      case "statOfEachPart" -> List.of(new RegionStat(askSize(), 0, Instant.EPOCH, Instant.EPOCH));
      case "changesSince" -> changesSince((List<?>) with[0]);
      case "digests" -> Optional.of(digests((Long) with[0], (BitSet) with[2]));
      case "read", "overwrite" -> transfer(with);
      case "leasedNanos" -> leased ? Long.MAX_VALUE : 0L;
      case "attributes" -> askAttributes();
      case "keptPages" -> kept;
      case "stat" -> askAttributes().stat();
      case "isUsable", "needsTransfers" -> true;
      default -> throw new UnsupportedOperationException(method);
    };
  }

  /** The log has each page that has differed in some version, and is now and then incomplete. */
  private WrittenRanges changesSince(List<?> earlier) {
    threads.preempt();
    int first = earlier.isEmpty() ? -1 : ((Long) earlier.get(0)).intValue();
    List<Long> now = List.of(versions.size() - 1L);
    if (first < 0 || threads.random.nextInt(4) == 0) {
      return new WrittenRanges(now, null);
    }
    ExtentSet written = new ExtentSet();
    for (int version = first + 1; version < versions.size(); version++) {
      for (int at = 0; at < versions.get(version).length; at += PAGE) {
        if (!Arrays.equals(page(versions.get(version - 1), at), page(versions.get(version), at))) {
          written.add(at, at + (long) PAGE);
        }
      }
    }
    return new WrittenRanges(now, WrittenRanges.Range.listOf(written));
  }

  private static byte[] page(byte[] file, long offset) {
    int from = (int) Math.min(offset, file.length);
    return Arrays.copyOfRange(file, from, from + PAGE);
  }

  private long[] digests(long offset, BitSet pages) {
    byte[] found = fetch();
    long[] digests = new long[pages.length()];
    for (int i = 0; i < digests.length; i++) {
      try (Buffer page = Buffer.of(page(found, offset + (long) i * PAGE))) {
        digests[i] = new PageDigest(PAGE).of(page.address, PAGE);
      }
    }
    return digests;
  }

  /** For {@link Region#read} and {@link Region#overwrite}. */
  private @Nullable Object transfer(Object[] with) {
    int offset = ((Long) with[0]).intValue();
    byte[] found = fetch();
    if (with[3] instanceof ChangedBytes changed) {
      versions.add(file().clone());
      threads.note("write back " + (offset + changed.first()));
      for (int at = changed.first();
          at < changed.last() && offset + at < file().length;
          at = changed.nextChanged(at + 1)) {
        file()[offset + at] = RawMemory.getByte(((Buffer) with[1]).address + at);
      }
    } else {
      int count = Math.max(0, Math.min((Integer) with[1], found.length - offset));
      long address = ((Buffer) with[2]).address;
      RawMemory.put(address, found, Math.min(offset, found.length), count);
      ((ReadSink) with[3]).accept(address, count);
    }
    return null;
  }

  /** Runs a change by another host, between two leases. */
  void afterRecall(Runnable change) {
    leased = false;
    threads.preempt();
    if (announcesRecalls) {
      var _ = state.onLeaseEnded();
    }
    threads.preempt();
    change.run();
    leased = true;
  }

  /** Runs a call of this host that changes the file. */
  void whileChanging(Runnable call) {
    state.onChanging(true);
    call.run();
    state.revoke();
    state.onChanging(false);
  }

  @Override
  public void getattr(int thread, boolean forRead, Consumer<ModelKernel.Attributes> answer) {
    Attributes found;
    if (forRead && !keeper.isTrusted()) {
      keeper.correctForRead(reader, thread);
      found = requireNonNull(state.told());
    } else {
      found = askAttributes();
      if (forRead && !keeper.isTrusted()) {
        keeper.correctForRead(reader, thread);
      }
      keeper.beforeAttributes(found, thread);
    }
    threads.preempt();
    answer.accept(new ModelKernel.Attributes(found.size(), found.mtime().getEpochSecond()));
  }

  @Override
  public void read(PageRequest read, Consumer<Optional<byte[]>> answer) {
    int first = versions.size() - 1;
    WrittenRanges.Range range = new WrittenRanges.Range(read.offset(), read.end());
    try (Buffer staging = Buffer.of(new byte[0])) {
      ReadSink out =
          (address, count) -> {
            assertThat(kernel.size).as("the kernel's size").isLessThanOrEqualTo(state.most());
            byte[] bytes = new byte[count];
            RawMemory.get(address, bytes, 0, count);
            assertThat(
                    versions.subList(first, versions.size()).stream()
                        .anyMatch(file -> Arrays.equals(bytesFor(read, file), bytes)))
                .as("the answer to the READ at %d is of a version since its arrival", read.offset())
                .isTrue();
            answer.accept(Optional.of(bytes));
          };
      if (keeper.read(
              read,
              sink -> twins.read(region, range, staging, keeper.fetchedFor(read, fetchers), sink),
              this::askSize,
              out)
          != null) {
        answer.accept(Optional.empty());
      }
    }
  }

  private static byte[] bytesFor(PageRequest read, byte[] file) {
    return Arrays.copyOfRange(
        file, (int) Math.min(read.offset(), file.length), (int) Math.min(read.end(), file.length));
  }

  @Override
  public void writeBack(long offset, byte[] bytes) {
    long end = offset + bytes.length;
    try (Buffer source = Buffer.of(bytes)) {
      keeper.writeBack(
          announcesWriteBacks ? offset : ANY,
          end,
          () -> twins.write(region, offset, source, 0, bytes.length, 1));
    }
  }

  boolean mustBeRepeated(PageRequest write, byte[] received) {
    try (Buffer source = Buffer.of(received)) {
      return keeper.mustBeRepeated(write, source.address);
    }
  }

  void wroteThrough(long offset, byte[] bytes) {
    try (Buffer source = Buffer.of(bytes)) {
      twins.wroteThrough(offset, source.address, bytes.length, true);
    }
  }

  void dropAll() {
    kernel.discardAnswers();
    kernel.invalidate(0, ANY);
  }

  @Override
  public boolean zeroesAtWriteBack() {
    return true;
  }

  @Override
  public void dropAllAndAwaitWriteBacks() {
    dropAll();
    kernel.awaitWriteBacks();
  }

  @Override
  public void drop(long from, long to) {
    kernel.discardAnswers();
    if (dropsPadding || from == 0) {
      kernel.invalidate(from, to);
    }
  }

  @Override
  public void raise(long size) {
    kernel.store(size);
  }

  @Override
  public void discardAnswers() {
    kernel.discardAnswers();
  }

  @Override
  public boolean tryAwaitWriteBack(long offset) {
    kernel.awaitWriteBacks();
    return true;
  }

  @Override
  public Reach reach(Consumer<Inode> work) {
    if (lateReaches > 0) {
      lateReaches--;
      threads.sleep(KernelFileUpdater.PATIENT_NANOS);
      return Reach.LATE;
    }
    kernel.discardAnswers();
    threads.preempt();
    work.accept(
        new Inode() {
          @Override
          public long size() {
            return kernel.size;
          }

          @Override
          public long observeFor(KernelFile machine) {
            return machine.observe(this::size);
          }

          @Override
          public Runnable asking(Attributes told, LongSupplier size, int attempts) {
            return () ->
                kernel.getattr(answer ->
                    answer.accept(
                        new ModelKernel.Attributes(
                            Math.min(size(), size.getAsLong()), versions.size())));
          }
        });
    return Reach.DONE;
  }

  @Override
  public long now() {
    return threads.now();
  }

  @Override
  public int currentThread() {
    return threads.self();
  }

  @Override
  public ThreadState stateOf(int thread) {
    return threads.stateOf(thread);
  }

  @Override
  public void execute(Runnable task) {
    threads.start("aside", task);
  }

  @Override
  public void sleep(Duration time) {
    threads.sleep(time.toNanos());
  }

  @Override
  public boolean await(CompletableFuture<?> future, long nanos) {
    threads.await('S', future::isDone, now() + nanos);
    return future.isDone();
  }

  @Override
  public void close() {
    fetchers.close();
    twins.endStores(false);
    memory.close();
  }
}
