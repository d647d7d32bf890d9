package io.regionfs.daemon.admin;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The reply to {@link ControlCommand#ACTIVITY}: what all hosts do. All rates are per second.
 *
 * @param time in milliseconds since 1970
 * @param files the busiest ones
 */
public record ActivityReply(
    long time,
    List<Host> hosts,
    List<FileUse> files,
    List<CacheUse> caches,
    List<PersistStatus> persisted,
    NodeStatus.Service metadata,
    @Nullable Map<String, Long> hurtFiles,
    List<NodeStatus.Trouble> trouble,
    Locks locks) {

  /**
   * A host. Unless it is up, its numbers are 0, and JSON has only the components up to {@code
   * state}.
   *
   * @param state up, silent or down
   * @param copies how many backups of other hosts' files it has; {@code usedBytes} includes their
   *     {@code copyBytes}
   * @param cachedFiles how many cached replicas it has, with {@code cachedBytes} of otherwise free
   *     memory
   * @param cacheReadBytes the part of {@code readBytes} that is from caches with an origin
   * @param diskReadBytes that it reads from its disk cache, for any host
   * @param loadedBytes that it reads from origins, for any host
   * @param receivedBytes of file data from other hosts, like {@code sentBytes} to them; null if its
   *     release does not count them
   */
  public record Host(
      long id,
      String name,
      String address,
      String state,
      long lentBytes,
      long usedBytes,
      long pinnedBytes,
      long files,
      long copies,
      long copyBytes,
      long cachedFiles,
      long cachedBytes,
      long passthroughFiles,
      long pageCacheHits,
      long pageCacheMisses,
      long pageCacheRecalls,
      Requests reads,
      Requests writes,
      Requests others,
      long readBytes,
      long writtenBytes,
      long cacheReadBytes,
      long diskReadBytes,
      long loadedBytes,
      @Nullable Long receivedBytes,
      @Nullable Long sentBytes,
      List<FileMemory> largest)
      implements Json.Sparse {
    private static final Set<String> ALWAYS = Set.of("id", "name", "address", "state");

    public Host {
      reads = Objects.requireNonNullElse(reads, Requests.NONE);
      writes = Objects.requireNonNullElse(writes, Requests.NONE);
      others = Objects.requireNonNullElse(others, Requests.NONE);
    }

    /** Without anything that names a file. */
    public Host withoutFiles() {
      return new Host(
          id,
          name,
          address,
          state,
          lentBytes,
          usedBytes,
          pinnedBytes,
          files,
          copies,
          copyBytes,
          cachedFiles,
          cachedBytes,
          passthroughFiles,
          pageCacheHits,
          pageCacheMisses,
          pageCacheRecalls,
          reads,
          writes,
          others,
          readBytes,
          writtenBytes,
          cacheReadBytes,
          diskReadBytes,
          loadedBytes,
          receivedBytes,
          sentBytes,
          List.of());
    }

    public boolean isUp() {
      return state.equals("up");
    }

    @Override
    public boolean omits(String field, boolean isNull) {
      return !isUp() && !ALWAYS.contains(field);
    }
  }

  /** Requests of one kind. */
  public record Requests(double rate, long meanMicros, long mostMicros) {
    private static final Requests NONE = new Requests(0, 0, 0);
  }

  /** The memory of a file. The path is null if it is not known. */
  public record FileMemory(long inode, @Nullable String path, long bytes) {}

  /**
   * How a host uses a file. The path is null if it is not known.
   *
   * @param storedAt the hosts of its parts and their copies; empty: none, or not known
   * @param cachedAt the hosts that have a whole cached replica
   */
  public record FileUse(
      String host,
      long inode,
      @Nullable String path,
      double reads,
      double writes,
      long readBytes,
      long writtenBytes,
      double opens,
      List<String> storedAt,
      List<String> cachedAt) {}
}
