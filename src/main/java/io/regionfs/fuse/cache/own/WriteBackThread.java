package io.regionfs.fuse.cache.own;

import io.regionfs.model.InodeId;
import io.regionfs.posix.Descriptors;
import io.regionfs.posix.LibC;
import io.regionfs.threads.DaemonThreads;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.ToIntFunction;

/**
 * Keeps one file of the node's own mount open, and closes a duplicate of the descriptor on demand.
 * On every kernel, close(2) writes the file's changed pages back and waits for the answers.
 *
 * <p>A killed node cannot answer, and no signal ends that wait. So the thread has a table of
 * descriptors of its own, which holds neither the node's ports nor the FUSE connection. It can
 * therefore load none of our classes, and does not log.
 *
 * <p>Thread-safe. Source: fuse_flush in fs/fuse/file.c.
 */
final class WriteBackThread implements Runnable {
  /** In place of an errno: the file could not be opened, or has been closed. */
  static final int NOT_OPEN = -1;

  private final InodeId inode;
  private final OwnDescriptors descriptors;
  private final ToIntFunction<InodeId> reach;
  private final Map<Integer, InodeId> opening;
  private final Semaphore wanted = new Semaphore(0);

  /** The result of the write-back that has not begun yet. All who ask meanwhile share it. */
  private volatile CompletableFuture<Integer> next = new CompletableFuture<>();

  private volatile boolean stopped;

  /**
   * @param reach returns an O_PATH descriptor of the file, or a negative number
   * @param opening has the file under the id of this thread while it is being opened
   */
  WriteBackThread(
      InodeId inode,
      OwnDescriptors descriptors,
      ToIntFunction<InodeId> reach,
      Map<Integer, InodeId> opening) {
    this.inode = inode;
    this.descriptors = descriptors;
    this.reach = reach;
    this.opening = opening;
  }

  /** Completes with 0, with the errno of a write-back that has failed, or {@link #NOT_OPEN}. */
  CompletableFuture<Integer> writeBack() {
    CompletableFuture<Integer> result = next;
    wanted.release();
    return result;
  }

  void stop() {
    stopped = true;
    wanted.release();
  }

  @Override
  public void run() {
    descriptors.whileOpen(this::serve);
  }

  private void serve() {
    try {
      int file = open();
      for (boolean last = file < 0; !last; ) {
        wanted.acquireUninterruptibly();
        wanted.drainPermits();
        last = stopped;
        CompletableFuture<Integer> result = next;
        next = new CompletableFuture<>();
        result.complete(close(last ? file : Descriptors.tryDuplicate(file)));
      }
    } finally {
      next.complete(NOT_OPEN);
    }
  }

  private int open() {
    int self = LibC.INSTANCE.gettid();
    opening.put(self, inode);
    try {
      int path = reach.applyAsInt(inode);
      if (path < 0) {
        return path;
      }

      // These calls fail, and load all classes that the later ones need.
      int unused = close(Descriptors.tryDuplicate(LibC.INSTANCE.open("", LibC.O_CLOEXEC, 0)));
      return openIsolated(path);
    } finally {
      opening.remove(self);
    }
  }

  private int openIsolated(int path) {
    String name = descriptors.pathOf(path);
    Semaphore opened = new Semaphore(0);
    DaemonThreads.start(
        () -> {
          opened.acquireUninterruptibly();
          descriptors.close(path); // in the table of the other threads
        },
        "fuse-write-back-start");
    Descriptors.isolateThread(Descriptors.NONE);
    // With O_NONBLOCK, the open does not wait for a program's F_SETLEASE.
    int file = LibC.INSTANCE.open(name, LibC.O_CLOEXEC | LibC.O_NONBLOCK, 0);
    opened.release();
    return file;
  }

  private static int close(int file) {
    int errno = LibC.INSTANCE.close(file) == 0 ? 0 : LibC.errno();
    return file < 0 ? NOT_OPEN : errno;
  }
}
