package io.regionfs.testing.cluster;

import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * What carries the bytes of mounts and clusters in tests: the software device or, if the system
 * properties regionfs.rdma.address and regionfs.rdma.kind (siw or rxe) are set, RDMA devices.
 */
public final class FabricUnderTest {
  private static final @Nullable String ADDRESS = System.getProperty("regionfs.rdma.address");
  private static final @Nullable String KIND = System.getProperty("regionfs.rdma.kind");

  private FabricUnderTest() {}

  /** The same in IPv6; empty if there is none. */
  public static Optional<String> ipv6Address() throws IOException {
    NetworkInterface own = NetworkInterface.getByInetAddress(InetAddress.getByName(address()));
    return own.inetAddresses()
        .filter(one -> one instanceof Inet6Address && !one.isLinkLocalAddress())
        .findFirst()
        .map(one -> one.getHostAddress().replaceFirst("%.*", ""));
  }

  /** As --fabric and descriptions name it. */
  public static String name() {
    return ADDRESS == null ? "soft" : "verbs";
  }

  public static boolean isRdma() {
    return ADDRESS != null;
  }

  /** Where services of this machine can listen. */
  public static String address() {
    return ADDRESS == null ? "127.0.0.1" : ADDRESS;
  }

  /** What a mount or a metadata service that is told its address is told besides. */
  public static String option() {
    return "--fabric=" + name();
  }

  /** What a mount is told that is on its own. */
  public static List<String> mountOptions() {
    return ADDRESS == null ? List.of(option()) : List.of(option(), "--listen=" + ADDRESS);
  }

  /** What 'scripts/cluster up' is told. */
  public static List<String> clusterOptions() {
    return KIND == null ? List.of() : List.of("--rdma", KIND);
  }

  /** For tests of what arrives at ports: with a device the kernel listens there. */
  public static void assumePortsOfTheProcess() {
    assumeThat(isRdma()).as("the kernel listens on the ports, and siw stops at garbage").isFalse();
  }

  /** For tests of what devices of kind rxe have not: TCP beneath, and a namespace for each host. */
  public static void assumeOwnTcp() {
    assumeThat(hasOwnTcp())
        .as("hosts can be cut off whole: with rxe devices all share a network namespace")
        .isTrue();
  }

  /** Whether a host that is cut off is so for TCP too. */
  public static boolean hasOwnTcp() {
    return !"rxe".equals(KIND);
  }

  /** Java's options for a process that is to use the same. */
  public static List<String> javaOptions() {
    return List.of("-Djava.library.path=" + Shell.TOP.resolve("target/native"));
  }
}
