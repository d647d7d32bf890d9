package io.regionfs.daemon.admin;

import io.regionfs.base.JsonTuple;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.proto.FileType;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The requests and replies of {@link ControlCommand} about files. Hosts are named by their numbers.
 */
public final class FileMessages {
  private FileMessages() {}

  /**
   * Lists directories in their order, until the reply is long enough.
   *
   * @param after where the listing of the first directory goes on
   * @param paths of the directories, as {@link ControlClient#pathInMount}; only a public socket
   *     needs them
   */
  public record ListDirectories(List<Long> directories, long after, List<String> paths)
      implements Json.Sparse {
    @Override
    public boolean omits(String field, boolean isNull) {
      return field.equals("paths") && paths.isEmpty();
    }
  }

  /**
   * A part of a listing.
   *
   * @param done how many of the directories are complete
   * @param after where the listing of the next one goes on
   * @param denied the indexes of the complete directories that the user may not read
   */
  public record Listing(
      List<Entry> entries, int done, long after, List<Integer> denied, List<BlockedEntry> blocked)
      implements Json.Sparse {
    @Override
    public boolean omits(String field, boolean isNull) {
      return (field.equals("denied") && denied.isEmpty())
          || (field.equals("blocked") && blocked.isEmpty());
    }
  }

  /**
   * What a listing leaves out because it is {@link UnavailablePath}.
   *
   * @param directory its index in the request
   * @param name its bytes as ISO 8859-1; empty: the directory itself, which counts as complete
   */
  public record BlockedEntry(int directory, String name, String host) {}

  /**
   * Asks whether a path, or a directory on the way to it, is {@link UnavailablePath}.
   *
   * @param path as {@link ControlClient#pathInMount}
   */
  public record FindAbsentHolder(String path) {}

  /**
   * @param host null if the path is not blocked
   */
  public record AbsentHolder(@Nullable String host) {}

  /**
   * A name in a directory.
   *
   * @param directory its index in the request
   * @param name its bytes as ISO 8859-1
   * @param type the number of a {@code FileType}
   * @param bytes the memory that it uses
   * @param links the number of its names
   * @param replicas on how many hosts the bytes of a file should be
   * @param stripeHosts the primary of each part of a file, if it has several
   * @param copyHosts the backups in sync of all its parts
   * @param unsettled whether a file was opened for writing since its size was reported
   * @param parts of a file with several parts and backups: of each, the primary and the backups in
   *     sync
   * @param emptyParts of a file with several parts: the indexes of those that are known to have no
   *     offset below its size. Never the first, which has the size
   */
  public record Entry(
      int directory,
      String name,
      long inode,
      int type,
      long user,
      long home,
      long size,
      long bytes,
      long links,
      long replicas,
      List<Long> stripeHosts,
      List<Long> copyHosts,
      boolean unsettled,
      List<List<Long>> parts,
      List<Integer> emptyParts)
      implements JsonTuple {

    /** The hosts of the file's parts, without the offsets at which the parts begin. */
    public Layout hosts() {
      if (parts.isEmpty() && stripeHosts.isEmpty()) {
        return new Layout(0, 0, List.of(part(home, copyHosts)));
      }
      return new Layout(
          0,
          0,
          parts.isEmpty()
              ? stripeHosts.stream().map(host -> part(host, List.of())).toList()
              : parts.stream()
                  .map(hosts -> part(hosts.get(0), hosts.subList(1, hosts.size())))
                  .toList());
    }

    /** As {@link #hosts}, without the parts that are not needed to read the file. */
    public Layout hostsOfBytes() {
      List<ReplicaSet> all = hosts().parts();
      return new Layout(
          0,
          0,
          IntStream.range(0, all.size())
              .filter(part -> !emptyParts.contains(part))
              .mapToObj(all::get)
              .toList());
    }

    private ReplicaSet part(long primary, List<Long> backups) {
      List<NodeId> inSync = backups.stream().map(host -> new NodeId(host.intValue())).toList();
      return new ReplicaSet(new NodeId((int) primary), inSync, List.of(), (int) replicas);
    }

    /** Whether a host has bytes of the file, also as a backup. */
    public boolean hasBytesAt(long host) {
      return home == host || stripeHosts.contains(host) || copyHosts.contains(host);
    }

    /** False if no particular host is needed to read the file: it is empty, or in a cache. */
    public boolean mayHaveBytes() {
      return (size > 0 || unsettled) && hasHome();
    }

    /** False also for a file of a cache, whose bytes come from its origin. */
    public boolean hasHome() {
      return home != 0;
    }

    public boolean isFile() {
      return type == FileType.FILE_TYPE_FILE_VALUE;
    }

    public boolean isSymlink() {
      return type == FileType.FILE_TYPE_SYMLINK_VALUE;
    }

    public boolean isDirectory() {
      return type == FileType.FILE_TYPE_DIRECTORY_VALUE;
    }
  }

