package io.regionfs.net.verbs.disni;

import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One memory region of the device. */
final class DisniMemory implements RegisteredMemory {
  private static final Logger LOG = LoggerFactory.getLogger(DisniMemory.class);

  private final DisniFabric fabric;
  private final Registration registration;
  private final long address;
  private final long length;
  private final boolean isLocal;
  private final AtomicBoolean closed = new AtomicBoolean();

  DisniMemory(
      DisniFabric fabric, Registration registration, long address, long length, Access access) {
    this.fabric = fabric;
    this.registration = registration;
    this.address = address;
    this.length = length;
    this.isLocal = access == Access.LOCAL;
  }

  @Override
  public long address() {
    return address;
  }

  @Override
  public long length() {
    return length;
  }

  @Override
  public long remoteAddress() {
    return registration.deviceAddress();
  }

  @Override
  public boolean hasOwnMapping() {
    return registration.mapping() != null;
  }

  @Override
  public boolean isPinned() {
    return fabric.pins(isLocal);
  }

  @Override
  public int localKey() {
    if (!isLocal) {
      throw new IllegalStateException("memory for peers is no local end of a transfer");
    }
    return registration.region().getLkey();
  }

  @Override
  public int remoteKey() {
    return registration.region().getRkey();
  }

  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    try {
      registration.end();
    } catch (IOException e) {
      LOG.error("Memory at {} could not be deregistered", Long.toHexString(address), e);
    } finally {
      fabric.forget(this);
    }
  }
}
