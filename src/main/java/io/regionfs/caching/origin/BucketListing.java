package io.regionfs.caching.origin;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.caching.origin.OriginTree.Found;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.s3.StoredObject;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The keys of a bucket as a tree. All pages are fetched before anything is imported. So a failed
 * page changes nothing, and a bucket that is too large is refused as a whole.
 */
final class BucketListing implements OriginTree {
  /** The heap that the metadata service needs for an inode of a cache, without name and path. */
  private static final long SERVICE_BYTES = 320;

  /** The same for this listing and its import. */
  private static final long OWN_BYTES = 200;

  /** A listing may take this part of the node's heap. Beyond it, keys are only counted. */
  private static final int HEAP_FRACTION = 4;

  private static final OriginFileVersion NO_VERSION = new OriginFileVersion(0, 0, 0);

  private final ReadableBucket bucket;
  private final CacheRecord cache;
  private final long heapBytes;

  /** The names in each directory. A subdirectory has the mtime of its first key. */
  private final Map<String, Map<String, OriginFileVersion>> directories = new HashMap<>();

  private long keys;
  private long inodes;
  private long nameBytes;
  private long pathBytes;
  private String lastPath = "";

  BucketListing(ReadableBucket bucket, CacheRecord cache, long heapBytes) {
    this.bucket = bucket;
    this.cache = cache;
    this.heapBytes = heapBytes;
    directories.put("", new HashMap<>());
  }

  /** 62 bits of a hash of the ETag stand for the change time. */
  static OriginFileVersion versionOf(StoredObject object) {
    long hash =
        UUID.nameUUIDFromBytes(object.etag().getBytes(StandardCharsets.UTF_8))
            .getLeastSignificantBits();
    return new OriginFileVersion(
        object.size(),
        ProtoConversions.nanos(ProtoConversions.time(object.modified())),
        hash & (-1L >>> 2));
  }

  @Override
  public void load(ImportProgress progress, LongConsumer checkRoom) throws IOException {
    Exclusions excluded = new Exclusions(cache.getOptions().getExcludedList());
    bucket.listAll(
        "",
        object -> {
          if (isBelow(excluded, RawNames.of(object.key()))) {
            return;
          }
          count(RawNames.of(object.key()));
          progress.listed(keys);
          if (fits()) {
            add(object, progress);
          } else {
            directories.clear();
          }
        });
    String tooMany = "it has " + CountFormat.format(keys) + " objects, and ";
    try {
      long each = (inodes * SERVICE_BYTES + nameBytes + pathBytes) / Math.max(1, keys);
      // The service may be in this process, where it would have to hold the listing too.
      checkRoom.accept(each * Math.max(0, keys - cache.getFiles()) + (fits() ? 0 : ownBytes()));
    } catch (FsException e) {
      throw e.errno() == Errno.ENOSPC
          ? new IOException(tooMany + e.detail(), e)
          : new IOException(e.detail(), e);
    }
    if (!fits()) {
      throw new IOException(
          tooMany
              + "at the importing host, "
              + HeapLimit.tooSmall(heapBytes, ownBytes() * (HEAP_FRACTION + 1)));
    }
  }

  @Override
  public void load(String path) throws IOException {
    bucket.find(RawNames.shown(path)).ifPresent(object -> add(object, new ImportProgress()));
  }

  private static boolean isBelow(Exclusions excluded, String key) {
    if (excluded.isEmpty() || key.indexOf(0) >= 0) {
      return false;
    }
    return Stream.iterate(key, path -> !path.isEmpty(), OriginDirectory::parentOf)
        .anyMatch(excluded::matches);
  }

  /** Keys come in order, so each directory that the last key was not in is new. */
  private void count(String path) {
    for (int end = path.length(), slash;
        end > 0 && !lastPath.regionMatches(0, path, 0, end + 1);
        end = slash) {
      slash = path.lastIndexOf('/', end - 1);
      inodes += end == path.length() ? 1 : 2; // a directory has a table too
      nameBytes += end - slash;
      pathBytes += end;
    }
    keys++;
    lastPath = path;
  }

