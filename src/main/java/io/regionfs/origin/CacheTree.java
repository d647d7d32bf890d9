package io.regionfs.origin;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.meta.Messages;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.OriginRecord;
import io.regionfs.threads.Environment;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;

/** The inodes of one cache at the metadata service. Names are bytes as ISO 8859-1. */
public record CacheTree(MetadataClient metadata, InodeId top) {
  /** With the longest link targets, so many entries fit into one call. */
  static final int BATCH = 100;

  /** ENODATA if the directory is not the top of a cache. */
  public CacheRecord record() {
    try {
      return CacheRecord.parseFrom(metadata.xattr(top, bytes(Metadata.CACHE).toByteArray()));
    } catch (InvalidProtocolBufferException e) {
      throw new FsException(Errno.EIO, "the record of cache " + top + " is damaged", e);
    }
  }

  /** Where an inode of a cache is. ENODATA for other inodes. */
  public static OriginRecord placeOf(Metadata metadata, InodeId inode) {
    try {
      return OriginRecord.parseFrom(metadata.xattr(inode, bytes(Metadata.ORIGIN).toByteArray()));
    } catch (InvalidProtocolBufferException e) {
      throw new FsException(Errno.EIO, "the origin of inode " + inode + " is damaged", e);
    }
  }

  static ByteString bytes(String name) {
    return ByteString.copyFrom(name, StandardCharsets.ISO_8859_1);
  }

  static String text(ByteString name) {
    return name.toString(StandardCharsets.ISO_8859_1);
  }

  /** Makes a cache of the top directory, which must be empty. */
  void begin(CacheRecord record) {
    var unused = metadata.changeCache(change(top).setRecord(record).setBegin(true));
  }

  void update(CacheRecord record) {
    var unused = metadata.changeCache(change(top).setRecord(record));
  }

  /** ENOSPC, with the heap that would do, unless the service has room for so many bytes. */
  void checkRoom(long bytes) {
    var unused = metadata.changeCache(change(top).setNeedsHeap(bytes));
  }

  /** Returns the subdirectories among the entries, by name. */
  Map<String, InodeId> change(InodeId directory, List<CacheEntry> entries) {
    Map<String, InodeId> directories = new HashMap<>();
    if (!entries.isEmpty()) {
      for (DirectoryEntry one : metadata.changeCache(change(directory).addAllEntries(entries))) {
        directories.put(text(one.getName()), new InodeId(one.getInode()));
      }
    }
    return directories;
  }

  private static ChangeCache.Builder change(InodeId directory) {
    return ChangeCache.newBuilder().setDirectory(directory.value());
  }

  Map<String, Attributes> list(InodeId directory) {
    Map<String, Attributes> all = new HashMap<>();
    long after = 0;
    DirectoryPage page;
    do {
      page = metadata.listWithAttributes(directory, after);
      for (DirectoryEntry entry : page.getEntriesList()) {
        metadata
            .completed(entry)
            .ifPresent(it -> all.put(text(it.getName()), Messages.attributes(it.getAttributes())));
        after = entry.getCookie();
      }
    } while (!page.getLast());
    return all;
  }

  /** What has the path now. ENOENT. */
  Attributes lookup(String path) {
    Attributes found = metadata.attributes(top);
    for (String name : OriginDirectory.names(path)) {
      found = lookup(found.inode(), name);
    }
    return found;
  }

  Attributes lookup(InodeId directory, String name) {
    return metadata.lookup(directory, Name.of(bytes(name).toByteArray()));
  }

  static CacheEntry removal(String name, InodeId inode) {
    return CacheEntry.newBuilder().setName(bytes(name)).setReplaces(inode.value()).build();
  }

  /**
   * Removes everything below a directory. Returns false if it was told to stop.
   *
   * @param goOn is told how many names were removed since its last call
   */
  boolean empty(InodeId directory, IntPredicate goOn) {
    while (true) {
      List<DirectoryEntry> page = metadata.listWithAttributes(directory, 0).getEntriesList();
      if (page.isEmpty()) {
        return true;
      }
      List<CacheEntry> removals = new ArrayList<>();
      for (DirectoryEntry entry : page) {
        InodeId inode = new InodeId(entry.getInode());
        if (Messages.type(entry.getType()) == FileType.DIRECTORY && !empty(inode, goOn)) {
          return false;
        }
        removals.add(removal(text(entry.getName()), inode));
      }
      var unused = change(directory, removals);
      if (!goOn.test(removals.size())) {
        return false;
      }
    }
  }

  /**
   * Removes all files, and makes the top an ordinary directory. Returns false if the time was over
   * before that; another call goes on.
   */
  public boolean remove(Environment environment, Duration time) {
    long deadline = environment.nanos() + time.toNanos();
    update(record().toBuilder().setRemoving(true).build());
    if (!empty(top, removed -> environment.nanos() - deadline < 0)) {
      return false;
    }
    var unused = metadata.changeCache(change(top).setEnd(true));
    return true;
  }
}
