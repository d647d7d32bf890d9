package io.regionfs.metadata.server.raft;

import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.processes.PrivateFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The names of the files in a replica's directory, and the order in which they are created. If a
 * file is missing although a later one exists, it was lost, and the replica must not start: it
 * could begin with an empty state or vote twice.
 *
 * <pre>
 *   replica    the cluster and id of the replica that owns the directory; created first
 *   log.end    the last entry that the log has reached; created before the log
 *   log/       RocksDB; created before the first vote
 *   vote       the term and the last vote
 *   snapshot/  the last snapshot
 *   reserve    space for the log when the disk is full; it holds no data
 * </pre>
 */
public final class LogDirectory {
  static final String OWNER = "replica";
  static final String END = "log.end";
  static final String LOG = "log";
  static final String VOTE = "vote";
  static final String SNAPSHOTS = "snapshot";
  static final String RESERVE = "reserve";

  /** RocksDB creates this file with a database. */
  private static final String DATABASE = LOG + "/CURRENT";

  private static final Pattern OWN =
      Pattern.compile(
          "(replica|vote)(\\.new)?|log\\.end|reserve"
              + "|log(/(CURRENT|IDENTITY|LOCK|LOG(\\.old\\.\\d+)?|MANIFEST-\\d+"
              + "|OPTIONS-\\d+(\\.dbtmp)?|\\d+\\.(log|sst|dbtmp)))?"
              + "|snapshot(/(temp|snapshot_\\d+)"
              + "(/(state|seal(\\.new)?|__raft_snapshot_meta(\\.tmp)?))?)?");

  private LogDirectory() {}

  /** Whether a replica creates files with this name, relative to its directory. */
  public static boolean isOwn(Path relative) {
    return OWN.matcher(relative.toString()).matches();
  }

  /** Whether the directory contains anything that must not be lost. */
  public static boolean holdsState(Path directory) {
    return List.of(END, DATABASE, VOTE).stream()
        .anyMatch(part -> Files.exists(directory.resolve(part)));
  }

  /**
   * Records that the directory belongs to this replica. This happens before the replica tells
   * anybody that it has a directory, so {@link #checkOwned} succeeds from then on. The log has the
   * names of all files, so other users lose their access.
   *
   * @throws IOException if the directory belongs to another replica
   */
  public static void claim(Path directory, String clusterId, int id) throws IOException {
    Files.createDirectories(directory);
    String owner = "cluster " + clusterId + "\nreplica " + id + "\n";
    if (holdsState(directory)) {
      checkOwner(directory, owner);
    } else {
      DurableFiles.replace(directory.resolve(OWNER), owner.getBytes(StandardCharsets.UTF_8), true);
    }
    PrivateFiles.restrict(directory.toRealPath());
  }

  private static void checkOwner(Path directory, String owner) throws IOException {
    checkOwned(directory);
    Path file = directory.resolve(OWNER);
    String found = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
    if (!found.startsWith("cluster ")) {
      throw new CorruptLogException(file, "it does not say whose it is");
    }
    if (!found.equals(owner)) {
      throw new IOException(
          directory
              + " belongs to "
              + String.join(", ", found.lines().toList())
              + ", not to "
              + String.join(", ", owner.lines().toList()));
    }
  }

  /**
   * @throws CorruptLogException if the directory is missing, or empty because its disk is not
   *     mounted
   */
  public static void checkOwned(Path directory) throws CorruptLogException {
    if (!Files.exists(directory.resolve(OWNER))) {
      boolean rest = holdsState(directory);
      throw rest
          ? missing(directory.resolve(OWNER))
          : new CorruptLogException(directory, "the log is missing (is its disk mounted?)");
    }
  }

  /**
   * @throws CorruptLogException if a file is missing although one exists that is created later
   */
  static void checkParts(Path directory) throws CorruptLogException {
    boolean database = Files.exists(directory.resolve(DATABASE));
    if (database && !Files.exists(directory.resolve(END))) {
      throw missing(directory.resolve(END));
    }
    if (!database && Files.exists(directory.resolve(VOTE))) {
      throw missing(directory.resolve(LOG));
    }
  }

  /** On a full disk, deletes the reserve of the log in this directory, if there is one. */
  public static void makeRoomToStart(Path directory) throws IOException {
    if (Files.exists(directory.resolve(OWNER))
        && holdsState(directory)
        && directory.toFile().getUsableSpace() < DiskSpace.FLOOR_BYTES) {
      Files.deleteIfExists(directory.resolve(RESERVE));
    }
  }

  private static CorruptLogException missing(Path part) {
    return new CorruptLogException(part, "it is missing");
  }
}
