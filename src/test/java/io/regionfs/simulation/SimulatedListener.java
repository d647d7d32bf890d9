package io.regionfs.simulation;

import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.TransferException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** The accepting end of simulated connections. */
final class SimulatedListener implements FabricListener {
  final SimulatedFabric fabric;

  private final InetSocketAddress address;
  private final Map<Long, SimulatedConnection> accepted = new TreeMap<>();
  private final Map<Long, Owner> owners = new TreeMap<>();
  private boolean closed;

  private record Owner(int node, long process) {}

  SimulatedListener(SimulatedFabric fabric, InetSocketAddress address) {
    this.fabric = fabric;
    this.address = address;
  }

  boolean accept(SimulatedConnection connection) {
    if (!closed) {
      accepted.put(connection.ticket(), connection);
    }
    return !closed;
  }

  /** Nothing of the connection reaches memory from now on. */
  void drop(SimulatedConnection connection) {
    owners.remove(connection.ticket());
    if (accepted.remove(connection.ticket()) != null) {
      connection.reset(TransferException.Reason.DISCONNECTED);
    }
  }

  @Override
  public InetSocketAddress address() {
    return address;
  }

  @Override
  public int connections() {
    return accepted.size();
  }

  @Override
  public int connectionsFromOthers() {
    return (int) accepted.values().stream().filter(one -> !one.isFrom(fabric)).count();
  }

  @Override
  public boolean honours(long ticket) {
    return accepted.containsKey(ticket);
  }

  @Override
  public boolean assign(long ticket, int node, long process) {
    if (honours(ticket)) {
      owners.put(ticket, new Owner(node, process));
    }
    return honours(ticket);
  }

  @Override
  public CompletableFuture<Void> fenceAllBut(int node, long process) {
    for (SimulatedConnection connection : List.copyOf(accepted.values())) {
      Owner owner = owners.get(connection.ticket());
      if (owner != null && owner.node == node && owner.process != process) {
        drop(connection);
      }
    }
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<Void> fence(long ticket) {
    SimulatedConnection connection = accepted.get(ticket);
    if (connection != null) {
      drop(connection);
    }
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public void close() {
    closed = true;
    List.copyOf(accepted.values()).forEach(this::drop);
  }
}
