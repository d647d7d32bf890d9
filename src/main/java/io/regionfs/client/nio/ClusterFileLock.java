package io.regionfs.client.nio;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileLock;

/** A lock that all hosts respect. It ends with its release or with its channel. */
final class ClusterFileLock extends FileLock {
  private final ClusterFileChannel channel;
  private volatile boolean released;

  ClusterFileLock(ClusterFileChannel channel, long position, long size, boolean shared) {
    super(channel, position, size, shared);
    this.channel = channel;
  }

  @Override
  public boolean isValid() {
    return !released && channel.isOpen();
  }

  @Override
  public synchronized void release() throws IOException {
    if (!channel.isOpen()) {
      throw new ClosedChannelException();
    }
    if (!released) {
      channel.release(this);
      released = true;
    }
  }
}
