package io.regionfs.fs.fuse;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.IsolatedCalls;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Header;
import io.regionfs.fs.fuse.protocol.ReplyLayout.InvalidInode;
import io.regionfs.fs.fuse.transport.RequestGate;

/**
 * Sends the notices that wait for other requests, such as those that drop pages or names.
 *
 * <p>No signal ends this wait. So a planned restart waits for them, and if crashes are expected
 * they are {@link IsolatedCalls}. Thread-safe.
 */
final class NoticeChannel implements FuseChannel {
  private static final int INVAL_INODE = 2;

  private final FuseChannel channel;
  private final RequestGate gate;
  private final IsolatedCalls calls = new IsolatedCalls("fuse-notice");

  /** The channel's descriptor, if notices are isolated. */
  private volatile int isolated = Descriptors.NONE;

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
    calls.isolate(fd);
    isolated = fd;
  }

  @Override
  public int tell(long address, int bytes) {
    if (RawMemory.getInt(address + Header.ERROR) == INVAL_INODE
        && RawMemory.getLong(address + InvalidInode.OFFSET) < 0) {
      return channel.tell(address, bytes); // drops only attributes
    }
    gate.enterNeeded();
    try {
      return isolated == Descriptors.NONE
          ? channel.tell(address, bytes)
          : (int) Math.max(0, -calls.call(Syscalls.WRITE, isolated, address, bytes, 0, 0));
    } finally {
      gate.leave();
    }
  }

  @Override
  public int tellerFor(int thread) {
    return calls.makerOf(thread);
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
    calls.close();
  }
}
