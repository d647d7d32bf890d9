package io.regionfs.daemon.doctor;

import io.regionfs.client.Addresses;
import io.regionfs.client.PortClaim;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Checks the ports to listen at, and in a clone whether {@code scripts/cluster} can make hosts for
 * trying RegionFS.
 */
record NetworkChecks(ExaminedMachine machine) {
  List<Finding> examine() {
    return machine.isClone() ? List.of(ports(), namespaces()) : List.of(ports());
  }

  private static Finding ports() {
    int port = Addresses.DEFAULT_PORT;
    String pair = port + " and " + (port + 1) + " on 127.0.0.1";
    Optional<PortClaim> free = PortClaim.of(InetAddress.getLoopbackAddress(), port);
    free.ifPresent(PortClaim::close);
    return free.isPresent()
        ? Finding.ok("ports", pair + " are free")
        : Finding.ok("ports", pair + " are in use: a mount will choose free ports");
  }

  private Finding namespaces() {
    if (machine.uid() != 0) {
      return Finding.ok("namespaces", "not needed to mount; only root can make hosts for tests");
    }
    Path ip =
        Stream.of("usr/sbin/ip", "sbin/ip", "usr/bin/ip", "bin/ip")
            .map(machine::path)
            .filter(path -> Files.exists(path, LinkOption.NOFOLLOW_LINKS))
            .findFirst()
            .orElse(null);
    return ip != null
        ? Finding.ok("namespaces", ip + ", root: scripts/cluster can make hosts")
        : Finding.warn(
            "namespaces",
            "no ip program: scripts/cluster cannot make hosts (not needed to mount)",
            "apt-get install iproute2");
  }
}
