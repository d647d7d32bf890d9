package io.regionfs.net.verbs;

import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Accepts connections of peers. Over a connection, the peer accesses the memory that this fabric
 * has registered for remote access. This host runs no code for these transfers.
 */
public interface FabricListener extends AutoCloseable {
  /** The address it listens at. If port 0 was requested, it contains the port that was chosen. */
  InetSocketAddress address();

  /** Connections accepted and not yet ended. */
  int connections();

  /** Like {@link #connections}, without the connections that the listener's own fabric has made. */
  int connectionsFromOthers();

  /** Whether the connection with this {@link Connection#ticket} was accepted here, and lasts. */
  boolean honours(long ticket);

  /** Notes which process of which node has made a connection. Returns false if it has ended. */
  boolean assign(long ticket, int node, long process);

  /**
   * Ends the connections that were assigned to a node's other processes.
   *
   * @return completes when nothing that they have sent reaches this host's memory any more
   */
  CompletableFuture<Void> fenceAllBut(int node, long process);

  /** The same for the connection with this ticket, if there is one. */
  CompletableFuture<Void> fence(long ticket);

  /**
   * Whether a connection ends at a further device, where it needs an {@link #alias} of each key.
   */
  default boolean hasOwnKeys(long ticket) {
    return false;
  }

  /** Null if the key is withdrawn, or the connection has ended or needs no alias. */
  default @Nullable MemoryAlias alias(long ticket, int key) {
    return null;
  }

  @Override
  void close();
}
