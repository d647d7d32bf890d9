package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.MustBeClosed;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.base.posix.Threads;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.device.MemlockLimit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The fabric of the device that has a given address. Its memory and connections share one
 * protection domain, except those of read-only hosts ({@link Access#READ_ONLY_HOSTS}). DiSNI's
 * endpoint groups are not used: they poll in threads of their own, and wait for ever when a peer
 * refuses. Thread-safe. Closing the fabric also closes its listeners, connections and
 * registrations.
 */
public final class DisniFabric implements Fabric {
  private static final Logger LOG = LoggerFactory.getLogger(DisniFabric.class);

  private static final Duration KEEPER_PERIOD = Duration.ofMillis(100);

  private final String description;
  private final InetAddress address;
  private final HeartbeatTimes pulse;
  private final ClusterSecret secret;
  private final OpenDevice device;
  private final DeviceLimits limits;
  private final Registrar registrar;
  private final HeartbeatTable heartbeats;
  private final FencedConnections fences = new FencedConnections();
  private final Set<DisniMemory> memory = ConcurrentHashMap.newKeySet();
  private final AtomicLong registeredBytes = new AtomicLong();
  private final Set<DisniConnection> connections = ConcurrentHashMap.newKeySet();
  private final Set<DisniListener> listeners = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean closed = new AtomicBoolean();
  private final Connector connector = new Connector(this::make);
  private final Thread keeper;
  private final @Nullable DeviceEvents events;
  private volatile boolean flushesWrites;
  private volatile MemlockBudget memlockBudget = MemlockBudget.UNLIMITED;

  @SuppressWarnings("MustBeClosedChecker") // closed in close()
  private DisniFabric(
      String description,
      InetAddress address,
      Pinning pinning,
      HeartbeatTimes pulse,
      ClusterSecret secret,
      OpenDevice device)
      throws IOException {
    this.description = description;
    this.address = address;
    this.pulse = pulse;
    this.secret = secret;
    this.device = device;
    this.limits = device.limits();
    this.registrar = Registrar.of(device, pinning);
    this.heartbeats = HeartbeatTable.local(registrar);
    this.keeper = DaemonThreads.create(this::keep, "fabric-keeper");
    NativeDevice told = device.nativeDevice();
    this.events = told == null ? null : told.events(new Ends());
  }

  /** Ends connections when the device reports a failure. */
  private final class Ends implements DeviceEvents.Listener {
    @Override
    public void queuePairFailed(int number, String event) {
      endQueuePair(number, event);
    }

    @Override
    public void deviceFailed(String event) {
      connections.forEach(DisniConnection::close);
      listeners.forEach(DisniListener::allFailed);
    }
  }

  /** Ends the connection with this queue pair, whether this host has opened or accepted it. */
  void endQueuePair(int number, String event) {
    for (DisniConnection connection : connections) {
      if (connection.queuePair() == number) {
        connection.failed(event);
      }
    }
    listeners.forEach(listener -> listener.queuePairFailed(number));
  }

  /**
   * Opens the device that has this address. The provider must have been chosen before, see {@link
   * FabricSelection}.
   *
   * @throws IOException if no device has the address
   */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // what fails half-way is closed by hand
  static DisniFabric open(
      InetAddress address,
      String description,
      Pinning pinning,
      HeartbeatTimes pulse,
      ClusterSecret secret)
      throws IOException {
    OpenDevice device = OpenDevice.at(address);
    DisniFabric fabric;
    try {
      fabric = new DisniFabric(description, address, pinning, pulse, secret, device);
    } catch (IOException e) {
      device.close();
      throw e;
    }
    fabric.keeper.start();
    if (fabric.events != null) {
      fabric.events.start();
    }
    return fabric;
  }

  /**
   * Lets batches complete only when their writes have left the peer's card. A card acknowledges a
   * write earlier, so an operation on another queue pair could overtake it.
   */
  void flushWrites() {
    flushesWrites = true;
  }

  /** To be called before the fabric is used. */
  void limitTo(MemlockBudget share) {
    memlockBudget = share;
  }

  @Override
  public MemlockBudget lockedMemory() {
    return memlockBudget;
  }

  boolean flushesWrites() {
    return flushesWrites || limits.isIwarp();
  }

  IbvContext context() {
    return device.context();
  }

  /** This host's address at which the device is. */
  InetAddress address() {
    return address;
  }

  HeartbeatTimes pulse() {
    return pulse;
  }

  /** What peers must know to connect. */
  ClusterSecret secret() {
    return secret;
  }

  /** Makes a table for the pulses of a listener's connections. */
  @MustBeClosed
  HeartbeatTable pulseTable(boolean ofReadOnlyHosts) throws IOException {
    return HeartbeatTable.forPeers(registrar(ofReadOnlyHosts));
  }

  private Registrar registrar(Access access) {
    return registrar(access == Access.READ_ONLY_HOSTS);
  }

  private Registrar registrar(boolean ofReadOnlyHosts) {
    return ofReadOnlyHosts ? registrar.in(device.readOnlyDomain()) : registrar;
  }

  /** The heartbeat words of the connections that this host has opened. */
  HeartbeatTable heartbeats() {
    return heartbeats;
  }

  FencedConnections fences() {
    return fences;
  }

  @Override
  public String description() {
    return description;
  }

  @Override
  public String trouble() {
    return events == null ? "" : events.trouble();
  }

  @Override
  public DeviceLimits limits() {
    return limits;
  }

  @Override
  @MustBeClosed
  public RegisteredMemory register(long address, long length, Access access) throws IOException {
    return register(registrar(access), address, length, access, Pages.OTHER);
  }

  @Override
  @MustBeClosed
  public RegisteredMemory registerResident(long address, long length, Access access)
      throws IOException {
    return register(
        registrar(access).resident(MemlockLimit.ofThisProcess()),
        address,
        length,
        access,
        Pages.OTHER);
  }

  @Override
  @MustBeClosed
  public RegisteredMemory registerFile(long address, long length, Access access)
      throws IOException {
    return register(registrar(access), address, length, access, Pages.OF_FILE);
  }

  @Override
  @MustBeClosed
  public RegisteredMemory registerSparse(long address, long length, Access access)
      throws IOException {
    return register(registrar(access), address, length, access, Pages.WITH_HOLES);
  }

  private enum Pages {
    OF_FILE,
    /** Of a file too. Prefetching would fill the holes. */
    WITH_HOLES,
    OTHER
  }

  @MustBeClosed
  private RegisteredMemory register(
      Registrar with, long address, long length, Access access, Pages pages) throws IOException {
    if (address == 0 || length <= 0 || length > MAX_REGISTRATION_BYTES) {
      throw new IllegalArgumentException(
          "cannot register " + length + " bytes at " + Long.toHexString(address));
    }
    requireOpen();
    Registration registration =
        with.register(
            address, length, access, pages != Pages.OTHER, memory.size(), registeredBytes.get());
    if (pages != Pages.WITH_HOLES) {
      with.prefetch(registration.region(), access);
    }
    return counted(new DisniMemory(this, registration, address, length, access));
  }

  @Override
  public boolean pinsFiles() {
    return pins(false);
  }

  /** One at a time, because each takes many of the process's mappings for a moment. */
  @Override
  @MustBeClosed
  public synchronized RegisteredMemory registerGathered(List<PageRange> ranges, Access access)
      throws IOException {
    requireOpen();
    if (!pinsFiles()) {
      return Fabric.super.registerGathered(ranges, access);
    }
    SecondMapping mapping = SecondMapping.gathering(ranges);
    Registration registration = registrar(access).registerGathered(mapping, access);
    return counted(
        new DisniMemory(this, registration, mapping.address(), mapping.mappedBytes(), access));
  }

  private DisniMemory counted(DisniMemory made) {
    memory.add(made);
    registeredBytes.addAndGet(made.length());
    return made;
  }

  /** Whether the device pins memory for local use, or for peers. */
  boolean pins(boolean local) {
    return device.nativeDevice() != null && (local || !registrar.onDemand());
  }

  void forget(DisniMemory closedMemory) {
    memory.remove(closedMemory);
    registeredBytes.addAndGet(-closedMemory.length());
  }

  @Override
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  public FabricListener listen(InetSocketAddress address) throws IOException {
    requireOpen();
    DisniListener listener = DisniListener.open(this, address);
    listeners.add(listener);
    return listener;
  }

  void forget(DisniListener listener) {
    listeners.remove(listener);
  }

  @Override
  @MustBeClosed
  public Connection connect(InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    return connector.connect(peer, deadline);
  }

  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  private DisniConnection make(InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    DisniConnection made = ConnectAttempt.to(this, peer, deadline);
    connections.add(made);
    if (closed.get()) {
      made.close();
    }
    return made;
  }

  IbvQP createQueuePair(RdmaCmId id, CompletionQueue completions, int depth) throws IOException {
    return QueuePairs.make(id, device.domain(), completions, depth);
  }

  /** Makes the queue pair of an accepted connection, to which nothing is ever posted. */
  IbvQP createPassiveQueuePair(RdmaCmId id, CompletionQueue completions, boolean ofReadOnlyHost)
      throws IOException {
    return QueuePairs.make(id, registrar(ofReadOnlyHost).domain(), completions, 1);
  }

  void forget(DisniConnection connection) {
    connections.remove(connection);
  }

  private void keep() {
    try {
      while (!closed.get()) {
        Thread.sleep(KEEPER_PERIOD.toMillis());
        for (DisniConnection connection : connections) {
          connection.check();
        }
      }
    } catch (InterruptedException e) {
      LOG.debug("The keeper ends");
    }
  }

  void requireOpen() throws IOException {
    if (closed.get()) {
      throw new IOException("the fabric is closed");
    }
  }

  @Override
  public int registrations() {
    return memory.size();
  }

  @Override
  public long registeredBytes() {
    return registeredBytes.get();
  }

  /** Closes listeners and connections, and deregisters memory that its owners have not closed. */
  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    keeper.interrupt();
    Threads.joinUninterruptibly(keeper);
    if (events != null) {
      events.close();
    }
    connector.close();
    listeners.forEach(DisniListener::close);
    connections.forEach(DisniConnection::close);
    for (DisniMemory left : memory) {
      LOG.warn("{} bytes were still registered when the fabric closed", left.length());
      left.close();
    }
    heartbeats.close();
    device.close();
  }
}
