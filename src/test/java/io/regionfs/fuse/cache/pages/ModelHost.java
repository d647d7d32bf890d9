package io.regionfs.fuse.cache.pages;

import static io.regionfs.fuse.cache.pages.KernelFile.ANY;
import static io.regionfs.fuse.cache.pages.PageRequest.PAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.data.ChangedBytes;
import io.regionfs.data.Changes;
import io.regionfs.data.PageDigest;
import io.regionfs.data.ReadSink;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.PageUpdate;
import io.regionfs.fs.pages.PageUpdate.Unlogged;
import io.regionfs.fs.pages.PageUpdate.When;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.model.ExtentSet;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.Memory;
import io.regionfs.posix.processes.ThreadState;
import io.regionfs.threads.SystemEnvironment;
import java.lang.reflect.Proxy;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The real state machine, its keeper and the twins, between a {@link ModelKernel} and a home. */
final class ModelHost implements Kernel, ModelKernel.Node, AutoCloseable {
  final Interleaving threads;
  final ModelKernel kernel;
  final KernelFile state = new KernelFile(this);
  final SizeKeeper keeper = new SizeKeeper(state, this);

  final ZeroedWrites zeroed = new ZeroedWrites(state, keeper);

  /** So many of the next attempts to reach the inode find a lock of a program in the way. */
  int lateReaches;

  /** Each version of the file at its home. */
  final List<byte[]> versions = new ArrayList<>();

  /** False takes the first rule out. */
  boolean dropsPadding = true;

  private final TwinEvictor memory = new TwinEvictor(SystemEnvironment.ofProcess(), 1 << 20);
  private final InodePages twins = new InodePages(new InodeId(2), memory);
  private final Region region =
      (Region)
          Proxy.newProxyInstance(
              Region.class.getClassLoader(),
              new Class<?>[] {Region.class},
              (proxy, method, with) -> serve(method.getName(), with));
  private boolean revalidating;

  /** Whether no other host changes the file, so that the pages can be current. */
  boolean leased;

  /** As in {@link CachedFile}. */
  private boolean current;

  private long generation;
  private int changing;

  private record Buffer(long address, int capacity) implements TransferBuffer {
    static Buffer of(byte[] bytes) {
      Buffer buffer = new Buffer(Memory.allocate(2L * PAGE), 2 * PAGE);
      Memory.put(buffer.address, bytes, 0, bytes.length);
      return buffer;
    }

    @Override
    public void close() {
      Memory.free(address);
    }
  }

  ModelHost(long seed, ModelKernel.Release release, byte[] file) {
    threads = new Interleaving(seed);
    kernel = new ModelKernel(threads, release, this, file.length);
    versions.add(file);
    state.mayBe(ANY);
    state.readable = true;
    twins.beginStores();
    memory.kernel(
        (inode, offset, length) -> {
          drop(offset, length == ANY ? ANY : offset + length);
          kernel.awaitWriteBacks();
        });
  }

