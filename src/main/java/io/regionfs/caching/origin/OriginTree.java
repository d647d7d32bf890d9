package io.regionfs.caching.origin;

import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.FileType;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.CacheEntry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The names of an {@link Origin}, as one import sees them. Paths are relative to the origin, and
 * are bytes as ISO 8859-1. After {@link #load}, many threads may use it.
 */
interface OriginTree {
  /**
   * What a name is.
   *
   * @param rights in the cache; they permit nobody more than the origin does
   * @param target of a symbolic link; else empty
   * @param restricted whether a server or a directory above the origin has narrowed the rights
   * @param closed whether it is a directory that the origin refuses to list
   * @param identity of a regular file
   */
  record Found(
      FileStat stat,
      CachePermissions rights,
      String target,
      boolean restricted,
      boolean closed,
      FileIdentity identity) {
    Found(FileStat stat, CachePermissions rights, String target, boolean restricted) {
      this(stat, rights, target, restricted, false, FileIdentity.NONE);
    }

    /** The same directory, which nobody can use because its names are not known. */
    Found asClosed() {
      return new Found(
          stat, new CachePermissions(rights.uid(), rights.gid(), 0), "", false, true, identity);
    }

    Found with(CachePermissions other) {
      return new Found(stat, other, target, restricted, closed, identity);
    }

    Found with(FileIdentity other) {
      return new Found(stat, rights, target, restricted, closed, other);
    }

    CacheEntry.Builder entry(String name, FileType type) {
      return CacheEntry.newBuilder()
          .setName(CacheTree.bytes(name))
          .setType(ProtoConversions.type(type))
          .setMode(rights.mode())
          .setUid(rights.uid())
          .setGid(rights.gid())
          .setClosed(closed)
          .setMtime(ProtoConversions.time(stat.modified()))
          .setCtime(ProtoConversions.time(stat.changed()));
    }
  }

  /**
   * The names of a directory, which stays open until {@link #close}. Lustre fetches attributes
   * ahead only for the thread that has the directory open and examines its names in this order.
   */
  record Listing(List<String> names, Runnable release) implements AutoCloseable {
    @Override
    public void close() {
      release.run();
    }
  }

  /**
   * Begins an import of the whole tree.
   *
   * @param checkRoom fails unless the metadata service has so many further bytes of heap
   */
  default void load(ImportProgress progress, LongConsumer checkRoom) throws IOException {}

  /** Begins an import of one file. */
  default void load(String path) throws IOException {}

  /** Whether {@link FileStat#changed} is a time. Otherwise it only tells versions apart. */
  boolean hasChangeTimes();

  /** Whether it has bytes which only its identity vouches for. An object's ETag does that too. */
  default boolean needsIdentity(Found found) {
    return hasChangeTimes() && found.stat().isFile() && found.stat().size() > 0;
  }

  /** The path from this host's root, or the address. */
  String absolute(String path);

  /** The same for messages. */
  default String shown(String path) {
    return RawNames.shown(absolute(path));
  }

  Found directory(String path) throws IOException;

  Listing list(String path) throws IOException;

  /**
   * Leaves out the names that are gone.
   *
   * @param fresh the names for which a network filesystem must not answer from its own cache
   */
  Map<String, Found> find(String path, List<String> names, Predicate<String> fresh)
      throws IOException;

  /**
   * What is at a path from this host's root, which may be outside of the origin. Null if there is
   * nothing that the user can see. It opens no file, and follows no link.
   */
  default LinkTargets.@Nullable Step look(List<String> path) throws IOException {
    return null;
  }
}
