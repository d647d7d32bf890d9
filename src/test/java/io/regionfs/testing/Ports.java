package io.regionfs.testing;

import io.regionfs.client.Addresses;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;

/**
 * Ports for servers that a test starts later, or stops and starts again. Meanwhile nobody takes
 * them: they are below the ephemeral ones, and each JVM claims its block by the UDP port of that
 * number.
 */
public final class Ports {
  private static final int FIRST = 20_000;
  private static final int END = 29_000;
  private static final int BLOCK = 100;

  /** Open until the JVM ends. */
  private static final List<DatagramSocket> CLAIMS = new ArrayList<>();

  private static int next = FIRST;

  private Ports() {}

  /** The first of two ports that are free at the address, and that no other test gets. */
  public static synchronized int reservePair(InetAddress address) {
    while (next < END) {
      int port = next;
      boolean own = port % BLOCK != 0 || claim(port);
      next += own ? 2 : BLOCK;
      if (own && Addresses.pairIsFree(address, port)) {
        return port;
      }
    }
    throw new IllegalStateException("no free ports below " + END);
  }

  private static boolean claim(int block) {
    try {
      return CLAIMS.add(new DatagramSocket(block, InetAddress.getLoopbackAddress()));
    } catch (SocketException taken) {
      return false;
    }
  }
}
