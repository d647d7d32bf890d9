package io.regionfs.cli.options;

import io.regionfs.client.Addresses;
import io.regionfs.net.verbs.lanes.LaneOptions;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The option by which a node or a metadata replica uses more than one link. */
public final class FurtherAddresses {
  @Option(
      names = "--also-listen",
      paramLabel = "HOST",
      split = ",",
      description =
          "Additional addresses of this host, which use the ports of --listen. Transfers use"
              + " all links, and RPCs survive the loss of one. List the networks in the same order on"
              + " all hosts.")
  private List<String> texts = new ArrayList<>();

  /**
   * @throws IllegalArgumentException with a message for the user
   */
  public LaneOptions links() {
    return new LaneOptions(texts.stream().map(FurtherAddresses::parse).toList(), 1);
  }

  private static InetAddress parse(String text) {
    InetSocketAddress address = Addresses.listen(text);
    if (address.getPort() != 0) {
      throw new IllegalArgumentException(
          "--also-listen uses the ports of --listen: leave the port out of " + text);
    }
    InetAddress ip = address.getAddress();
    if (ip == null
        || ip.isLinkLocalAddress()
        || !(ip.isLoopbackAddress() || Addresses.isOfThisHost(ip))) {
      throw new IllegalArgumentException(
          "--also-listen " + text + ": give an address of 'ip addr' that is not link-local");
    }
    return ip;
  }
}
