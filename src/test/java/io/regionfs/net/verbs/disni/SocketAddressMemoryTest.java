package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class SocketAddressMemoryTest {
  private static InetSocketAddress passed(InetSocketAddress address) throws IOException {
    try (SocketAddressMemory memory = new SocketAddressMemory()) {
      return memory.store(address).load();
    }
  }

  private static InetSocketAddress address(String ip, int port) throws IOException {
    return new InetSocketAddress(InetAddress.getByName(ip), port);
  }

  @Test
  void addressesOfBothKindsStayWhole() throws IOException {
    for (String ip : new String[] {"10.200.0.1", "fd00::ff:1", "::1", "0.0.0.0", "::"}) {
      for (int port : new int[] {0, 7470, 65535}) {
        assertThat(passed(address(ip, port))).isEqualTo(address(ip, port));
      }
    }
  }

  @Test
  void aLinkLocalAddressKeepsItsInterface() throws IOException {
    for (NetworkInterface one : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      for (InetAddress own : Collections.list(one.getInetAddresses())) {
        if (own.isLinkLocalAddress()) { // named "fe80::…%eth0"
          assertThat(passed(new InetSocketAddress(own, 5)).getAddress().getHostAddress())
              .isEqualTo(own.getHostAddress());
        }
      }
    }
    assertThat(passed(address("fe80::1%987654", 5)).getAddress().getHostAddress())
        .isEqualTo("fe80:0:0:0:0:0:0:1%987654");
    assertThatThrownBy(() -> passed(address("fe80::1", 5)))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("link-local")
        .hasMessageContaining("%eth0");
  }

  @Test
  void aNameIsNoAddress() {
    assertThatThrownBy(() -> passed(InetSocketAddress.createUnresolved("nowhere", 5)))
        .isInstanceOf(IOException.class)
        .hasMessage("unknown host nowhere");
  }
}
