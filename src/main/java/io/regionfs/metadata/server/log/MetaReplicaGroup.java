package io.regionfs.metadata.server.log;

import io.regionfs.proto.AdministrationReply;
import java.util.concurrent.CompletableFuture;

/**
 * The replicas that keep a log together, for administration. A replica is identified by its number
 * and the address where it answers calls.
 */
public interface MetaReplicaGroup {
  /** Part of the refusal when the leader has tried to add a replica, and has given up. */
  String NOT_CAUGHT_UP = "could not catch up";

  /** What the log knows about this replica: term, leader, voters, indices, trouble, log_bytes. */
  AdministrationReply status();

  /** Adds a replica, which must be running. Completes when the replica has caught up and votes. */
  CompletableFuture<Void> add(int id, String address);

  /**
   * As {@link #add}, but the same change removes the replica that had this address, if any.
   * Repeating the call changes nothing.
   */
  CompletableFuture<Void> replace(int id, String address);

  /** Removes a replica. Fails if no working majority would remain. */
  CompletableFuture<Void> remove(int id);

  /** Passes the leadership to the replica with this number (0: to any other). */
  CompletableFuture<Void> transfer(int id);

  /** The fingerprint of the state and the index of the last entry in it. */
  CompletableFuture<Verified> verify();

  record Verified(long index, long fingerprint) {}
}
