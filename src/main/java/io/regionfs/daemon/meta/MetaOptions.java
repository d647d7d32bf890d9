package io.regionfs.daemon.meta;

import io.regionfs.client.Addresses;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The options of a replica of the metadata service. All paths are absolute.
 *
 * @param peers all replicas, including this one
 * @param joins whether the replica waits until an existing cluster adds it
 * @param rejoins whether the replica becomes a new member by itself if its disk was lost
 * @param electionTimeout how long the leader may be silent before the replicas elect another
 * @param releaseAfter how long the delegated directories of a lost host wait for it
 * @param leaseReads see the description of the option
 * @param minFreeBytes with less free disk space, the service is read-only
 * @param metrics the address for Prometheus; null: there are no metrics
 * @param page the address for the page that shows the cluster; null: there is none
 */
public record MetaOptions(
    int id,
    MetaReplicaAddresses peers,
    boolean joins,
    boolean rejoins,
    InetSocketAddress listen,
    Path stateDirectory,
    Duration electionTimeout,
    Duration releaseAfter,
    boolean leaseReads,
    boolean fsync,
    long minFreeBytes,
    @Nullable InetSocketAddress metrics,
    @Nullable InetSocketAddress page,
    FabricRequest fabric,
    SecretChoice secret) {
  private static final Duration SHORTEST_TIMEOUT = Duration.ofMillis(100);
  private static final Duration LONGEST_TIMEOUT = Duration.ofMinutes(1);
  private static final Duration LONGEST_RELEASE_AFTER = Duration.ofDays(365);

  public MetaOptions {
    peers.check(id, listen, joins);
    if (electionTimeout.compareTo(SHORTEST_TIMEOUT) < 0
        || electionTimeout.compareTo(LONGEST_TIMEOUT) > 0) {
      throw new IllegalArgumentException(
          "--election-timeout must be 100 to 60000 ms: " + electionTimeout.toMillis());
    }
    if (releaseAfter.compareTo(MetadataOptions.SHORTEST_RELEASE_AFTER) < 0
        || releaseAfter.compareTo(LONGEST_RELEASE_AFTER) > 0) {
      throw new IllegalArgumentException(
          "--release-after must be 30 to 31536000 seconds (a year): " + releaseAfter.toSeconds());
    }
  }

  /** The command line from which {@code regionfs meta} reads the same options. */
  public List<String> commandLine() {
    List<String> words = new ArrayList<>(List.of("meta"));
    words.addAll(List.of("--id", Integer.toString(id), "--peers", peers.text()));
    if (joins) {
      words.add("--join");
    }
    if (rejoins) {
      words.add("--rejoin");
    }
    words.addAll(List.of("--listen", Addresses.text(listen)));
    words.addAll(List.of("--state-dir", stateDirectory.toString()));
    words.addAll(List.of("--election-timeout", Long.toString(electionTimeout.toMillis())));
    words.addAll(List.of("--release-after", Long.toString(releaseAfter.toSeconds())));
    if (leaseReads) {
      words.add("--lease-reads");
    }
    if (!fsync) {
      words.add("--no-fsync");
    }
    words.addAll(List.of("--min-free", Long.toString(minFreeBytes)));
    if (metrics != null) {
      words.addAll(List.of("--metrics-listen", Addresses.text(metrics)));
    }
    if (page != null) {
      words.addAll(List.of("--http", Addresses.text(page)));
    }
    words.addAll(fabric.commandLine());
    words.addAll(secret.commandLine());
    return words;
  }
}
