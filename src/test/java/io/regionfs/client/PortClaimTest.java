package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;

class PortClaimTest {
  /** No other test listens at this address. */
  private static InetAddress address() throws IOException {
    long pid = ProcessHandle.current().pid();
    return InetAddress.getByAddress(new byte[] {127, 96, (byte) (pid >> 8), (byte) pid});
  }

  @Test
  void concurrentStartsGetPortsThatTheyCanOpenLater() throws Exception {
    Queue<PortClaim> claims = new ConcurrentLinkedQueue<>();
    Callable<Integer> start =
        () -> {
          PortClaim claim = PortClaim.from(List.of(address()), Addresses.DEFAULT_PORT).get(0);
          claims.add(claim);
          for (int attempt = 0; attempt < 20; attempt++) {
            new ServerSocket(claim.port() + attempt % 2, 1, address()).close();
          }
          return claim.port();
        };
    ExecutorService four = Executors.newFixedThreadPool(4);
    try {
      Set<Integer> ports = new HashSet<>();
      for (Future<Integer> port : four.invokeAll(Collections.nCopies(100, start))) {
        ports.add(port.get());
      }
      assertThat(ports).hasSize(100);
    } finally {
      four.shutdown();
      claims.forEach(PortClaim::close);
    }
  }

  @Test
  void aPairIsFreeWhenItsClaimAndItsServerHaveEnded() throws Exception {
    PortClaim claim = PortClaim.from(List.of(address()), Addresses.DEFAULT_PORT).get(0);
    int port = claim.port();
    try (ServerSocket server = new ServerSocket(port + 1, 1, address())) {
      claim.close();
      assertThat(PortClaim.of(server.getInetAddress(), port)).isEmpty();
    }
    assertThat(PortClaim.of(address(), port)).hasValueSatisfying(PortClaim::close);
  }
}
