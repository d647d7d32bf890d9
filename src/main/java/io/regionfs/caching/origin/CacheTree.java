package io.regionfs.caching.origin;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.OriginReader;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheOptions;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.OriginRecord;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntPredicate;

/** The inodes of one cache at the metadata service. Names are bytes as ISO 8859-1. */
public record CacheTree(MetadataClient metadata, InodeId top) {
  /** With the longest link targets, so many entries fit into one call. */
  static final int BATCH = 100;

  /** The inode is in no cache, or its path has been removed, replaced or closed. */
  private static final Set<Errno> NOT_AT_PATH =
      Set.of(Errno.ENODATA, Errno.ENOENT, Errno.ENOTDIR, Errno.EACCES);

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

  /**
   * The attributes of an inode that this host knows only by its number. A file of a cache is looked
   * up by its path, as a program would. That costs the same call, but after a few lookups the
   * client lists the directory, and so learns the attributes and places of the other files.
   */
  static Attributes attributesOf(MetadataClient metadata, InodeId inode) {
    if (metadata.leasedNanos(inode) > 0) {
      return metadata.attributes(inode);
    }
    try {
      OriginRecord place = placeOf(metadata, inode);
      Attributes named =
          new CacheTree(metadata, new InodeId(place.getCache())).lookup(text(place.getPath()));
      return named.inode().equals(inode) ? named : metadata.attributes(inode);
    } catch (FsException e) {
      if (!NOT_AT_PATH.contains(e.errno())) {
        throw e;
      }
      return metadata.attributes(inode);
    }
  }

  /** Has nothing that differs between two clusters which cache the same origin. */
  static OriginReader.Place lastingPlaceOf(MetadataClient metadata, InodeId file) {
    OriginRecord place = placeOf(metadata, file);
    InodeId top = new InodeId(place.getCache());
    CacheRecord cache = new CacheTree(metadata, top).record();
    String origin =
        String.join(
            "\0",
            cache.getOrigin(),
            cache.hasBucket() ? cache.getBucket().getUrl() : cache.getMount().getSource(),
            Integer.toString(cache.getReader().getUid()));
    return new OriginReader.Place(
        top,
        origin,
        text(place.getPath()),
        cache.hasBucket(),
        cache.getKeepersByPath(),
        new FileIdentity(place.getIdentity()));
  }

  static ByteString bytes(String name) {
    return ByteString.copyFrom(name, StandardCharsets.ISO_8859_1);
  }

  static String text(ByteString name) {
    return name.toString(StandardCharsets.ISO_8859_1);
  }

  /** Makes a cache of the top directory, which must be empty. */
  void begin(CacheRecord record) {
    var _ = metadata.changeCache(change(top).setRecord(record).setBegin(true));
  }

  void update(CacheRecord record) {
    var _ = metadata.changeCache(change(top).setRecord(record));
  }

  public boolean isEmpty() {
    return metadata.listWithAttributes(top, 0).getEntriesList().isEmpty();
  }

  public void addOptions(CacheOptions options) {
    var _ = metadata.changeCache(change(top).setOptions(options));
  }

