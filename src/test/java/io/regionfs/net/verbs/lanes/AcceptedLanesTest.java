package io.regionfs.net.verbs.lanes;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.verbs.FabricListener;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class AcceptedLanesTest {
  /** A fence takes effect only when the test drops the connection. */
  private static final class Listener implements FabricListener {
    final Map<Long, CompletableFuture<Void>> accepted = new HashMap<>();
    final Set<Long> fenced = new HashSet<>();

    Listener(long... tickets) {
      for (long ticket : tickets) {
        accepted.put(ticket, new CompletableFuture<>());
      }
    }

    void drop(long ticket) {
      accepted.remove(ticket);
    }

    @Override
    public boolean honours(long ticket) {
      return accepted.containsKey(ticket) && !fenced.contains(ticket);
    }

    @Override
    public CompletableFuture<Void> fence(long ticket) {
      fenced.add(ticket);
      return accepted.getOrDefault(ticket, CompletableFuture.completedFuture(null));
    }

    @Override
    public InetSocketAddress address() {
      throw new UnsupportedOperationException();
    }

    @Override
    public int connections() {
      return accepted.size();
    }

    @Override
    public int connectionsFromOthers() {
      return accepted.size();
    }

    @Override
    public boolean assign(long ticket, int node, long process) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Void> fenceAllBut(int node, long process) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void close() {}
  }

  private final Listener listener = new Listener(1, 2, 3, 11, 12);
  private final AcceptedLanes lanes = new AcceptedLanes(listener);

  @Test
  void aConnectionHasEndedOnlyWhenAllItsLanesHave() {
    assertThat(lanes.tryAdd(1, 2, false)).isTrue();
    assertThat(lanes.tryAdd(1, 3, false)).isTrue();
    assertThat(lanes.tryAdd(11, 12, false)).isTrue();
    assertThat(lanes.hasEnded(1)).isFalse();
    assertThat(listener.fenced).isEmpty();
    listener.drop(1);
    assertThat(lanes.hasEnded(1)).isFalse();
    assertThat(listener.fenced).containsExactlyInAnyOrder(1L, 2L, 3L);
    listener.drop(2);
    assertThat(lanes.hasEnded(1)).isFalse();
    listener.drop(3);
    assertThat(lanes.hasEnded(1)).isTrue();
    assertThat(lanes.hasEnded(11)).isFalse();
  }

  @Test
  void aSmallHostAcceptsOnlyTheLanesThatAUserHasAskedFor() {
    assertThat(lanes.tryAdd(1, 2, true)).isFalse();
    assertThat(lanes.tryAdd(1, 3, false)).isTrue();
  }
}
