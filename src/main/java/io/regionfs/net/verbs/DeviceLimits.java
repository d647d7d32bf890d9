package io.regionfs.net.verbs;

/**
 * What a device can do, as far as it matters here. Source: ibv_query_device(3), ibv_query_port(3).
 *
 * @param device its name, such as mlx5_0
 * @param port from 1; 0 for a device without ports
 * @param transport of the port: "InfiniBand", "RoCE", "iWARP", or "TCP" for the software device
 * @param atomics with which other accesses {@link Batch#compareAndSwap} is atomic
 * @param registrations maximum number of memory regions
 * @param registrationBytes maximum size of a memory region
 * @param workRequests maximum length of a send queue
 * @param completions maximum length of a completion queue
 * @param readsAndAtomics how many reads and atomics a connection may have outstanding as initiator
 * @param inlineBytes how many bytes of a send the device can copy when it is posted; 0: unknown or
 *     none
 * @param mtu bytes of a packet's payload; 0 if it has no meaning
 * @param onDemandPaging whether memory can be registered without being pinned
 */
public record DeviceLimits(
    String device,
    int port,
    String transport,
    AtomicCapability atomics,
    long registrations,
    long registrationBytes,
    int workRequests,
    int completions,
    int readsAndAtomics,
    int inlineBytes,
    int mtu,
    boolean onDemandPaging) {
  public static final String IWARP = "iWARP";

  /** The transport of the software device. */
  public static final String TCP = "TCP";

  /**
   * Whether the peer places the WRITEs of a connection in the order in which they were posted. The
   * verbs do not promise that: cards with adaptive routing place packets as they arrive.
   */
  public boolean keepsWritesInOrder() {
    return transport.equals(TCP);
  }

  public boolean isIwarp() {
    return transport.equals(IWARP);
  }

  public DeviceLimits withoutAtomics() {
    return new DeviceLimits(
        device,
        port,
        transport,
        AtomicCapability.NONE,
        registrations,
        registrationBytes,
        workRequests,
        completions,
        readsAndAtomics,
        inlineBytes,
        mtu,
        onDemandPaging);
  }
}
