package io.regionfs.fuse.cache.pages;

import io.regionfs.data.Changes.Range;
import io.regionfs.fs.FileSystem;
import io.regionfs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fuse.cache.own.OwnCalls;
import io.regionfs.fuse.cache.own.OwnDescriptors;
import io.regionfs.fuse.cache.own.WriteBacks;
import io.regionfs.model.Attributes;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.LibC;
import io.regionfs.posix.processes.Processes;
import io.regionfs.posix.processes.ThreadState;
import io.regionfs.threads.DaemonThreads;
import io.regionfs.threads.SystemEnvironment;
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
  private final FileSystem fileSystem;
  private final PageInvalidator pages;
  private final KernelNotifier notifier;
  private final OwnCalls ownCalls;
  private final WriteBacks writeBacks;
  private final OwnDescriptors descriptors;

  /** The answers for the node's own GETATTR requests, by the thread that causes them. */
  private final Map<Integer, Supplier<Attributes>> answers = new ConcurrentHashMap<>();

  MountedKernel(
      FileSystem fileSystem,
      PageInvalidator pages,
      KernelNotifier notifier,
      OwnCalls ownCalls,
      WriteBacks writeBacks) {
    this.writeBacks = writeBacks;
    this.fileSystem = fileSystem;
    this.pages = pages;
    this.notifier = notifier;
    this.ownCalls = ownCalls;
    this.descriptors = ownCalls.descriptors;
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  @Nullable Attributes answerFor(int thread) {
    Supplier<Attributes> answer =
        answers.isEmpty() ? null : answers.get(descriptors.callerOf(thread));
    return answer == null ? null : answer.get();
  }

  /** Whether a request of this thread comes from one of the {@link OwnCalls}. */
  boolean isOwn(int thread) {
    return ownCalls.includes(thread);
  }

  static Attributes withSize(Attributes file, long size) {
    return file.size() == size
        ? file
        : file.with(new RegionStat(size, file.allocatedBytes(), file.mtime(), file.ctime()));
  }

  final class OfFile implements Kernel {
    private final CachedFile file;

    OfFile(CachedFile file) {
      this.file = file;
    }

    @Override
    public void mayBeZeroed(long from, long to) {
      fileSystem.keptPages().onMayBeZeroed(file.inode, from, to);
    }

    @Override
    public void drop(long from, long to) {
      pages.dropStale(file.inode.value(), from, to == KernelFile.ANY && from < to ? to : to - from);
    }

    @Override
    public void raise(long size) {
      pages.raiseSize(file.inode.value(), size);
    }

    @Override
    public void discardAnswers() {
      boolean unused = notifier.dropAttributes(file.inode.value());
    }

    @Override
    public boolean tryAwaitWriteBack(long offset) {
      return writeBacks.tryAwait(file.inode, new Range(offset, offset + 1));
    }

    @Override
    public Reach reach(Consumer<Inode> work) {
      Reach[] result = {Reach.IMPOSSIBLE};
      boolean unused =
          pages.whileWaiting(
              () -> {
                result[0] = openAndRun(work);
                return true;
              });
      return result[0];
    }

    private Reach openAndRun(Consumer<Inode> work) {
      int descriptor = ownCalls.openFile(file.inode);
      if (descriptor < 0) {
        return descriptor == OwnCalls.LATE ? Reach.LATE : Reach.IMPOSSIBLE;
      }
      try {
        work.accept(new Opened(file, descriptor));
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
      DaemonThreads.execute(task, "fuse-pages");
    }

    @Override
    public boolean await(CompletableFuture<?> future, long nanos) {
      return SystemEnvironment.ofProcess().awaitUninterruptibly(future, nanos);
    }
  }

  private final class Opened implements Kernel.Inode {
    private final CachedFile file;
    private final int descriptor;

    Opened(CachedFile file, int descriptor) {
      this.file = file;
      this.descriptor = descriptor;
    }

    @Override
    public long size() {
      return descriptors.known(descriptor).size();
    }

    @Override
    public Runnable asking(LongSupplier size, int attempts) {
      Attributes told = file.toldOrAsked(fileSystem);
      int own = descriptors.duplicate(descriptor);
      return () -> {
        int self = LibC.INSTANCE.gettid();
        answers.put(
            self, () -> withSize(told, Math.min(descriptors.known(own).size(), size.getAsLong())));
        try {
          var unused = descriptors.refresh(own, attempts, OwnDescriptors.Stat::equals);
        } finally {
          answers.remove(self);
          descriptors.close(own);
        }
      };
    }
  }
}
