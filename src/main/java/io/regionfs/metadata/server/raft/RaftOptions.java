package io.regionfs.metadata.server.raft;

import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.tls.Encryption;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a replica's log.
 *
 * @param id the number of this replica, from 1
 * @param replicas the replicas that found the group, this one included, with the addresses where
 *     they answer calls
 * @param role whether the replica founds the group with the others, waits to be added, or stays
 *     alone forever
 * @param directory the directory of the log, the votes and the snapshots; created if it is missing
 * @param clusterId replicas of different clusters do not talk to each other
 * @param electionTimeout how long a leader may be silent
 * @param snapshotInterval a snapshot is taken after this time if something has changed
 * @param snapshotEntries a snapshot is always taken after this many entries of the log
 * @param leaseReads whether barriers rely on the leader's clock instead of asking the majority.
 *     This is faster, but wrong where a machine can be suspended without noticing.
 * @param fsync without it, a power failure may lose acknowledged commands; the end of a process
 *     does not
 * @param minFreeBytes only commands that end or free something are accepted while the directory's
 *     filesystem has less free space
 * @param secret what the other replicas must know to exchange their log with this one
 * @param encryption encrypts the log on its way to the other replicas; null: it is not
 */
public record RaftOptions(
    int id,
    Map<Integer, InetSocketAddress> replicas,
    Role role,
    Path directory,
    String clusterId,
    Duration electionTimeout,
    Duration snapshotInterval,
    int snapshotEntries,
    boolean leaseReads,
    boolean fsync,
    long minFreeBytes,
    ClusterSecret secret,
    @Nullable Encryption encryption) {

  /**
   * What a replica with an empty directory does. A replica with a log ignores this and continues.
   */
  public enum Role {
    /** Founds the group with all {@code replicas}. */
    FOUNDER,
    /** Waits until a leader adds it. */
    JOINER,
    /** Founds a group that never gets another replica. No port is opened for the engine. */
    HERMIT
  }

  /** The engine's transport listens on the port for calls plus this number. */
  static final int ENGINE_PORT_OFFSET = 1;

  private static final int MAX_PORT = 65534;

  public RaftOptions {
    replicas = Map.copyOf(replicas);
    InetSocketAddress own = replicas.get(id);
    if (own == null) {
      throw new IllegalArgumentException("replica " + id + " is not among " + replicas.keySet());
    }
    if (replicas.keySet().stream().anyMatch(i -> i < 1)) {
      throw new IllegalArgumentException("ids of replicas start at 1: " + replicas.keySet());
    }
    if (replicas.values().stream().distinct().count() < replicas.size()) {
      throw new IllegalArgumentException("two replicas have the same address: " + replicas);
    }
    replicas.values().forEach(RaftOptions::check);
    if (role == Role.HERMIT && replicas.size() > 1) {
      throw new IllegalArgumentException("not alone: " + replicas.keySet());
    }
    if (!clusterId.matches("[a-zA-Z0-9_-]+")) {
      throw new IllegalArgumentException("not a cluster id: " + clusterId);
    }
  }

  private static void check(InetSocketAddress address) {
    if (!address.isUnresolved() && address.getAddress().isAnyLocalAddress()) {
      throw new IllegalArgumentException("a replica needs an address others reach: " + address);
    }
    if (address.getPort() < 1 || address.getPort() + ENGINE_PORT_OFFSET > MAX_PORT) {
      throw new IllegalArgumentException("no port left for the engine next to " + address);
    }
  }

  /** The engine's name for the group of replicas. */
  String group() {
    return "regionfs-" + clusterId;
  }

  /** Uses the default settings. */
  public static RaftOptions of(
      int id,
      Map<Integer, InetSocketAddress> replicas,
      Role role,
      Path directory,
      String clusterId) {
    return new RaftOptions(
        id,
        replicas,
        role,
        directory,
        clusterId,
        Duration.ofSeconds(1),
        Duration.ofMinutes(30),
        100_000,
        false,
        true,
        64L << 20,
        ClusterSecret.none(),
        null);
  }

  public RaftOptions withElectionTimeout(Duration timeout) {
    return with(timeout, snapshotInterval, snapshotEntries, leaseReads, fsync, minFreeBytes);
  }

  public RaftOptions withSnapshots(Duration interval, int entries) {
    return with(electionTimeout, interval, entries, leaseReads, fsync, minFreeBytes);
  }

  public RaftOptions withLeaseReads(boolean on) {
    return with(electionTimeout, snapshotInterval, snapshotEntries, on, fsync, minFreeBytes);
  }

  public RaftOptions withFsync(boolean on) {
    return with(electionTimeout, snapshotInterval, snapshotEntries, leaseReads, on, minFreeBytes);
  }

  public RaftOptions withMinFreeBytes(long bytes) {
    return with(electionTimeout, snapshotInterval, snapshotEntries, leaseReads, fsync, bytes);
  }

  /**
   * @param chosen null: the log is not encrypted on its way
   */
  public RaftOptions withSecret(ClusterSecret known, @Nullable Encryption chosen) {
    return new RaftOptions(
        id,
        replicas,
        role,
        directory,
        clusterId,
        electionTimeout,
        snapshotInterval,
        snapshotEntries,
        leaseReads,
        fsync,
        minFreeBytes,
        known,
        chosen);
  }

  /** Returns options for the same replica with these settings. */
  private RaftOptions with(
      Duration timeout, Duration interval, int entries, boolean lease, boolean sync, long bytes) {
    return new RaftOptions(
        id,
        replicas,
        role,
        directory,
        clusterId,
        timeout,
        interval,
        entries,
        lease,
        sync,
        bytes,
        secret,
        encryption);
  }
}
