package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.MemoryAlias;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Accepts connections at all addresses of a host. Tickets and fences hold for all of them.
 *
 * @param listeners by link
 */
record LanedListener(LanedFabric fabric, List<FabricListener> listeners) implements FabricListener {
  @Override
  public InetSocketAddress address() {
    return listeners.get(0).address();
  }

  @Override
  public int connections() {
    return listeners.stream().mapToInt(FabricListener::connections).sum();
  }

  @Override
  public int connectionsFromOthers() {
    return listeners.stream().mapToInt(FabricListener::connectionsFromOthers).sum();
  }

  /** Negative if the connection has ended. */
  private int linkOf(long ticket) {
    int link = listeners.size() - 1;
    while (link >= 0 && !listeners.get(link).honours(ticket)) {
      link--;
    }
    return link;
  }

  @Override
  public boolean honours(long ticket) {
    return linkOf(ticket) >= 0;
  }

  @Override
  public boolean assign(long ticket, int node, long process) {
    int link = linkOf(ticket);
    return link >= 0 && listeners.get(link).assign(ticket, node, process);
  }

  /** Twice: a lane can join at one address until its first connection has ended at another. */
  @Override
  @SuppressWarnings("DistinctVarargsChecker") // twice on purpose
  public CompletableFuture<Void> fenceAllBut(int node, long process) {
    Function<FabricListener, CompletableFuture<Void>> fence = one -> one.fenceAllBut(node, process);
    return CompletableFuture.allOf(atAll(fence), atAll(fence));
  }

  @Override
  public CompletableFuture<Void> fence(long ticket) {
    return atAll(one -> one.fence(ticket));
  }

  private CompletableFuture<Void> atAll(Function<FabricListener, CompletableFuture<Void>> fence) {
    return CompletableFuture.allOf(
        listeners.stream().map(fence).toArray(CompletableFuture<?>[]::new));
  }

  @Override
  public boolean hasOwnKeys(long ticket) {
    return fabric.hasOwnKeys(linkOf(ticket));
  }

  @Override
  public @Nullable MemoryAlias alias(long ticket, int key) {
    int link = linkOf(ticket);
    return fabric.hasOwnKeys(link) ? fabric.alias(link, key) : null;
  }

  @Override
  public void close() {
    listeners.forEach(FabricListener::close);
  }
}
