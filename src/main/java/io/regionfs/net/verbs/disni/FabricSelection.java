package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.device.Candidates;
import io.regionfs.net.verbs.device.DeviceName;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.device.RdmaDevice;
import io.regionfs.net.verbs.device.RdmaDevices;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.lanes.LanedFabric;
import io.regionfs.net.verbs.soft.SoftDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The device that this process uses, and the reason in one line. {@link #choose} must be called
 * once, before anything uses DiSNI: it installs the provider for the whole process, including
 * DaRPC.
 *
 * <p>The software device is chosen in these cases:
 *
 * <ul>
 *   <li>The request asks for it.
 *   <li>No RDMA device serves the address, and the request does not insist on one.
 *   <li>The RDMA device that serves the address cannot be used, and the request does not insist on
 *       one. Then there is a {@link #warning}.
 * </ul>
 *
 * @param address of this host, at which to listen
 * @param limits of an RDMA device; null for the software device, whose limits do not matter
 * @param isEncrypted whether the device encrypts what it sends
 * @param warning a message for the user; empty if there is none
 */
public record FabricSelection(
    Device device,
    InetAddress address,
    Pinning pinning,
    @Nullable DeviceLimits limits,
    boolean isEncrypted,
    String description,
    String warning,
    LaneOptions lanes) {
  private static final Logger LOG = LoggerFactory.getLogger(FabricSelection.class);

  /** The kinds of devices. */
  public enum Device {
    SOFT,
    VERBS
  }

  /**
   * Chooses the device and installs its provider in DiSNI.
   *
   * @param address of this host; null: the address of the requested device, or loopback
   * @throws IOException if the request insists on an RDMA device and none can be used. The message
   *     gives the reason and the remedy
   */
  public static FabricSelection choose(
      FabricRequest request, @Nullable InetAddress address, SoftDeviceOptions options)
      throws IOException {
    FabricSelection chosen;
    if (request.insists()) {
      RdmaDevices host = RdmaDevices.ofThisHost();
      Candidates candidates = Candidates.find(host, address, request.device(), VerbsProbe::serves);
      chosen = verbs(host, candidates, request);
    } else {
      InetAddress at = address == null ? InetAddress.getLoopbackAddress() : address;
      chosen =
          request.wish() == FabricRequest.Wish.SOFT
              ? soft(options, at, "over TCP")
              : automatic(at, request, options);
    }
    chosen = chosen.with(request.lanes());
    if (chosen.warning.isEmpty()) {
      LOG.info("Fabric: {}", chosen.description);
    } else {
      LOG.warn("Fabric: {}", chosen.warning);
    }
    return chosen;
  }

  private static FabricSelection automatic(
      InetAddress address, FabricRequest request, SoftDeviceOptions options) throws IOException {
    RdmaDevices host = RdmaDevices.ofThisHost();
    List<RdmaDevice> all = host.all();
    if (all.isEmpty()) {
      return soft(options, address, "no RDMA device found");
    }
    List<RdmaDevice> serving =
        all.stream().filter(device -> host.serves(device, 0, address)).toList();
    try {
      if (!serving.isEmpty()) {
        return verbs(host, Candidates.find(host, address, null, VerbsProbe::serves), request);
      }
      if (!address.isLoopbackAddress() && VerbsProbe.serves(all, address)) {
        return verbs(host, new Candidates(address, all), request);
      }
    } catch (IOException e) {
      List<RdmaDevice> meant = serving.isEmpty() ? all : serving;
      return soft(options, address, host.listed(meant) + " cannot be used")
          .warning("the software device serves instead of an RDMA device: " + e.getMessage());
    }
    return soft(
        options,
        address,
        address.getHostAddress()
            + " is not an address of an RDMA device; there is "
            + host.listed(all));
  }

  private static FabricSelection soft(
      SoftDeviceOptions options, InetAddress address, String reason) {
    SoftDevice.install(options);
    return new FabricSelection(
        Device.SOFT,
        address,
        Pinning.ALWAYS,
        null,
        options.encryption() != null,
        (options.encryption() == null ? "soft (" : "soft, encrypted (") + reason + ")",
        "",
        LaneOptions.ONE);
  }

  private FabricSelection with(LaneOptions wanted) throws IOException {
    StringBuilder text = new StringBuilder(description);
    Set<InetAddress> seen = new HashSet<>(Set.of(address));
    for (InetAddress further : wanted.furtherAddresses()) {
      if (!seen.add(further) || further.isLoopbackAddress() != address.isLoopbackAddress()) {
        throw new IOException(
            "--also-listen %s is no further link beside %s: give --listen and --also-listen one address of each network"
                .formatted(further.getHostAddress(), address.getHostAddress()));
      }
      text.append(", also ")
          .append(limits == null ? "" : deviceLike(limits, further) + " ")
          .append("at ")
          .append(further.getHostAddress());
    }
    return new FabricSelection(
        device, address, pinning, limits, isEncrypted, text.toString(), warning, wanted);
  }

  /** The name of the device at a further address. The limits of the first device hold for all. */
  private static String deviceLike(DeviceLimits first, InetAddress address) throws IOException {
    String cure =
        "--also-listen %s needs an RDMA device of the same kind as %s"
            .formatted(address.getHostAddress(), first.device());
    DeviceLimits found;
    try {
      found = NativeDevice.at(address);
    } catch (IOException e) {
      throw new IOException(cure + ": " + e.getMessage(), e);
    }
    if (!found.transport().equals(first.transport())
        || found.onDemandPaging() != first.onDemandPaging()) {
      throw new IOException(cure + ", not " + found.device());
    }
    return found.device() + ":" + found.port();
  }

  /** With the lanes of a node that has so many processors. A card needs no thread for a lane. */
  public FabricSelection sizedFor(int processors) {
    LaneOptions sized = device == Device.SOFT ? lanes.sizedFor(processors) : lanes;
    return new FabricSelection(
        device, address, pinning, limits, isEncrypted, description, warning, sized);
  }

  /** Those of all links. */
  public List<InetAddress> addresses() {
    return Stream.concat(Stream.of(address), lanes.furtherAddresses().stream()).toList();
  }

  private FabricSelection warning(String text) {
    return new FabricSelection(
        device, address, pinning, limits, isEncrypted, description, text, lanes);
  }

  private static FabricSelection verbs(
      RdmaDevices host, Candidates candidates, FabricRequest request) throws IOException {
    DeviceLimits limits = VerbsProbe.open(host, candidates, request.device());
    Integer trafficClass = request.trafficClass();
    NativeVerbs.setTrafficClass(trafficClass == null ? -1 : trafficClass);
    InetAddress address = candidates.address();
    String description =
        "verbs "
            + limits.device()
            + ":"
            + limits.port()
            + " "
            + limits.transport()
            + " at "
            + address.getHostAddress()
            + (trafficClass == null ? "" : ", traffic class " + trafficClass);
    String warning =
        request.encrypts()
            ? "file data and RPCs travel in the clear: the RDMA device "
                + limits.device()
                + " cannot encrypt (--fabric soft can)"
            : "";
    return new FabricSelection(
        Device.VERBS,
        address,
        request.pinning(),
        limits,
        false,
        description,
        warning,
        LaneOptions.ONE);
  }

  /**
   * Asks one device what it can do. Call this only while DiSNI has no provider; afterwards it has
   * none again.
   *
   * @param address an address that the device serves
   * @throws IOException if the device cannot be used; the message says why and what to do
   */
  public static DeviceLimits examine(RdmaDevice device, InetAddress address) throws IOException {
    DeviceName name = new DeviceName(device.name(), 0);
    Candidates candidates = new Candidates(address, List.of(device));
    DeviceLimits limits = VerbsProbe.open(RdmaDevices.ofThisHost(), candidates, name);
    VerbsProbe.unseat();
    return limits;
  }

  /** The share of each link. The software device locks nothing. */
  public MemlockBudget lockedMemory() {
    if (limits == null) {
      return MemlockBudget.UNLIMITED;
    }
    try {
      return new MemlockBudget(
          MemlockLimit.ofThisProcess().sharedBy(lanes.links()).lockableBytes());
    } catch (IOException e) {
      throw new UncheckedIOException(e); // choose() has read the same files
    }
  }

  /**
   * @throws IOException if a node could not connect to so many hosts; the message has the cure
   */
  public void requireLockedMemoryFor(int hosts) throws IOException {
    MemlockLimit lock = MemlockLimit.ofThisProcess();
    if (limits != null && !lockedMemory().sufficesFor(hosts, pinning.pagesOnDemand(limits, lock))) {
      throw new IOException(
          "only %s of memory can be locked, which is too little for %d hosts: %s"
              .formatted(lock.text(), hosts, MemlockLimit.cure()));
    }
  }

  /** Maximum length of a send or receive queue. */
  public int workRequests() {
    return limits == null ? Integer.MAX_VALUE : limits.workRequests();
  }

  /** Maximum length of a completion queue. */
  public int completions() {
    return limits == null ? Integer.MAX_VALUE : limits.completions();
  }

  /** Opens the fabric of the chosen device, without a secret. */
  @MustBeClosed
  public Fabric open() throws IOException {
    return open(ClusterSecret.none());
  }

  /** Opens the fabric of the chosen device. Only peers that know the secret can connect. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the result, or here
  public Fabric open(ClusterSecret secret) throws IOException {
    List<InetAddress> places = device == Device.SOFT ? List.of(address) : addresses();
    List<Fabric> devices = new ArrayList<>();
    try {
      for (InetAddress place : places) {
        DisniFabric opened =
            DisniFabric.open(place, description, pinning, HeartbeatTimes.DEFAULT, secret);
        devices.add(opened);
        opened.limitTo(lockedMemory());
        if (device == Device.VERBS && lanes.lanes() > 1) {
          opened.flushWrites();
        }
      }
    } catch (IOException e) {
      devices.forEach(Fabric::close);
      throw e;
    }
    return lanes.lanes() == 1 ? devices.get(0) : new LanedFabric(devices, lanes);
  }
}
