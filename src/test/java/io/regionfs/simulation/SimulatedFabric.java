package io.regionfs.simulation;

import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The device of a simulated process. It moves real bytes between real mappings, at the moments that
 * the seed decides. Peers see made-up addresses, so that messages are the same in each run.
 */
final class SimulatedFabric implements Fabric {
  /**
   * @param worksAlone whether it serves peers while its process is stopped, as a card does
   */
  record Device(AtomicCapability atomics, boolean worksAlone) {
    /** Whether it differs from the software device. */
    boolean isCard() {
      return worksAlone || atomics != AtomicCapability.GLOBAL;
    }
  }

  /**
   * What a node may register for files.
   *
   * @param lockableBytes beyond these the device refuses, whatever the node believes
   */
  record Keys(int most, long pinBudgetBytes, long lockableBytes) {
    static final Keys AMPLE = new Keys(1 << 14, 1L << 30, Long.MAX_VALUE);
  }

  final Scheduler scheduler;
  final Network network;
  final SimulatedProcess process;
  final Device device;

  private final Map<Integer, Registration> registrations = new HashMap<>();
  private final List<SimulatedConnection> connections = new ArrayList<>();
  private int lastKey;

  /** Of the memory of files. */
  private final Keys keys;

  SimulatedFabric(
      Scheduler scheduler, Network network, SimulatedProcess process, Device device, Keys keys) {
    this.keys = keys;
    this.scheduler = scheduler;
    this.network = network;
    this.process = process;
    this.device = device;
    this.lastKey = process.random().nextInt(1 << 20);
    process.atDeath(this::close);
  }

  private final class Registration implements RegisteredMemory {
    private final int key = ++lastKey;
    private final long address;
    private final long length;
    private final Access access;

    /** Empty for memory that is no file's. */
    private List<PageRange> pinned = List.of();

    Registration(long address, long length, Access access) {
      this.address = address;
      this.length = length;
      this.access = access;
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
      return ((long) key << 32) + address % Long.BYTES;
    }

    @Override
    public int localKey() {
      if (access != Access.LOCAL) {
        throw new IllegalStateException("memory for peers is no local end");
      }
      return key;
    }

    @Override
    public int remoteKey() {
      return key;
    }

    @Override
    public void close() {
      registrations.remove(key);
    }
  }

  /** The real address of a range that a peer names. 0: the peer may not do this. */
  long resolve(long remoteAddress, int key, int length, boolean changes) {
    Registration memory = registrations.get(key);
    if (memory == null
        || memory.access == Access.LOCAL
        || (changes && memory.access != Access.REMOTE_WRITE)) {
      return 0;
    }
    long offset = remoteAddress - memory.remoteAddress();
    if (memory.pinned.size() > 1) {
      return resolveGathered(memory.pinned, offset, length);
    }
    return offset < 0 || offset + length > memory.length ? 0 : memory.address + offset;
  }

  private static long resolveGathered(List<PageRange> ranges, long offset, int length) {
    long left = offset;
    for (PageRange range : ranges) {
      if (left >= 0 && left + length <= range.length()) {
        return range.address() + left;
      }
      left -= range.length();
    }
    return 0;
  }

  @Override
  public boolean pinsFiles() {
    return device.worksAlone;
  }

  @Override
  public RegisteredMemory registerFile(long address, long length, Access access)
      throws IOException {
    return registerGathered(List.of(new PageRange(address, length)), access);
  }

  @Override
  public RegisteredMemory registerGathered(List<PageRange> ranges, Access access)
      throws IOException {
    long bytes = ranges.stream().mapToLong(PageRange::length).sum();
    if (keys.lockableBytes != Long.MAX_VALUE && lockedBytes() + bytes > keys.lockableBytes) {
      throw new IOException("too much memory is locked");
    }
    Registration memory = new Registration(ranges.get(0).address(), bytes, access);
    memory.pinned = ranges;
    registrations.put(memory.key, memory);
    return memory;
  }

  private long lockedBytes() {
    return registrations.values().stream()
        .filter(one -> !one.pinned.isEmpty())
        .mapToLong(Registration::length)
        .sum();
  }

  void checkLocal(long address, int key, int length) {
    Registration memory = registrations.get(key);
    if (length > 0
        && (memory == null
            || address < memory.address
            || address + length > memory.address + memory.length)) {
      throw new AssertionError(process.host + " uses memory that is not registered under its key");
    }
  }

  @Override
  public String description() {
    return "simulated";
  }

  @Override
  public String trouble() {
    return "";
  }

  @Override
  public DeviceLimits limits() {
    return new DeviceLimits(
        "simulated",
        0,
        device.isCard() ? "InfiniBand" : DeviceLimits.TCP,
        device.atomics,
        1 << 20,
        MAX_REGISTRATION_BYTES,
        256,
        256,
        16,
        0,
        0,
        false);
  }

  @Override
  public RegisteredMemory register(long address, long length, Access access) {
    Registration memory = new Registration(address, length, access);
    registrations.put(memory.key, memory);
    return memory;
  }

  @Override
  public FabricListener listen(InetSocketAddress address) {
    SimulatedListener listener = new SimulatedListener(this, address);
    network.listeners.put(address, listener);
    process.atDeath(listener::close);
    return listener;
  }

  @Override
  public Connection connect(InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    process.checkAlive();
    SimulatedListener listener = network.listeners.get(peer);
    if (listener == null) {
      throw new TransferException(TransferException.Reason.DISCONNECTED, "nobody listens");
    }
    connections.removeIf(SimulatedConnection::isOver);
    List<SimulatedConnection> fenced =
        connections.stream().filter(old -> old.needsFenceAt(listener)).toList();
    SimulatedConnection connection = new SimulatedConnection(this, listener);
    connections.add(connection);
    connection.open(fenced, deadline);
    return connection;
  }

  @Override
  public int registrations() {
    return registrations.size();
  }

  @Override
  public long registeredBytes() {
    return registrations.values().stream().mapToLong(Registration::length).sum();
  }

  @Override
  public void close() {
    connections.forEach(SimulatedConnection::close);
  }
}
