package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class AddressesTest {
  @Test
  void readsServices() {
    assertThat(Addresses.service("10.1.2.3:7470"))
        .isEqualTo(new InetSocketAddress("10.1.2.3", 7470));
    assertThat(Addresses.service(" 10.1.2.3"))
        .isEqualTo(new InetSocketAddress("10.1.2.3", Addresses.DEFAULT_PORT));
    assertThat(Addresses.service("localhost").getAddress().isLoopbackAddress()).isTrue();
    for (String wrong :
        List.of("", ":7470", "10.1.2.3:0", "10.1.2.3:65536", "[::1]:0", "[::1", "a:b")) {
      assertThatThrownBy(() -> Addresses.service(wrong))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void readsAndWritesIpv6Addresses() throws Exception {
    InetSocketAddress loopback = new InetSocketAddress(InetAddress.getAllByName("::1")[0], 99);
    assertThat(Addresses.service("[::1]:99")).isEqualTo(loopback);
    assertThat(Addresses.service(Addresses.text(loopback))).isEqualTo(loopback);
    for (String withoutPort : List.of("::1", "[::1]")) {
      assertThat(Addresses.service(withoutPort).getPort()).isEqualTo(Addresses.DEFAULT_PORT);
      assertThat(Addresses.listen(withoutPort).getPort()).isZero();
    }
    assertThatThrownBy(() -> Addresses.listen("::")).isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void listensAtOneAddressOnly() {
    assertThat(Addresses.listen("127.0.0.1").getPort()).isZero();
    assertThat(Addresses.listen("localhost").getAddress().isLoopbackAddress()).isTrue();
    assertThat(Addresses.listen("127.0.0.1:99").getPort()).isEqualTo(99);
    assertThatThrownBy(() -> Addresses.listen("0.0.0.0:7470"))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void seesThatAPortIsTaken() throws Exception {
    InetAddress loopback = InetAddress.getLoopbackAddress();
    try (ServerSocket taken = new ServerSocket(0, 1, loopback)) {
      assertThat(Addresses.isFree(loopback, taken.getLocalPort())).isFalse();
      assertThat(Addresses.pairIsFree(loopback, taken.getLocalPort() - 1)).isFalse();
    }
  }

  @Test
  void findsItsAddressOnTheWayToAPeer() throws Exception {
    assertThat(Addresses.towards(Addresses.service("127.0.0.1:9")).isLoopbackAddress()).isTrue();
  }

  /** No name server is asked for a name in brackets. */
  @Test
  void oneUnknownNameDoesNotSpoilAList() {
    List<String> warnings = new ArrayList<>();
    assertThat(Addresses.services(List.of("[retired]", "10.1.2.3"), warnings::add))
        .containsExactly(Addresses.service("10.1.2.3"));
    assertThat(warnings).singleElement().asString().contains("[retired]", "left out");
    assertThatThrownBy(() -> Addresses.services(List.of("[a]", "[b]"), warnings::add))
        .hasMessageContainingAll("[a]", "[b]", "nor a known host");
    assertThatThrownBy(() -> Addresses.services(List.of("10.1.2.3", "10.1.2.4:x"), warnings::add))
        .hasMessageContaining("not a port number");
  }

  @Test
  void anHttpServerMayListenAtEveryAddress() {
    for (String any : List.of("0.0.0.0:9100", "[::]:9100")) {
      InetSocketAddress address = Addresses.http(any);
      assertThat(address.getAddress().isAnyLocalAddress()).isTrue();
      assertThat(Addresses.http(Addresses.text(address))).isEqualTo(address);
    }
    assertThatThrownBy(() -> Addresses.http("0.0.0.0")).hasMessageContaining("not IP:PORT");
  }
}
