package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** Knows what is registered, and moves nothing. */
public final class FakeFabric implements Fabric {
  /** What a peer with a key could touch, by the address that the peer has to give. */
  public record Registered(long address, long length, Access access) {}

  /** Between the addresses by which peers and this process know the same memory. */
  private static final long REMOTE = 1L << 60;

  private static final long PAGE = 4096;
  private static final long MREMAP_MAYMOVE = 1;

  private final Map<Integer, Registered> registered = new ConcurrentHashMap<>();
  private final AtomicInteger nextKey = new AtomicInteger(1);
  private volatile AtomicCapability atomics = AtomicCapability.GLOBAL;
  private volatile long limitBytes = Long.MAX_VALUE;
  private volatile boolean mapsAgain;

  /** Of the device, from now on. */
  public void atomics(AtomicCapability value) {
    atomics = value;
  }

  /** Registrations beyond so many bytes are refused, as by memlock. */
  public void limitBytes(long bytes) {
    limitBytes = bytes;
  }

  /** The device knows memory by mappings of its own, from now on. */
  public void mapAgain() {
    mapsAgain = true;
  }

  /** Where this process finds what a peer finds at an address. */
  public static long local(long remoteAddress) {
    return remoteAddress - REMOTE;
  }

  /** Null when the key is of no use (any more). */
  public @Nullable Registered find(int key) {
    return registered.get(key);
  }

  @Override
  public String description() {
    return "fake";
  }

  @Override
  public String trouble() {
    return "";
  }

  @Override
  public DeviceLimits limits() {
    return new DeviceLimits(
        "fake", 0, "none", atomics, 1 << 20, MAX_REGISTRATION_BYTES, 16, 16, 16, 0, 0, false);
  }

  @Override
  public RegisteredMemory register(long address, long length, Access access) throws IOException {
    if (registeredBytes() + length > limitBytes) {
      throw new IOException("too much memory is locked");
    }
    int key = nextKey.getAndIncrement();
    registered.put(key, new Registered(address + REMOTE, length, access));
    long mapping = mapsAgain ? mappedAgain(address) : 0;
    return new RegisteredMemory() {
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
        return address + REMOTE;
      }

      @Override
      public boolean hasOwnMapping() {
        return mapping != 0;
      }

      @Override
      public int localKey() {
        return key;
      }

      @Override
      public int remoteKey() {
        return key;
      }

      @Override
      public void close() {
        registered.remove(key);
        if (mapping != 0) {
          LibC.INSTANCE.munmap(mapping, PAGE);
        }
      }
    };
  }

  /** The page of an address, which stays mapped where it is: see mremap(2) for an old size of 0. */
  private static long mappedAgain(long address) {
    long mapping =
        LibC.INSTANCE.syscall(Syscalls.MREMAP, address & -PAGE, 0, PAGE, MREMAP_MAYMOVE, 0, 0);
    assertThat(mapping).isPositive();
    return mapping;
  }

  @Override
  public FabricListener listen(InetSocketAddress address) {
    throw new UnsupportedOperationException();
  }

  @Override
  public Connection connect(InetSocketAddress peer, Duration deadline) {
    throw new UnsupportedOperationException();
  }

  @Override
  public int registrations() {
    return registered.size();
  }

  @Override
  public long registeredBytes() {
    return registered.values().stream().mapToLong(Registered::length).sum();
  }

  @Override
  public void close() {}
}
