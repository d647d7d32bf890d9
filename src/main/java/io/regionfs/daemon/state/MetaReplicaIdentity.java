package io.regionfs.daemon.state;

import io.regionfs.base.model.SocketAddressText;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.metadata.server.raft.LogDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * The replica of a metadata service that a state directory belongs to. It is written to the disk
 * before the replica takes part in anything.
 *
 * @param id the number of the replica
 * @param address the address for calls, by which the other replicas know it
 * @param disk a random number; another one under the same id means that the first disk was lost
 * @param clusterId empty until the replica has founded or joined its cluster
 * @param voters the members according to the first start, until the replica's log says more; empty
 *     for a replica that waits to be added
 */
public record MetaReplicaIdentity(
    int id, String address, long disk, String clusterId, List<String> voters) {
  static final String FILE = "replica.properties";

  /** The subdirectory for the log. */
  public static final String LOG = "log";

  /** Replica 3 rejoins as 1003, then as 2003. So its number still shows its entry in --peers. */
  private static final int SUCCESSOR_STEP = 1000;

  private static final String ADDRESS =
      "(\\d+(\\.\\d+){3}|\\[[0-9a-f:]+(%[^\\],]+)?]|"
          + SocketAddressText.BY_NAME
          + SocketAddressText.HOST_NAME
          + "):\\d+";
  private static final String CURE =
      "restore it from a copy; if other replicas have the data, remove this one (regionfs meta"
          + " remove), and add one under a new number with an empty state directory";

  public MetaReplicaIdentity {
    voters = List.copyOf(voters);
  }

  /**
   * Reads the identity from the directory. If there is none, makes a new one and writes it.
   *
   * @throws IOException if the directory belongs to another replica, or the file is damaged
   */
  public static MetaReplicaIdentity in(Path stateDirectory, int id, String address)
      throws IOException {
    Path file = stateDirectory.resolve(FILE);
    Path log = stateDirectory.resolve(LOG);
    MetaReplicaIdentity known = read(file);
    if ((known == null || known.clusterId.isEmpty()) && LogDirectory.holdsState(log)) {
      throw new IOException(
          file
              + (known == null ? " is missing" : " names no cluster")
              + ", but the log of a replica is in "
              + log
              + ": "
              + CURE);
    }
    if (known == null) {
      MetaReplicaIdentity fresh =
          new MetaReplicaIdentity(id, address, new SecureRandom().nextLong() | 1, "", List.of());
      fresh.keep(stateDirectory);
      return fresh;
    }
    if (!standsFor(known.id, id)) {
      throw new IOException(
          "state directory "
              + stateDirectory
              + " belongs to replica "
              + known.id
              + ", not to --id "
              + id
              + ": give each replica a directory of its own");
    }
    if (!known.clusterId.isEmpty()) {
      LogDirectory.checkOwned(log);
    }
    return known;
  }

  /**
   * The {@link #voters} of the replica in this directory; empty if there is none.
   *
   * @throws CommandException if the file is damaged
   */
  public static List<String> founders(Path stateDirectory) {
    try {
      MetaReplicaIdentity known = read(stateDirectory.resolve(FILE));
      return known == null ? List.of() : known.voters;
    } catch (IOException e) {
      throw new CommandException(DefaultDirectories.explain(e), e);
    }
  }

  /** Empty unless the replica of this directory has founded or joined a cluster. */
  public static Optional<MetaReplicaIdentity> ofMember(Path stateDirectory) throws IOException {
    return Optional.ofNullable(read(stateDirectory.resolve(FILE)))
        .filter(known -> !known.clusterId.isEmpty());
  }

  private static @Nullable MetaReplicaIdentity read(Path file) throws IOException {
    Properties properties = PropertiesFile.read(file, CURE);
    if (properties == null) {
      return null;
    }
    try {
      String voters = properties.getProperty("voters", "");
      MetaReplicaIdentity found =
          new MetaReplicaIdentity(
              Integer.parseInt(properties.getProperty("id", "")),
              properties.getProperty("address", ""),
              Long.parseUnsignedLong(properties.getProperty("disk", ""), 16),
              properties.getProperty("cluster", ""),
              voters.isEmpty() ? List.of() : List.of(voters.split(",", -1)));
      found.check();
      return found;
    } catch (IllegalArgumentException e) {
      throw PropertiesFile.damaged(file, CURE, e);
    }
  }

  /** Checks the fields, because files of older versions have no checksum. */
  private void check() {
    if (!clusterId.matches("[a-zA-Z0-9_-]*")
        || !address.matches(ADDRESS)
        || !voters.stream().allMatch(voter -> voter.matches("\\d+=" + ADDRESS))) {
      throw new IllegalArgumentException("not what a replica writes: " + this);
    }
  }

  /** The same replica as a member of this cluster. */
  public MetaReplicaIdentity in(String cluster, List<String> members) {
    return new MetaReplicaIdentity(id, address, disk, cluster, members);
  }

  /** This disk under the next number that the replica may rejoin with. */
  public MetaReplicaIdentity successor() {
    return new MetaReplicaIdentity(
        Math.addExact(id, SUCCESSOR_STEP), address, disk, clusterId, List.of());
  }

  /** Whether the replica with this id is the listed one, or a {@link #successor} of it. */
  public static boolean standsFor(int id, int listed) {
    return id >= listed && (id - listed) % SUCCESSOR_STEP == 0;
  }

  public MetaReplicaIdentity at(String newAddress) {
    return new MetaReplicaIdentity(id, newAddress, disk, clusterId, voters);
  }

  /**
   * Writes the identity of a member of a cluster. The directory for the log is made before. So if
   * it is missing later, it was lost.
   */
  public void keepWithLog(Path stateDirectory) throws IOException {
    LogDirectory.claim(stateDirectory.resolve(LOG), clusterId, id);
    keep(stateDirectory);
  }

  /** Writes the identity to the disk and returns when it is there. */
  public void keep(Path stateDirectory) throws IOException {
    Properties properties = new Properties();
    properties.setProperty("id", Integer.toString(id));
    properties.setProperty("address", address);
    properties.setProperty("disk", Long.toHexString(disk));
    properties.setProperty("cluster", clusterId);
    properties.setProperty("voters", String.join(",", voters));
    PropertiesFile.write(
        stateDirectory.resolve(FILE),
        properties,
        "Which replica of which metadata service this directory belongs to.");
  }
}