  /** Whether an inode in a writable cache shows the origin, and was not made by a program. */
  boolean isImported(Attributes inode) {
    try {
      return inode.type() == FileType.FILE
          ? inode.hasOrigin()
          : placeOf(metadata, inode.inode()).getCache() == top.value();
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA && e.errno() != Errno.ENOENT) {
        throw e;
      }
      return false;
    }
  }

  /** Whether the symbolic link has this target. False if it is gone. */
  boolean hasTarget(Attributes link, String target) {
    try {
      return link.size() == target.length()
          && bytes(target).equals(ByteString.copyFrom(metadata.readLink(link.inode())));
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return false;
    }
  }

  /** ENOSPC, with the heap that would do, unless the service has room for so many bytes. */
  void checkRoom(long bytes) {
    var _ = metadata.changeCache(change(top).setNeedsHeap(bytes));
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

  /** What a name is in the cache. */
  record Present(Attributes attributes, FileIdentity identity) {
    static Present of(DirectoryEntry entry) {
      return new Present(
          ProtoConversions.attributes(entry.getAttributes()),
          new FileIdentity(entry.getAttributes().getIdentity()));
    }
  }

  Map<String, Present> list(InodeId directory) {
    Map<String, Present> all = new HashMap<>();
    long after = 0;
    DirectoryPage page;
    do {
      page = metadata.listWithAttributes(directory, after);
      for (DirectoryEntry entry : page.getEntriesList()) {
        metadata.completed(entry).ifPresent(it -> all.put(text(it.getName()), Present.of(it)));
        after = entry.getCookie();
      }
    } while (!page.getLast());
    return all;
  }

  /**
   * The names that programs have taken from the origin's entries of a writable cache, each with the
   * {@link OriginFileVersion#ctime} that it showed.
   */
  Map<String, Long> hiddenNames(InodeId directory) {
    Map<String, Long> names = new HashMap<>();
    List<Metadata.HiddenName> page;
    do {
      page = metadata.hiddenNames(directory, names.size());
      page.forEach(hidden -> names.put(hidden.name(), hidden.version()));
    } while (!page.isEmpty());
    return names;
  }

  /** Whether a directory of the origin is still there. Programs can remove a writable cache's. */
  boolean showsDirectory(String path) {
    try {
      Attributes found = lookup(path);
      return found.type() == FileType.DIRECTORY && isImported(found);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.ENOTDIR) {
        throw e;
      }
      return false;
    }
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

  /** The result of {@link #empty}. */
  enum Emptied {
    WHOLLY,
    /** What programs have made there is left, with the directories above it. */
    BUT_FOR_NEW_FILES,
    STOPPED
  }

  /**
   * Removes everything of the origin below a directory.
   *
   * @param writable as the cache is
   * @param goOn is told how many names were removed since its last call
   */
  Emptied empty(InodeId directory, boolean writable, IntPredicate goOn) {
    try {
      return removeEntries(directory, writable, goOn);
    } catch (FsException e) {
      if (!writable || e.errno() != Errno.ENOENT) {
        throw e;
      }
      return Emptied.WHOLLY; // a program has removed the directory
    }
  }

  private Emptied removeEntries(InodeId directory, boolean writable, IntPredicate goOn) {
    Emptied result = Emptied.WHOLLY;
    long after = 0;
    while (true) {
      List<DirectoryEntry> page = metadata.listWithAttributes(directory, after).getEntriesList();
      if (page.isEmpty()) {
        return result;
      }
      List<CacheEntry> removals = new ArrayList<>();
      int staying = 0;
      for (DirectoryEntry entry : page) {
        after = writable ? entry.getCookie() : 0;
        if (writable && !isImported(entry)) {
          result = Emptied.BUT_FOR_NEW_FILES;
          continue;
        }
        InodeId inode = new InodeId(entry.getInode());
        if (ProtoConversions.type(entry.getType()) == FileType.DIRECTORY) {
          Emptied below = empty(inode, writable, goOn);
          if (below == Emptied.STOPPED) {
            return below;
          } else if (below == Emptied.BUT_FOR_NEW_FILES) {
            result = below;
            staying++; // the service keeps it
          }
        }
        removals.add(removal(text(entry.getName()), inode));
      }
      var _ = change(directory, removals);
      if (!removals.isEmpty() && !goOn.test(removals.size() - staying)) {
        return Emptied.STOPPED;
      }
    }
  }

  private boolean isImported(DirectoryEntry entry) {
    return metadata
        .completed(entry)
        .filter(whole -> isImported(ProtoConversions.attributes(whole.getAttributes())))
        .isPresent();
  }

  /**
   * Removes all files of the origin, and makes ordinary directories of those that are left. Returns
   * false if the time was over before that; another call goes on.
   */
  public boolean remove(Environment environment, Duration time) {
    long deadline = environment.nanos() + time.toNanos();
    update(record().toBuilder().setRemoving(true).build());
    IntPredicate inTime = removed -> environment.nanos() - deadline < 0;
    if (empty(top, record().getOptions().getWritable(), inTime) == Emptied.STOPPED) {
      return false;
    }
    var _ = metadata.changeCache(change(top).setEnd(true));
    return true;
  }
}