  /**
   * Asks a host which of these files it has lost.
   *
   * @param paths one for each inode, as {@link ControlClient#pathInMount}; only a container that
   *     sees a part of the mount needs them
   */
  public record FindMissing(long home, List<Long> inodes, List<String> paths)
      implements Json.Sparse {
    public FindMissing(long home, List<Long> inodes) {
      this(home, inodes, List.of());
    }

    @Override
    public boolean omits(String field, boolean isNull) {
      return field.equals("paths") && paths.isEmpty();
    }
  }

  /**
   * The files that a host has lost.
   *
   * @param away the host's name if it does not answer
   */
  public record Missing(List<Long> missing, @Nullable String away) implements Json.Sparse {}

  /**
   * Asks where a file's bytes are.
   *
   * @param path as {@link ControlClient#pathInMount}; the owner's socket does not need it
   * @param locks also who holds its locks and who waits, for which all hosts are asked
   */
  public record Describe(long inode, @Nullable String path, boolean locks) implements Json.Sparse {
    public Describe(long inode) {
      this(inode, null);
    }

    public Describe(long inode, @Nullable String path) {
      this(inode, path, false);
    }
  }

  /**
   * Where a file's bytes are. Only the home knows the components from {@code generation} to {@code
   * passedThrough}. They are null if it is down or has no memory for the file yet.
   *
   * @param local whether the node that answers is the home
   * @param allocatedBytes of all parts, without backups
   * @param exporter the process with which the file ends; null: none
   * @param copies the backups of the first part
   * @param layout null from a node of a release without layouts
   * @param seal null unless the file is sealed, or will be at its last close
   * @param locks null unless they were asked for, and the user may read the file
   */
  public record Description(
      long inode,
      Home home,
      boolean local,
      String fabric,
      long size,
      long allocatedBytes,
      String lifetime,
      @Nullable Long exporter,
      @Nullable String generation,
      @Nullable Long exposures,
      @Nullable Long pinnedBytes,
      @Nullable Boolean passedThrough,
      long replicas,
      List<Backup> copies,
      @Nullable Placement layout,
      @Nullable Sealed seal,
      @Nullable Locks locks)
      implements Json.Sparse {}

  /**
   * @param pending whether the file is still being written
   * @param cachedAt the hosts that have a cached replica of the whole file
   * @param silent the hosts that did not say
   */
  public record Sealed(boolean pending, List<String> cachedAt, List<String> silent) {}

  /**
   * A file's {@link Layout}, and what its hosts have.
   *
   * @param health a {@code FileHealth} in lower case
   */
  public record Placement(long version, long stripeBytes, String health, List<Part> parts) {}

  /**
   * @param start the offset at which the part's component begins
   * @param replicas the primary first
   */
  public record Part(long start, List<Replica> replicas) {}

  /**
   * @param role {@code primary}, {@code in_sync} or {@code syncing}
   * @param bytes {@code present}, {@code away} or {@code lost}
   */
  public record Replica(long id, String name, String role, String bytes) {}

  /** The host that has a file's size. */
  public record Home(long id, String name, boolean alive, String dataAddress, String fabric) {}

  /** A backup, which is in sync if it is complete. */
  public record Backup(long id, String name, boolean complete, long copiedBytes) {}

  /**
   * Has each primary of a file compare a piece of it with its backups.
   *
   * @param on the offset at which the comparison goes on
   * @param path as that of {@link FindMissing}
   */
  public record Compare(long inode, long on, @Nullable String path) implements Json.Sparse {
    public Compare(long inode, long on) {
      this(inode, on, null);
    }
  }

  /**
   * How many backups are missing or differ, in the worst part.
   *
   * @param on for the next request; 0: the whole file is compared
   * @param lost whether no host has the bytes of some part
   */
  public record Compared(long on, long missing, long different, boolean lost) {}
}
