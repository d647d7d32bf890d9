package io.regionfs.fuse;

import io.regionfs.fuse.protocol.FuseChannel;
import io.regionfs.fuse.protocol.ReplyLayout.Header;
import io.regionfs.fuse.protocol.ReplyLayout.InvalidInode;
import io.regionfs.posix.Descriptors;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.threads.DaemonThreads;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends the notices that wait for other requests, such as those that drop pages or names.
 *
 * <p>No signal ends this wait. So if the process is killed, the sending thread lives on until the
 * next process has answered these requests. It must not keep that process from getting the ports
 * and file locks. After {@link #isolate}, notices are therefore sent by threads that share no
 * descriptors with the rest of the process. Thread-safe.
 */
final class NoticeChannel implements FuseChannel {
  private static final int INVAL_INODE = 2;
  private static final long IDLE_SECONDS = 10;

  private final FuseChannel channel;
  private final RequestGate gate;
  private final Map<Integer, Integer> tellers = new ConcurrentHashMap<>();

  /** Null: the caller's thread sends. */
  private volatile @Nullable ExecutorService senders;

  /**
   * @param channel the caller closes it
   */
  NoticeChannel(FuseChannel channel, RequestGate gate) {
    this.channel = channel;
    this.gate = gate;
  }

  /**
   * @param fd of the channel
   */
  void isolate(int fd) {
    ThreadFactory threads = DaemonThreads.numbered("fuse-notice");
    senders =
        new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            work ->
                threads.newThread(
                    () -> {
                      int unused =
                          channel.tell(
                              0, 0); // is refused, and loads all classes that a notice needs
                      Descriptors.isolateThread(fd);
                      work.run();
                    }));
  }

  @Override
  public int tell(long address, int bytes) {
    if (Memory.getInt(address + Header.ERROR) == INVAL_INODE
        && Memory.getLong(address + InvalidInode.OFFSET) < 0) {
      return channel.tell(address, bytes); // drops only attributes
    }
    gate.enterNotice();
    try {
      ExecutorService isolated = senders;
      return isolated == null ? channel.tell(address, bytes) : tellBy(isolated, address, bytes);
    } finally {
      gate.leave();
    }
  }

  private int tellBy(ExecutorService isolated, long address, int bytes) {
    int caller = LibC.INSTANCE.gettid();
    try {
      return CompletableFuture.supplyAsync(
              () -> {
                tellers.put(caller, LibC.INSTANCE.gettid());
                return channel.tell(address, bytes);
              },
              isolated)
          .join();
    } finally {
      tellers.remove(caller);
    }
  }

  @Override
  public int tellerFor(int thread) {
    return tellers.getOrDefault(thread, thread);
  }

  @Override
  public int receive(long address, int capacity) {
    return channel.receive(address, capacity);
  }

  @Override
  public boolean send(long vectors, int count) {
    return channel.send(vectors, count);
  }

  @Override
  public boolean takesTurns() {
    return channel.takesTurns();
  }

  @Override
  public int openBacking(int fd) {
    return channel.openBacking(fd);
  }

  @Override
  public void closeBacking(int id) {
    channel.closeBacking(id);
  }

  /** Ends the threads, which keep the connection open. */
  @Override
  public void close() {
    ExecutorService isolated = senders;
    senders = null;
    if (isolated != null) {
      isolated.shutdown();
    }
  }
}
