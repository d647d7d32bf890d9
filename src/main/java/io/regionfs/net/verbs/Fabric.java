package io.regionfs.net.verbs;

import com.google.errorprone.annotations.MustBeClosed;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;

/** One host's device: it registers memory and connects to the devices of other hosts. */
public interface Fabric extends AutoCloseable {
  /** Most bytes of one registration: DiSNI's lengths are ints. */
  long MAX_REGISTRATION_BYTES = 1L << 30;

  /**
   * Which device serves and why, in one line, for status and xattrs: "soft (no RDMA device found)".
   */
  String description();

  /**
   * The device's current problem in one line, such as a port that is down. Empty if there is none.
   */
  String trouble();

  /** What the device can do. This never changes. */
  DeviceLimits limits();

  /** What may be registered. This never changes. */
  default MemlockBudget lockedMemory() {
    return MemlockBudget.UNLIMITED;
  }

  /**
   * Registers memory with the device. Invalid arguments cause an IllegalArgumentException.
   *
   * @throws IOException if the device refuses; the message names the remedy if it is known, such as
   *     a higher limit of locked memory
   */
  @MustBeClosed
  RegisteredMemory register(long address, long length, Access access) throws IOException;

  /**
   * The same for a few MiB that peers use all the time. Under on-demand paging, the first access to
   * each page stops its queue pair until the host has handled a fault. So this memory is pinned
   * even then, unless locked memory is limited: the limit is needed for this host's own transfers.
   */
  @MustBeClosed
  default RegisteredMemory registerResident(long address, long length, Access access)
      throws IOException {
    return register(address, length, access);
  }

  /**
   * The same for memory that is mapped from a file. The software device expects pages of such
   * memory to be missing, and fails the transfer then.
   */
  @MustBeClosed
  default RegisteredMemory registerFile(long address, long length, Access access)
      throws IOException {
    return register(address, length, access);
  }

  /** Whether a file with holes needs {@link #registerGathered}, and not {@link #registerSparse}. */
  default boolean pinsFiles() {
    return false;
  }

  /** As {@link #registerFile}, for a range with holes. No page is touched before a peer uses it. */
  @MustBeClosed
  default RegisteredMemory registerSparse(long address, long length, Access access)
      throws IOException {
    return registerFile(address, length, access);
  }

  /** Whole pages of a shared mapping. */
  record PageRange(long address, long length) {}

  /** Pins several ranges under one key. Peers find them one after the other, without gaps. */
  @MustBeClosed
  default RegisteredMemory registerGathered(List<PageRange> ranges, Access access)
      throws IOException {
    throw new IOException("the device does not pin memory");
  }

  /** Starts to accept connections; port 0 takes a free one. */
  @MustBeClosed
  FabricListener listen(InetSocketAddress address) throws IOException;

  /**
   * Connects to a listening peer. The reason of a failure is DISCONNECTED (refused, unreachable) or
   * TIMED_OUT.
   */
  @MustBeClosed
  Connection connect(InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException;

  /** Number of registrations that are not closed yet, for leak checks and status. */
  int registrations();

  /** Total size of the registrations that are not closed yet. */
  long registeredBytes();

  @Override
  void close();
}
