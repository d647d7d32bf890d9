package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelRelease;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.ThreadState;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fs.fuse.cache.own.SelfMountCalls;
import io.regionfs.fs.fuse.cache.own.SelfMountDescriptors;
import io.regionfs.fs.fuse.cache.own.WriteBacks;
import io.regionfs.memory.WrittenRanges.Range;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The real {@link Kernel}. No notice gives it a smaller size, or another mode or owner. So the node
 * calls statx(2) on its own mount, and answers that request here. Thread-safe.
 */
final class MountedKernel {
  private static final boolean ZEROES_AT_WRITE_BACK =
      KernelRelease.of(Path.of("/")).map(release -> release.isAtLeast(6, 17)).orElse(true);

  private final PageInvalidator pages;
  private final DropQueue drops;
  private final KernelNotifier notifier;
  private final SelfMountCalls selfMountCalls;
  private final WriteBacks writeBacks;
  private final SelfMountDescriptors descriptors;

  /** The answers for the node's own GETATTR requests, by the thread that causes them. */
  private final Map<Integer, Supplier<Attributes>> answers = new ConcurrentHashMap<>();

  MountedKernel(
      PageInvalidator pages,
      DropQueue drops,
      KernelNotifier notifier,
      SelfMountCalls selfMountCalls,
      WriteBacks writeBacks) {
    this.writeBacks = writeBacks;
    this.pages = pages;
    this.drops = drops;
    this.notifier = notifier;
    this.selfMountCalls = selfMountCalls;
    this.descriptors = selfMountCalls.descriptors;
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  @Nullable Attributes answerFor(int thread) {
    Supplier<Attributes> answer =
        answers.isEmpty() ? null : answers.get(descriptors.callerOf(thread));
    return answer == null ? null : answer.get();
  }

  /** Whether a request of this thread comes from one of the {@link SelfMountCalls}. */
  boolean isOwn(int thread) {
    return selfMountCalls.includes(thread);
  }

  final class OfFile implements Kernel {
    private final InodeId file;

    OfFile(InodeId file) {
      this.file = file;
    }

    @Override
    public boolean zeroesAtWriteBack() {
      return ZEROES_AT_WRITE_BACK;
    }

    @Override
    public void drop(long from, long to) {
      pages.dropStale(file.value(), from, to == KernelFile.ANY && from < to ? to : to - from);
    }

    @Override
    public void dropAllAndAwaitWriteBacks() {
      pages.drop(file.value(), 0, Long.MAX_VALUE);
    }

    @Override
    public void raise(long size) {
      pages.raiseSize(file.value(), size);
    }

    @Override
    public void discardAnswers() {
      var _ = notifier.dropAttributes(file.value());
    }

    @Override
    public boolean tryAwaitWriteBack(long offset) {
      return writeBacks.tryAwait(file, new Range(offset, offset + 1));
    }

    @Override
    public Reach reach(Consumer<Inode> work) {
      Reach[] result = {Reach.IMPOSSIBLE};
      boolean _ =
          pages.whileWaiting(() -> {
            result[0] = openAndRun(work);
            return true;
          });
      return result[0];
    }

    private Reach openAndRun(Consumer<Inode> work) {
      int descriptor = selfMountCalls.openFile(file);
      if (descriptor < 0) {
        return descriptor == SelfMountCalls.LATE ? Reach.LATE : Reach.IMPOSSIBLE;
      }
      try {
        work.accept(new Opened(descriptor));
        return Reach.DONE;
      } finally {
        descriptors.close(descriptor);
      }
    }

    @Override
    public long now() {
      return System.nanoTime();
    }

    @Override
    public int currentThread() {
      return LibC.INSTANCE.gettid();
    }

    @Override
    public ThreadState stateOf(int thread) {
      return Processes.stateOf(descriptors.makerOf(pages.tellerFor(thread)));
    }

    @Override
    public void execute(Runnable task) {
      drops.start(task);
    }

    @Override
    public void sleep(Duration time) {
      SystemEnvironment.ofProcess()
          .sleep(time, FsException.interruptedWhile("the kernel's size was lowered"));
    }

    @Override
    public boolean await(CompletableFuture<?> future, long nanos) {
      return SystemEnvironment.ofProcess().awaitUninterruptibly(future, nanos);
    }
  }

  private final class Opened implements Kernel.Inode {
    private final int descriptor;

    Opened(int descriptor) {
      this.descriptor = descriptor;
    }

    @Override
    public long size() {
      return descriptors.known(descriptor).size();
    }

    @Override
    public long observeFor(KernelFile state) {
      long[] size = new long[1];
      // A restart stops the thread here, and not while it holds the file's monitor.
      descriptors.whileOpen(() -> size[0] = state.observe(this::size));
      return size[0];
    }

    @Override
    public Runnable asking(Attributes told, LongSupplier size, int attempts) {
      int own = descriptors.duplicate(descriptor);
      return () -> {
        int self = LibC.INSTANCE.gettid();
        answers.put(
            self,
            () ->
                KernelFileUpdater.withSize(
                    told, Math.min(descriptors.known(own).size(), size.getAsLong())));
        try {
          var _ = descriptors.refresh(own, attempts, SelfMountDescriptors.Stat::equals);
        } finally {
          answers.remove(self);
          descriptors.close(own);
        }
      };
    }
  }
}
