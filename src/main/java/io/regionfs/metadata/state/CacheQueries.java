package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.HiddenNamesQuery;
import io.regionfs.proto.NewerFiles;
import io.regionfs.proto.NewerFilesQuery;
import io.regionfs.proto.Reply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Answers how writable caches and their origins have moved apart. */
final class CacheQueries {
  /** Half of what an extended attribute holds. */
  private static final int PAGE_BYTES = 32 << 10;

  /** What a name takes in such an attribute besides itself. */
  private static final int SEPARATOR_BYTES = 3;

  /** Commands wait while so many inodes are examined. */
  private static final int INODES_AT_ONCE = 20_000;

  private CacheQueries() {}

  static Reply hiddenNames(Inodes inodes, HiddenNamesQuery query) {
    List<ByteString> all = inodes.hiddenNames().of(query.getDirectory());
    int first = Math.max(0, query.getKnown());
    int end = first;
    for (int bytes = 0; end < all.size() && bytes < PAGE_BYTES; end++) {
      bytes += all.get(end).size() + SEPARATOR_BYTES;
    }
    return Reply.newBuilder()
        .setHiddenNames(inodes.hiddenNames().list(query.getDirectory(), first, end))
        .build();
  }

  static Reply newerFiles(Inodes inodes, NewerFilesQuery query) {
    Directory top = inodes.directory(query.getDirectory());
    Map<Long, CacheRecord> caches = writableCachesAt(inodes, top);
    long since = ProtoConversions.nanos(query.getSince());
    NewerFiles.Builder counted = NewerFiles.newBuilder();
    Inode inode = caches.isEmpty() ? null : inodes.table().after(query.getAfter());
    for (int i = 0; inode != null && i < INODES_AT_ONCE; i++) {
      if (isNewer(inode, caches, since)
          && inode.namedIn != null
          && inodes.isWithin(inode.namedIn, top)) {
        counted.setFiles(counted.getFiles() + 1);
      }
      counted.setGoesOnAfter(inode.id);
      inode = inodes.table().after(inode.id);
    }
    return Reply.newBuilder()
        .setNewerFiles(inode == null ? counted.clearGoesOnAfter() : counted)
        .build();
  }

  /** Those above and below a directory, by their top directories. */
  private static Map<Long, CacheRecord> writableCachesAt(Inodes inodes, Directory directory) {
    Map<Long, CacheRecord> found = new HashMap<>();
    for (long id : inodes.caches()) {
      CacheRecord cache = CachedInodes.recordOf(inodes, id);
      if (cache.getOptions().getWritable()
          && inodes.get(id) instanceof Directory top
          && (inodes.isWithin(top, directory) || inodes.isWithin(directory, top))) {
        found.put(id, cache);
      }
    }
    return found;
  }

  /**
   * A file that was copied to the origin with its old time has a new change time. The birth time of
   * a bucket's file is no date.
   */
  private static boolean isNewer(Inode inode, Map<Long, CacheRecord> caches, long since) {
    if (Math.max(inode.mtime(), inode.btime()) <= since
        || inode.isDirectory()
        || !CachedInodes.isImported(inode)) {
      return false;
    }
    CacheRecord cache = caches.get(CachedInodes.placeOf(inode).getCache());
    return cache != null && (cache.hasBucket() ? inode.mtime() : inode.btime()) > since;
  }
}
