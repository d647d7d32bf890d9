package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import org.junit.jupiter.api.Test;

class ListeningTest {
  private static IOException refusal(String ip) {
    return Listening.cannotListen(new InetSocketAddress(ip, 7000), new BindException("in use"));
  }

  @Test
  void anAddressOfAnotherHostIsNotInUse() {
    assertThat(refusal("192.0.2.1"))
        .hasMessageContainingAll("192.0.2.1:7000", "not an address of this host", "ip addr");
    assertThat(refusal("127.0.0.2")).hasMessageContainingAll("in use", "give another --listen");
  }
}
