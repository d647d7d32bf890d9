package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvMr;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Registered memory. Work requests use its device address, {@link #getAddr}. A thread that copies
 * to or from the memory calls {@link #enter} before and {@link #exit} after that. In between it
 * copies at most {@link #CHUNK_BYTES} and does not block, so that {@link #revoke} returns soon.
 * After {@link #revoke}, no thread accesses the memory any more, and its owner may unmap it.
 */
final class SoftMemoryRegion extends IbvMr {
  /** The largest request of the kernel fits, with the other frames of its batch. */
  static final int CHUNK_BYTES = (1 << 20) + (64 << 10);

  private static final int REVOKED = 1 << 31;

  private final SoftProtectionDomain domain;

  /** The address in this process minus the device address. */
  private final long shift;

  private final AtomicInteger users = new AtomicInteger();

  /** Keeps a registered buffer reachable. */
  @SuppressWarnings("UnusedVariable")
  private final @Nullable Object pin;

  SoftMemoryRegion(
      SoftProtectionDomain domain,
      long address,
      long deviceAddress,
      int length,
      int access,
      int key,
      @Nullable Object pin)
      throws IOException {
    super(domain.getContext(), deviceAddress, length, access, key, key, key);
    this.domain = domain;
    this.shift = address - deviceAddress;
    this.pin = pin;
  }

  SoftProtectionDomain domain() {
    return domain;
  }

  int key() {
    return rkey;
  }

  boolean allows(int wanted) {
    return (access & wanted) == wanted;
  }

  /** Converts a device address to the address in this process. */
  long locate(long deviceAddress) {
    return deviceAddress + shift;
  }

  /** Whether the device address differs from the address in this process. */
  boolean isShifted() {
    return shift != 0;
  }

  /** Whether the bytes are all inside. */
  boolean covers(long address, long bytes) {
    long offset = address - addr;
    return offset >= 0 && bytes >= 0 && offset <= length && bytes <= length - offset;
  }

  /** Begins an access to the memory. Returns false if it is no longer registered. */
  boolean enter() {
    if (users.incrementAndGet() > 0) {
      return true;
    }
    users.decrementAndGet();
    return false;
  }

  void exit() {
    users.decrementAndGet();
  }

  boolean isRevoked() {
    return users.get() < 0;
  }

  /**
   * Prevents new accesses and waits until the current ones have ended. Returns false if the memory
   * was revoked before.
   */
  boolean revoke() {
    int seen = users.get();
    while (!users.compareAndSet(seen, seen | REVOKED)) {
      seen = users.get();
    }
    for (int i = 0; (users.get() & ~REVOKED) != 0; i++) {
      if (i < 100) {
        Thread.onSpinWait();
      } else {
        LockSupport.parkNanos(20_000);
      }
    }
    return seen >= 0;
  }
}
