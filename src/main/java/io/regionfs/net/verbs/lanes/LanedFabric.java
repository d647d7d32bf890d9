package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.MemoryAlias;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The fabric of a host that uses several lanes. Either one device serves all links, as the software
 * device does, or each link has its own. Then memory is registered with each of them, and the
 * fabric has no atomics, because those of two cards do not exclude each other. Thread-safe.
 */
@SuppressWarnings("MustBeClosedChecker") // the results close their parts
public final class LanedFabric implements Fabric {
  private final List<Fabric> devices;
  private final LaneOptions options;
  private final DeviceLimits limits;
  private final Map<Integer, MirroredMemory> byLocalKey = new ConcurrentHashMap<>();
  private final Map<Integer, MirroredMemory> byRemoteKey = new ConcurrentHashMap<>();
  private final LaneTraffic traffic = new LaneTraffic();
  private final LaneBudget budget;
  private final AtomicLongArray linkLoads;

  private interface Registering {
    RegisteredMemory with(Fabric device) throws IOException;
  }

  /**
   * @param devices one, or one for each link; closed with this object
   */
  public LanedFabric(List<Fabric> devices, LaneOptions options) {
    this.devices = List.copyOf(devices);
    this.options = options;
    budget = new LaneBudget(options);
    linkLoads = new AtomicLongArray(options.links());
    limits = devices.size() == 1 ? device(0).limits() : device(0).limits().withoutAtomics();
  }

  LaneOptions options() {
    return options;
  }

  /** For the lanes that this host opens. */
  LaneBudget budget() {
    return budget;
  }

  /** By link: the bytes of the batches in flight, to all peers. */
  AtomicLongArray linkLoads() {
    return linkLoads;
  }

  public LaneTraffic traffic() {
    return traffic;
  }

  boolean hasOwnKeys(int link) {
    return link > 0 && devices.size() > 1;
  }

  private Fabric device(int link) {
    return devices.get(hasOwnKeys(link) ? link : 0);
  }

  int localKey(int link, int key) throws TransferException {
    if (!hasOwnKeys(link)) {
      return key;
    }
    MirroredMemory memory = byLocalKey.get(key);
    if (memory == null) {
      throw TransferException.beforePosting(Reason.LOCAL, "the buffer is not registered");
    }
    return memory.copies().get(link).localKey();
  }

  @Nullable MemoryAlias alias(int link, int key) {
    MirroredMemory memory = byRemoteKey.get(key);
    return memory == null ? null : memory.aliasAt(link);
  }

  @Override
  public String description() {
    return device(0).description();
  }

  @Override
  public String trouble() {
    return devices.stream()
        .map(Fabric::trouble)
        .filter(text -> !text.isEmpty())
        .collect(Collectors.joining("; "));
  }

  /** The share of one device, because all memory is registered with each. */
  @Override
  public MemlockBudget lockedMemory() {
    return device(0).lockedMemory();
  }

  @Override
  public DeviceLimits limits() {
    return limits;
  }

  @Override
  public RegisteredMemory register(long address, long length, Access access) throws IOException {
    return mirror(access, device -> device.register(address, length, access));
  }

  @Override
  public RegisteredMemory registerResident(long address, long length, Access access)
      throws IOException {
    return mirror(access, device -> device.registerResident(address, length, access));
  }

  @Override
  public RegisteredMemory registerFile(long address, long length, Access access)
      throws IOException {
    return mirror(access, device -> device.registerFile(address, length, access));
  }

  @Override
  public boolean pinsFiles() {
    return device(0).pinsFiles();
  }

  @Override
  public RegisteredMemory registerSparse(long address, long length, Access access)
      throws IOException {
    return mirror(access, device -> device.registerSparse(address, length, access));
  }

  @Override
  public RegisteredMemory registerGathered(List<PageRange> ranges, Access access)
      throws IOException {
    return mirror(access, device -> device.registerGathered(ranges, access));
  }

  private RegisteredMemory mirror(Access access, Registering registering) throws IOException {
    if (devices.size() == 1) {
      return registering.with(device(0));
    }
    List<RegisteredMemory> copies = new ArrayList<>();
    try {
      for (Fabric device : devices) {
        copies.add(registering.with(device));
      }
    } catch (IOException e) {
      copies.forEach(RegisteredMemory::close);
      throw e;
    }
    Map<Integer, MirroredMemory> known = access == Access.LOCAL ? byLocalKey : byRemoteKey;
    int key = access == Access.LOCAL ? copies.get(0).localKey() : copies.get(0).remoteKey();
    MirroredMemory memory = new MirroredMemory(copies, closed -> known.remove(key, closed));
    known.put(key, memory);
    return memory;
  }

  /** Listens at the same port of the further addresses too. */
  @Override
  public FabricListener listen(InetSocketAddress address) throws IOException {
    List<FabricListener> listeners = new ArrayList<>(List.of(device(0).listen(address)));
    int port = listeners.get(0).address().getPort();
    try {
      for (InetAddress further : options.furtherAddresses()) {
        listeners.add(device(listeners.size()).listen(new InetSocketAddress(further, port)));
      }
    } catch (IOException e) {
      listeners.forEach(FabricListener::close);
      throw e;
    }
    return new LanedListener(this, listeners);
  }

  /** A single connection over the first link. */
  @Override
  public Connection connect(InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    return connect(0, peer, deadline);
  }

  /** A connection that is of use only as a lane of a {@link LanedConnection}. */
  public Connection connect(int link, InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    return device(link).connect(peer, deadline);
  }

  @Override
  public int registrations() {
    return device(0).registrations();
  }

  @Override
  public long registeredBytes() {
    return device(0).registeredBytes();
  }

  @Override
  public void close() {
    devices.forEach(Fabric::close);
  }
}
