package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.regionfs.meta.Description;
import io.regionfs.meta.Description.Trait;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.Revision;
import io.regionfs.model.Errno;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheList;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.Create;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the trees of caches. Their inodes are ordinary ones with the hidden attribute {@link
 * Metadata#ORIGIN}. Only {@link ChangeCache} changes them. A file has no home, and never changes:
 * another version at the origin becomes another inode.
 */
final class CacheCommands {
  static final ByteString CACHE = ByteString.copyFromUtf8(Metadata.CACHE);
  private static final ByteString ORIGIN = ByteString.copyFromUtf8(Metadata.ORIGIN);
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");
  private static final int READ_AND_EXECUTE = 0555;
  private static final int PERMISSIONS = 0777;
  private static final int OWNER_WRITES = 0200;
  private static final int MOST_LISTED = 10;

  private final Inodes inodes;
  private final Nodes nodes;

  CacheCommands(Inodes inodes, Nodes nodes) {
    this.inodes = inodes;
    this.nodes = nodes;
  }

  /** Whether the inode belongs to a cache. */
  static boolean isCached(@Nullable Inode inode) {
    return inode != null && inode.xattrs != null && inode.xattrs.get(ORIGIN) != null;
  }

  /** EROFS if the command would change a cache. Its top directory can be renamed. */
  void checkWritable(Operation operation) {
    if (!inodes.caches().isEmpty() && changesCache(Description.of(operation))) {
      throw new RefusedException(
          Errno.EROFS, "this is a cache: change its origin, then run 'regionfs cache refresh'");
    }
  }

  /** To create an existing name is EEXIST, as on a read-only mount. */
  private boolean changesCache(Description command) {
    return command.is(Trait.WRITES)
        && command.inodes().stream().anyMatch(id -> isCached(inodes.find(id)))
        && !(command.makesInode() && inodes.entry(command.names().get(0)) != null);
  }

  Reply change(ChangeCache change, LongSupplier newInode, Stamp now) {
    Directory directory = inodes.directory(change.getDirectory());
    if (change.getBegin()) {
      begin(directory);
    }
    OriginRecord place = placeOf(directory);
    if ((change.hasRecord() || change.getEnd()) && place.getCache() != directory.id) {
      throw new RefusedException(Errno.EINVAL, "it is not the top directory of its cache");
    }
    if (!change.getBegin() && adds(change) && recordOf(place.getCache()).getRemoving()) {
      throw new RefusedException(Errno.EBUSY, "the cache is being removed");
    }
    if (change.hasRecord()) {
      inodes.setXattrs(
          directory,
          xattrs(place).with(CACHE, change.getRecord().toByteString(), 0, Xattrs.MAX_TOTAL_BYTES));
      directory.changed(now); // so hosts look for replicas of files that are gone
    }
    DirectoryPage.Builder directories = DirectoryPage.newBuilder();
    for (CacheEntry entry : change.getEntriesList()) {
      if (entry.getName().isEmpty()) {
        follow(directory, entry, now);
      } else if (apply(directory, place, entry, newInode, now) instanceof Directory child) {
        directories.addEntriesBuilder().setName(entry.getName()).setInode(child.id);
      }
    }
    if (change.getEnd()) {
      end(directory, now);
    }
    return Reply.newBuilder().setPage(directories).build();
  }

  private static boolean adds(ChangeCache change) {
    return (change.hasRecord() && !change.getRecord().getRemoving())
        || change.getEntriesList().stream().anyMatch(entry -> entry.getTypeValue() != 0);
  }

  private void begin(Directory directory) {
    Nodes.Member old = nodes.livingWithout(AddNode::getKnowsCaches);
    if (old != null) {
      throw new RefusedException(
          Errno.EOPNOTSUPP,
          "host " + old.identity().getName() + " does not know caches: upgrade RegionFS on it");
    }
    if (isCached(directory)) {
      throw new RefusedException(Errno.EEXIST, "it is a cache already, or a part of one");
    }
    if (directory.parent == directory.id) {
      throw new RefusedException(Errno.EINVAL, "it is the root: name a directory below it");
    }
    checkEmpty(directory);
    inodes.setXattrs(directory, xattrs(OriginRecord.newBuilder().setCache(directory.id).build()));
  }

  private void end(Directory directory, Stamp now) {
    checkEmpty(directory);
    inodes.setXattrs(directory, Xattrs.NONE);
    directory.setMode(directory.mode() | OWNER_WRITES);
    directory.changed(now);
  }

  private static void checkEmpty(Directory directory) {
    if (!directory.isEmpty()) {
      throw new RefusedException(Errno.ENOTEMPTY, "the directory is not empty");
    }
  }

  /** Returns the inode that has the name afterwards. */
  private @Nullable Inode apply(
      Directory parent, OriginRecord place, CacheEntry wanted, LongSupplier newInode, Stamp now) {
    Inodes.checkName(wanted.getName());
    Entry entry = parent.find(wanted.getName());
    Inode present = entry == null ? null : inodes.of(entry);
    if ((present == null ? 0 : present.id) != wanted.getReplaces()) {
      return present; // another import came first
    }
    if (present instanceof Directory directory) {
      if (wanted.getType() == FileType.FILE_TYPE_DIRECTORY) {
        follow(directory, wanted, now);
        return directory;
      }
      checkEmpty(directory);
    }
    boolean stays = wanted.getType() != FileType.FILE_TYPE_UNSPECIFIED;
    if (stays && present == null) {
      inodes.quotas().checkRoom(inodes.quotas().within(parent), wanted.getUid());
    }
    Inode made =
        stays ? make(parent, placeOf(place, wanted, present, now), wanted, newInode, now) : null;
    if (entry != null && made != null) {
      inodes.replace(parent, entry, made);
    } else if (entry != null) {
      inodes.strike(parent, entry);
    } else if (made != null) {
      inodes.enter(parent, wanted.getName(), made);
    }
    inodes.touch(parent);
    parent.changed(now);
    parent.links += made instanceof Directory ? 1 : 0;
    if (present != null) {
      var unused = inodes.unlinked(present, parent, now);
    }
    return made;
  }

  /** Adds an inode without its name. */
  private Inode make(
      Directory parent, OriginRecord place, CacheEntry wanted, LongSupplier newInode, Stamp now) {
    Create create =
        Create.newBuilder()
            .setType(wanted.getType())
            .setUid(wanted.getUid())
            .setTarget(wanted.getTarget())
            .build();
    int gid = wanted.getGid();
    int mode = modeOf(wanted, now);
    Inode inode =
        switch (wanted.getType()) {
          case FILE_TYPE_DIRECTORY ->
              new Directory(newInode.getAsLong(), parent.id, create, gid, mode, now.nanos());
          case FILE_TYPE_SYMLINK ->
              new Symlink(newInode.getAsLong(), create, gid, 0777, now.nanos());
          case FILE_TYPE_FILE -> new Inode(newInode.getAsLong(), create, gid, mode, now.nanos());
          default -> throw new RefusedException(Errno.EINVAL, "a cache has no " + wanted.getType());
        };
    inode.followOrigin(wanted);
    inode.quota = inodes.quotas().within(parent);
    inodes.put(inode);
    inodes.quotas().added(inode);
    inodes.setXattrs(inode, xattrs(place));
    return inode;
  }

  private static int modeOf(CacheEntry wanted, Stamp now) {
    return wanted.getMode()
        & (now.revision() >= Revision.CACHES_KEEP_IDENTITY ? PERMISSIONS : READ_AND_EXECUTE);
  }

  /**
   * A program may stat one version of a file and open the next. cp(1) gives up if their numbers
   * differ.
   */
  private static OriginRecord placeOf(
      OriginRecord parent, CacheEntry wanted, @Nullable Inode replaced, Stamp now) {
    ByteString path =
        parent.getPath().isEmpty() ? parent.getPath() : parent.getPath().concat(SLASH);
    OriginRecord.Builder place = parent.toBuilder().setPath(path.concat(wanted.getName()));
    if (now.revision() >= Revision.CACHES_KEEP_IDENTITY
        && wanted.getType() == FileType.FILE_TYPE_FILE
        && replaced != null
        && replaced.type() == FileType.FILE_TYPE_FILE) {
      long first = firstVersionOf(replaced);
      place.setFirstVersion(first != 0 ? first : replaced.id);
    }
    return place.build();
  }

  /** As in {@link OriginRecord}, for a file of a cache. */
  static long firstVersionOf(Inode file) {
    return parse(file, ORIGIN, OriginRecord.parser()).getFirstVersion();
  }

  private void follow(Directory directory, CacheEntry wanted, Stamp now) {
    inodes.touch(directory);
    if (wanted.getUid() != directory.uid) {
      inodes.quotas().ownerChanges(directory, wanted.getUid());
    }
    directory.uid = wanted.getUid();
    directory.gid = wanted.getGid();
    directory.setMode(modeOf(wanted, now));
    directory.followOrigin(wanted);
    directory.changed(now);
  }

  private static Xattrs xattrs(OriginRecord place) {
    return Xattrs.NONE.with(ORIGIN, place.toByteString(), 0, Xattrs.MAX_TOTAL_BYTES);
  }

  private static OriginRecord placeOf(Directory directory) {
    return parse(directory, ORIGIN, OriginRecord.parser());
  }

  private CacheRecord recordOf(long top) {
    return parse(inodes.get(top), CACHE, CacheRecord.parser());
  }

  private static <T> T parse(Inode inode, ByteString name, Parser<T> parser) {
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(name);
    if (value == null) {
      throw new RefusedException(Errno.ENODATA, "it is not a cache");
    }
    try {
      return parser.parseFrom(value);
    } catch (InvalidProtocolBufferException e) {
      throw new RefusedException(Errno.EINVAL, "its " + name.toStringUtf8() + " is damaged");
    }
  }

  /** The next few caches whose top directory has a larger number. */
  Reply list(long after) {
    List<Long> found = inodes.caches().tailSet(after, false).stream().limit(MOST_LISTED).toList();
    DirectoryPaths paths = new DirectoryPaths(inodes, found);
    CacheList.Builder list = CacheList.newBuilder();
    for (long id : found) {
      list.addCachesBuilder().setDirectory(id).setPath(paths.of(id)).setRecord(recordOf(id));
    }
    return Reply.newBuilder().setCaches(list).build();
  }
}
