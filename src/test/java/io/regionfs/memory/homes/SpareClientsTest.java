package io.regionfs.memory.homes;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.homes.SpareClients.Spare;
import io.regionfs.net.rpc.local.LocalTransport;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

@SuppressWarnings("MustBeClosedChecker") // the transport closes its clients
class SpareClientsTest {
  private final LocalTransport transport = new LocalTransport();
  private final Window first = window();

  @AfterEach
  void close() {
    transport.close();
  }

  private static Window window() {
    return new Window(SystemEnvironment.ofProcess(), 12);
  }

  private SpareClients spares(int hosts) {
    InetSocketAddress home = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
    return new SpareClients(
        SystemEnvironment.ofProcess(),
        Stream.generate(() -> new Spare(transport.client(home), window())).limit(5).toList(),
        hosts);
  }

  /** How many clients carry the reads, of which so many are in flight at a time. */
  private int clientsUsed(SpareClients spares, int concurrent, int reads) {
    Set<Window> used = new HashSet<>();
    Queue<Window> inFlight = new ArrayDeque<>();
    for (int i = 0; i < reads; i++) {
      Spare spare = spares.enterInTurn(first);
      assertThat(spare != null || first.tryEnter(1)).isTrue();
      inFlight.add(spare == null ? first : spare.calls());
      used.addAll(inFlight);
      if (inFlight.size() == concurrent) {
        inFlight.remove().leave(1, true);
      }
    }
    inFlight.forEach(window -> window.leave(1, true));
    return used.size();
  }

  @Test
  void onlyConcurrentReadsTakeTurns() {
    SpareClients spares = spares(3);
    assertThat(clientsUsed(spares, 1, 100)).isEqualTo(1);
    assertThat(clientsUsed(spares, 8, 100)).isEqualTo(6);
    assertThat(clientsUsed(spares, 1, 2000)).isEqualTo(6);
    assertThat(clientsUsed(spares, 1, 100)).isEqualTo(1);
  }

  @Test
  void inALargeClusterTheyStayWithTheFirstClient() {
    assertThat(clientsUsed(spares(100), 8, 100)).isEqualTo(1);
  }
}
