package io.regionfs.jobs.agent;

import java.io.IOException;
import java.net.InetAddress;

/**
 * An address of a host.
 *
 * @param network as 10.0.0.0/24
 * @param device the usable RDMA device that serves it; empty: none
 * @param megabits the speed of its link; 0: unknown
 * @param primary whether ssh has arrived at it, or its interface has the default route
 * @param tunnel whether its packets travel in those of another network
 */
public record HostAddress(
    String ip,
    String network,
    String interfaceName,
    String device,
    int megabits,
    boolean primary,
    boolean tunnel) {

  public boolean rdma() {
    return !device.isEmpty();
  }

  /** The network of an address, as 10.0.0.0/24. */
  public static String network(InetAddress address, int prefixBits) throws IOException {
    byte[] bytes = address.getAddress();
    for (int bit = prefixBits; bit < 8 * bytes.length; bit++) {
      bytes[bit / 8] = (byte) (bytes[bit / 8] & ~(0x80 >> (bit % 8)));
    }
    return InetAddress.getByAddress(bytes).getHostAddress() + "/" + prefixBits;
  }
}