  byte[] file() {
    return versions.get(versions.size() - 1);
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

  private byte[] fetch() {
    threads.preempt();
    byte[] found = file();
    threads.preempt();
    return found;
  }

  /** As {@code PageCoherence} at a lock. */
  void refresh() {
    kernel.sync();
    long unused =
        new PageUpdate(this::now, bytes -> Buffer.of(new byte[0]))
            .run(twins, region, When.ALWAYS, Unlogged.COMPARE);
  }

  private @Nullable Object serve(String method, Object[] with) {
    return switch (method) {
      case "statOfEachPart" -> List.of(new RegionStat(askSize(), 0, Instant.EPOCH, Instant.EPOCH));
      case "changesSince" -> changesSince((List<?>) with[0]);
      case "digests" -> Optional.of(digests((Long) with[0], (BitSet) with[2]));
      default -> transfer(with);
    };
  }

  /** The log has each page that has differed in some version, and is now and then incomplete. */
  private Changes changesSince(List<?> earlier) {
    threads.preempt();
    int first = earlier.isEmpty() ? -1 : ((Long) earlier.get(0)).intValue();
    List<Long> now = List.of(versions.size() - 1L);
    if (first < 0 || threads.random.nextInt(4) == 0) {
      return new Changes(now, null);
    }
    ExtentSet written = new ExtentSet();
    for (int version = first + 1; version < versions.size(); version++) {
      for (int at = 0; at < versions.get(version).length; at += PAGE) {
        if (!Arrays.equals(page(versions.get(version - 1), at), page(versions.get(version), at))) {
          written.add(at, at + (long) PAGE);
        }
      }
    }
    return new Changes(now, Changes.Range.listOf(written));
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
        file()[offset + at] = Memory.getByte(((Buffer) with[1]).address + at);
      }
    } else {
      int count = Math.max(0, Math.min((Integer) with[1], found.length - offset));
      long address = ((Buffer) with[2]).address;
      Memory.put(address, found, Math.min(offset, found.length), count);
      ((ReadSink) with[3]).accept(address, count);
    }
    return null;
  }

  /** Runs a call of this host that changes the file. */
  void whileChanging(Runnable call) {
    changing++;
    call.run();
    generation++;
    current = false;
    changing--;
  }

  /** As {@link Revalidation#beforeAttributes}. */
  @Override
  public void getattr(int thread, boolean forRead, Consumer<ModelKernel.Attributes> answer) {
    long size = askSize();
    ModelKernel.Attributes found = new ModelKernel.Attributes(size, versions.size());
    state.onRequestOf(thread, false);
    zeroed.onCallOf(thread);
    boolean correct = current && changing == 0 && size <= state.most() && state.tryPass(size);
    while (!correct) {
      correct = tryCorrect(thread, forRead, size) || !forRead;
    }
    threads.preempt();
    answer.accept(found);
  }

  private boolean tryCorrect(int thread, boolean forRead, long size) {
    threads.sleepUntil(() -> !revalidating);
    revalidating = true;
    long since = generation;
    boolean followed = keeper.follow(this::askSize, forRead ? KernelFile.UNKNOWN : size, thread);
    if (forRead && followed) {
      keeper.dropAll(this::dropAll);
      current |= leased && since == generation;
    }
    revalidating = false;
    return followed;
  }

  @Override
  public void read(PageRequest read, Consumer<Optional<byte[]>> answer) {
    try (Buffer staging = Buffer.of(new byte[0])) {
      ReadSink out =
          (address, count) -> {
            assertThat(kernel.size).as("the kernel's size").isLessThanOrEqualTo(state.most());
            byte[] bytes = new byte[count];
            Memory.get(address, bytes, 0, count);
            answer.accept(Optional.of(bytes));
          };
      if (keeper.read(
              read,
              sink -> twins.read(region, read.offset(), read.length(), staging, sink),
              this::askSize,
              out)
          != null) {
        answer.accept(Optional.empty());
      }
    }
  }

  @Override
  public void writeBack(long offset, byte[] bytes) {
    zeroed.onWriteBack(offset + bytes.length);
    try (Buffer source = Buffer.of(bytes)) {
      twins.write(region, offset, source, 0, bytes.length);
    }
  }

  boolean mustBeRepeated(PageRequest write, byte[] received) {
    try (Buffer source = Buffer.of(received)) {
      return zeroed.mustBeRepeated(write, source.address, true);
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
  public void mayBeZeroed(long from, long to) {
    threads.note("doubt " + from);
    twins.mayBeZeroed(from, to);
  }

  @Override
  public void drop(long from, long to) {
    kernel.discardAnswers();
    if (dropsPadding) {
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
      threads.sleep(SizeKeeper.PATIENT_NANOS);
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
          public Runnable asking(LongSupplier size, int attempts) {
            return () ->
                kernel.getattr(
                    answer ->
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
  public boolean await(CompletableFuture<?> future, long nanos) {
    threads.await('S', future::isDone, now() + nanos);
    return future.isDone();
  }

  @Override
  public void close() {
    twins.endStores(false);
    memory.close();
  }
}