  private long ownBytes() {
    return inodes * OWN_BYTES + nameBytes;
  }

  private boolean fits() {
    return ownBytes() <= heapBytes / HEAP_FRACTION;
  }

  private void add(StoredObject object, ImportProgress progress) {
    String key = RawNames.of(object.key());
    boolean isDirectory = key.isEmpty() || key.endsWith("/");
    String path = key.endsWith("/") ? key.substring(0, key.length() - 1) : key;
    OriginFileVersion version = versionOf(object);
    if (!key.isEmpty() && !Arrays.stream(path.split("/", -1)).allMatch(BucketListing::isName)) {
      progress.leftOut(shown(key), "a part of its key is empty, '.', '..', too long, or has a NUL");
    } else if (isDirectory) {
      var _ = makeDirectory(path, version, progress);
      if (object.size() > 0) {
        progress.leftOut(shown(key), "its key ends with a slash, so it is shown as a directory");
      }
    } else if (object.etag().isEmpty() && object.size() > 0) {
      progress.leftOut(shown(key), "the server lists no ETag, so a change could not be noticed");
    } else if (directories.containsKey(path)) {
      reportHidden(path, progress);
    } else {
      makeDirectory(OriginDirectory.parentOf(path), version, progress)
          .put(OriginDirectory.nameOf(path), version);
    }
  }

  private static boolean isName(String name) {
    return !name.isEmpty()
        && !name.equals(".")
        && !name.equals("..")
        && name.length() <= Name.MAX_BYTES
        && name.indexOf(0) < 0;
  }

  private Map<String, OriginFileVersion> makeDirectory(
      String path, OriginFileVersion first, ImportProgress progress) {
    Map<String, OriginFileVersion> names = directories.get(path);
    if (names == null) {
      Map<String, OriginFileVersion> parent =
          makeDirectory(OriginDirectory.parentOf(path), first, progress);
      if (parent.put(
              OriginDirectory.nameOf(path), new OriginFileVersion(0, first.mtime(), first.mtime()))
          != null) {
        reportHidden(path, progress);
      }
      names = new HashMap<>();
      directories.put(path, names);
    }
    return names;
  }

  private void reportHidden(String path, ImportProgress progress) {
    progress.leftOut(shown(path), "a directory has the same name");
  }

  @Override
  public boolean hasChangeTimes() {
    return false;
  }

  @Override
  public String absolute(String path) {
    return RawNames.of(bucket.address().shown(RawNames.shown(path)));
  }

  @Override
  public Found directory(String path) {
    Map<String, OriginFileVersion> beside = namesIn(OriginDirectory.parentOf(path));
    if (path.isEmpty()) {
      long newest = beside.values().stream().mapToLong(OriginFileVersion::mtime).max().orElse(0);
      return found(true, new OriginFileVersion(0, newest, newest));
    }
    return found(true, beside.getOrDefault(OriginDirectory.nameOf(path), NO_VERSION));
  }

  @Override
  public Listing list(String path) {
    return new Listing(namesIn(path).keySet().stream().sorted().toList(), () -> {});
  }

  @Override
  public Map<String, Found> find(String path, List<String> names, Predicate<String> fresh) {
    Map<String, Found> all = new HashMap<>();
    for (String name : names) {
      OriginFileVersion version = namesIn(path).get(name);
      if (version != null) {
        all.put(name, found(directories.containsKey(OriginDirectory.join(path, name)), version));
      }
    }
    return all;
  }

  private Map<String, OriginFileVersion> namesIn(String directory) {
    return directories.getOrDefault(directory, Map.of());
  }

  private Found found(boolean isDirectory, OriginFileVersion version) {
    int mode =
        (isDirectory ? 0755 : 0644) & (cache.getGuarded() ? CachePermissions.OWNER_BITS : 0777);
    CachePermissions permissions =
        new CachePermissions(cache.getReader().getUid(), cache.getReader().getGid(), mode);
    return new Found(
        version.asStat(isDirectory ? FileStat.DIRECTORY : FileStat.FILE), permissions, "", false);
  }
}
