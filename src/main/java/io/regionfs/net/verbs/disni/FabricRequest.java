package io.regionfs.net.verbs.disni;

import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.tls.Encryption;
import io.regionfs.net.verbs.device.DeviceName;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The device that a process should use.
 *
 * @param device null: the device that serves the process's address. If a device is named, no other
 *     one is used
 * @param encrypts whether the software device encrypts its connections; RDMA devices cannot
 * @param trafficClass of the packets of an RDMA device; null: the kernel's default
 */
public record FabricRequest(
    Wish wish,
    @Nullable DeviceName device,
    Pinning pinning,
    boolean encrypts,
    @Nullable Integer trafficClass,
    LaneOptions lanes) {
  /** The values of the option {@code --fabric}. */
  public enum Wish {
    /** An RDMA device if one serves the address, else the software device. */
    AUTO,
    SOFT,
    /** An RDMA device. The software device does not replace it. */
    VERBS
  }

  public FabricRequest {
    if (trafficClass != null && (trafficClass < 0 || trafficClass > 255)) {
      throw new IllegalArgumentException(
          "--traffic-class is from 0 to 255: 4 times the DSCP, plus the ECN bits");
    }
    if (device != null && wish == Wish.SOFT) {
      throw new IllegalArgumentException("--rdma-device and --fabric soft exclude each other");
    }
  }

  /** Asks for a device that does not encrypt. */
  public FabricRequest(Wish wish, @Nullable DeviceName device, Pinning pinning) {
    this(wish, device, pinning, false, null, LaneOptions.ONE);
  }

  public static FabricRequest soft() {
    return new FabricRequest(Wish.SOFT, null, Pinning.AUTO);
  }

  public static FabricRequest auto() {
    return new FabricRequest(Wish.AUTO, null, Pinning.AUTO);
  }

  public FabricRequest with(Pinning chosen) {
    return new FabricRequest(wish, device, chosen, encrypts, trafficClass, lanes);
  }

  public FabricRequest with(LaneOptions chosen) {
    return new FabricRequest(wish, device, pinning, encrypts, trafficClass, chosen);
  }

  public FabricRequest encrypted(boolean chosen) {
    return new FabricRequest(wish, device, pinning, chosen, trafficClass, lanes);
  }

  /**
   * The options of the software device, if it is chosen.
   *
   * @throws IOException if this host cannot encrypt, though it should
   */
  public SoftDeviceOptions softDevice(ClusterSecret secret) throws IOException {
    SoftDeviceOptions defaults = SoftDeviceOptions.defaults();
    return encrypts ? defaults.withEncryption(Encryption.with(secret)) : defaults;
  }

  /** Whether only an RDMA device will do. */
  public boolean insists() {
    return wish == Wish.VERBS || device != null;
  }

  /** The command-line options for this request. */
  public List<String> commandLine() {
    List<String> words = new ArrayList<>(List.of("--fabric", wish.name().toLowerCase(Locale.ROOT)));
    if (device != null) {
      words.addAll(List.of("--rdma-device", device.toString()));
    }
    if (pinning != Pinning.AUTO) {
      words.addAll(List.of("--pin", pinning.name().toLowerCase(Locale.ROOT)));
    }
    if (trafficClass != null) {
      words.addAll(List.of("--traffic-class", trafficClass.toString()));
    }
    lanes
        .furtherAddresses()
        .forEach(ip -> words.addAll(List.of("--also-listen", ip.getHostAddress())));
    if (lanes.isFixed()) {
      words.addAll(List.of("--lanes", String.valueOf(lanes.lanesPerLink())));
    }
    if (encrypts) {
      words.add("--encrypt");
    }
    return words;
  }
}
