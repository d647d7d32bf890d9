package io.regionfs.fs.fuse.transport;

import io.regionfs.fs.fuse.protocol.FuseChannel;

/**
 * The open /dev/fuse of one mount, in non-blocking mode. Subclasses decide how a thread waits for
 * requests.
 */
public abstract class NonBlockingChannel implements FuseChannel {
  protected final DeviceChannel device;

  /**
   * @param fd of /dev/fuse; the constructor sets O_NONBLOCK
   */
  protected NonBlockingChannel(int fd) {
    device = new DeviceChannel(fd);
    device.doNotBlock();
  }

  @Override
  public final boolean send(long vectors, int count) {
    return device.send(vectors, count);
  }

  @Override
  public final int tell(long address, int bytes) {
    return device.tell(address, bytes);
  }

  @Override
  public final int openBacking(int file) {
    return device.openBacking(file);
  }

  @Override
  public final void closeBacking(int id) {
    device.closeBacking(id);
  }
}
