package io.regionfs.origin;

import io.regionfs.meta.Messages;
import io.regionfs.model.FileType;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.NativeText;
import io.regionfs.proto.CacheEntry;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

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
   */
  record Found(FileStat stat, Rights rights, String target, boolean restricted) {
    Found with(Rights other) {
      return new Found(stat, other, target, restricted);
    }

    CacheEntry.Builder entry(String name, FileType type) {
      return CacheEntry.newBuilder()
          .setName(CacheTree.bytes(name))
          .setType(Messages.type(type))
          .setMode(rights.mode())
          .setUid(rights.uid())
          .setGid(rights.gid())
          .setMtime(Messages.time(stat.modified()))
          .setCtime(Messages.time(stat.changed()));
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

  /** The path from this host's root, or the address. */
  String absolute(String path);

  /** The same for messages. */
  default String shown(String path) {
    return NativeText.shown(absolute(path));
  }

  Found directory(String path) throws IOException;

  List<String> list(String path) throws IOException;

  /**
   * Leaves out the names that are gone.
   *
   * @param fresh the names for which a network filesystem must not answer from its own cache
   */
  Map<String, Found> find(String path, List<String> names, Predicate<String> fresh)
      throws IOException;
}
