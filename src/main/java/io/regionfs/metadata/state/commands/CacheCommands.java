package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.commands.OldLogReplay.Ability;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.HiddenNames;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Symlink;
import io.regionfs.metadata.state.records.Xattrs;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheList;
import io.regionfs.proto.CacheOptions;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.Create;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.FileType;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the trees of caches. Their inodes are ordinary ones with the hidden attribute {@link
 * Metadata#ORIGIN}. {@link ChangeCache} lets them follow the origin. A file has no home, and never
 * changes: another version at the origin becomes another inode. {@link ChangeCache} never undoes
 * what programs have done in a writable cache ({@link CacheWrites}).
 */
public final class CacheCommands {
  private static final ByteString ORIGIN = CachedInodes.ORIGIN;
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");
  private static final int READ_AND_EXECUTE = 0555;
  private static final int PERMISSIONS = 0777;
  private static final int OWNER_WRITES = 0200;
  private static final int OWNER_BITS = 0700;
  private static final int MOST_LISTED = 10;

  /** The options of so many listed caches fit into a reply. */
  private static final int MOST_OPTION_BYTES = 2000;

  private final Inodes inodes;
  private final Nodes nodes;
  private final Supplier<OldLogReplay> old;

  public CacheCommands(Inodes inodes, Nodes nodes, Supplier<OldLogReplay> old) {
    this.inodes = inodes;
    this.nodes = nodes;
    this.old = old;
  }

  public Reply change(ChangeCache change, LongSupplier newInode, CommandTime now) {
    Directory directory = inodes.directory(change.getDirectory());
    if (change.getBegin()) {
      begin(directory);
    }
    OriginRecord place = CachedInodes.placeOf(directory);
    boolean ofTop = change.hasRecord() || change.hasOptions() || change.getEnd();
    if (ofTop && place.getCache() != directory.id) {
      throw new RefusedException(Errno.EINVAL, "it is not the top directory of its cache");
    }
    if (!change.getBegin() && adds(change) && recordOf(place.getCache()).getRemoving()) {
      throw new RefusedException(Errno.EBUSY, "the cache is being removed");
    }
    if (change.hasRecord()) {
      CacheRecord.Builder next = change.getRecord().toBuilder().clearOptions();
      if (!change.getBegin() && recordOf(directory.id).hasOptions()) {
        next.setOptions(recordOf(directory.id).getOptions()); // the sender's may be outdated
      }
      setRecord(directory, next.build(), now);
    }
    if (change.hasOptions()) {
      addOptions(directory, change.getOptions(), now);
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
      end(directory, OWNER_WRITES, now);
    }
    return Reply.newBuilder().setPage(directories).build();
  }

  private void setRecord(Directory top, CacheRecord record, CommandTime now) {
    put(inodes, top, CachedInodes.CACHE, record.toByteString());
    top.changed(now); // so hosts look for replicas of files that are gone
  }

  /** The attributes of programs stay, and cannot keep a directory from following its origin. */
  static void put(Inodes inodes, Inode inode, ByteString name, ByteString value) {
    Xattrs before = Objects.requireNonNull(inode.xattrs);
    inodes.setXattrs(inode, before.with(name, value, 0, Integer.MAX_VALUE));
  }

  private void addOptions(Directory top, CacheOptions more, CommandTime now) {
    if (nodes.hasOldMember()) {
      old.get().require(Ability.CACHE_OPTIONS);
    }
    CacheRecord.Builder record = recordOf(top.id).toBuilder();
    CacheOptions.Builder all = record.getOptionsBuilder().mergeFrom(more);
    List<String> patterns = all.getExcludedList().stream().distinct().toList();
    if (all.clearExcluded().addAllExcluded(patterns).build().getSerializedSize()
        > MOST_OPTION_BYTES) {
      throw new RefusedException(
          Errno.E2BIG,
          "the patterns of --exclude exceed " + MOST_OPTION_BYTES + " bytes: use wildcards");
    }
    setRecord(top, record.build(), now);
  }

  private static boolean adds(ChangeCache change) {
    return (change.hasRecord() && !change.getRecord().getRemoving())
        || change.getEntriesList().stream().anyMatch(entry -> entry.getTypeValue() != 0);
  }

  private void begin(Directory directory) {
    if (nodes.hasOldMember()) {
      old.get().require(Ability.CACHES);
    }
    if (CachedInodes.isCached(directory)) {
      throw new RefusedException(Errno.EEXIST, "it is a cache already, or a part of one");
    }
    if (directory.parent == directory.id) {
      throw new RefusedException(Errno.EINVAL, "it is the root: name a directory below it");
    }
    if (!directory.isEmpty()) {
      throw new RefusedException(Errno.ENOTEMPTY, "the directory is not empty");
    }
    inodes.setXattrs(directory, xattrs(OriginRecord.newBuilder().setCache(directory.id).build()));
  }

  /** Makes an ordinary directory, in which the files of programs stay. */
  private void end(Directory directory, int gainedBits, CommandTime now) {
    checkNoImported(directory);
    Xattrs kept = Objects.requireNonNull(directory.xattrs).without(ORIGIN);
    inodes.setXattrs(
        directory, kept.get(CachedInodes.CACHE) == null ? kept : kept.without(CachedInodes.CACHE));
    directory.setMode(directory.mode() | gainedBits);
    directory.changed(now);
  }

  private void checkNoImported(Directory directory) {
    if (!CachedInodes.hasNoImported(inodes, directory)) {
      throw new RefusedException(Errno.ENOTEMPTY, "the directory is not empty");
    }
  }

  /** Returns the imported inode that has the name afterwards. */
  private @Nullable Inode apply(
      Directory parent,
      OriginRecord place,
      CacheEntry wanted,
      LongSupplier newInode,
      CommandTime now) {
    Inodes.checkName(wanted.getName());
    Entry entry = parent.find(wanted.getName());
    Inode present = entry == null ? null : inodes.of(entry);
    if ((present != null && !CachedInodes.isImported(present))
        || inodes.hiddenNames().has(parent.id, wanted.getName())) {
      return null;
    }
    if ((present == null ? 0 : present.id) != wanted.getReplaces()) {
      return present; // another import came first
    }
    if (present instanceof Directory directory) {
      if (wanted.getType() == FileType.FILE_TYPE_DIRECTORY) {
        follow(directory, wanted, now);
        return directory;
      }
      checkNoImported(directory);
      if (!directory.isEmpty()) {
        if (recordOf(place.getCache()).getRemoving()) {
          end(directory, OWNER_BITS, now);
        }
        return null;
      }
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
    if (present != null && made != null) {
      new CachedFileMarks(inodes).passOn(present, made);
    }
    if (present != null) {
      var _ = inodes.unlinked(present, parent, now);
      if (!present.isDead() && now.revision() >= CommandRevision.COPIES_UP_IN_PLACE) {
        var superseded = CachedInodes.placeOf(present).toBuilder().setSuperseded(true);
        put(inodes, present, ORIGIN, superseded.build().toByteString());
      }
    }
    return made;
  }

  /** Adds an inode without its name. */
  private Inode make(
      Directory parent,
      OriginRecord place,
      CacheEntry wanted,
      LongSupplier newInode,
      CommandTime now) {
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

  private static int modeOf(CacheEntry wanted, CommandTime now) {
    return wanted.getMode()
        & (now.revision() >= CommandRevision.CACHES_KEEP_IDENTITY ? PERMISSIONS : READ_AND_EXECUTE);
  }

  /**
   * A program may stat one version of a file and open the next. cp(1) gives up if their numbers
   * differ.
   */
  private static OriginRecord placeOf(
      OriginRecord parent, CacheEntry wanted, @Nullable Inode replaced, CommandTime now) {
    ByteString path =
        parent.getPath().isEmpty() ? parent.getPath() : parent.getPath().concat(SLASH);
    OriginRecord.Builder place =
        parent.toBuilder()
            .setPath(path.concat(wanted.getName()))
            .setClosed(wanted.getClosed())
            .setHoleBytes(wanted.getHoleBytes())
            .setIdentity(wanted.getIdentity());
    place.setShowsOriginTime(now.revision() >= CommandRevision.CACHES_SHOW_ORIGIN_TIMES);
    if (now.revision() >= CommandRevision.CACHES_KEEP_IDENTITY
        && wanted.getType() == FileType.FILE_TYPE_FILE
        && replaced != null
        && replaced.type() == FileType.FILE_TYPE_FILE) {
      place.setFirstVersion(CachedInodes.firstVersionOf(replaced));
      if (!hasLaterTime(wanted, replaced)) {
        place.clearShowsOriginTime(); // nothing else would tell programs of the change
      }
    }
    return place.build();
  }

  /** Compares the times that {@link io.regionfs.base.model.Attributes#shownCtime} takes. */
  private static boolean hasLaterTime(CacheEntry wanted, Inode replaced) {
    return wanted.getIdentity() == 0
        ? ProtoConversions.nanos(wanted.getMtime()) > replaced.mtime()
        : ProtoConversions.nanos(wanted.getCtime()) > replaced.btime();
  }

  /** What a program has set stays: the rights for good, the time until the origin's changes. */
  private void follow(Directory directory, CacheEntry wanted, CommandTime now) {
    inodes.touch(directory);
    OriginRecord place = CachedInodes.placeOf(directory);
    boolean hasOwnRights = inodes.hiddenNames().has(directory.id, HiddenNames.OWN_RIGHTS);
    if (!hasOwnRights || place.getClosed() || wanted.getClosed()) {
      if (wanted.getUid() != directory.uid) {
        inodes.quotas().ownerChanges(directory, wanted.getUid());
      }
      directory.uid = wanted.getUid();
      directory.gid = wanted.getGid();
      directory.setMode(modeOf(wanted, now));
    }
    if (now.revision() < CommandRevision.CHANGES_CACHES
        || !CachedInodes.isInWritableCache(inodes, directory)
        || directory.btime() != ProtoConversions.nanos(wanted.getCtime())) {
      directory.followOrigin(wanted);
    }
    if (place.getClosed() != wanted.getClosed() && CachedInodes.isImported(directory)) {
      put(
          inodes,
          directory,
          ORIGIN,
          place.toBuilder().setClosed(wanted.getClosed()).build().toByteString());
    }
    directory.changed(now);
  }

  static Xattrs xattrs(OriginRecord place) {
    return Xattrs.NONE.with(ORIGIN, place.toByteString(), 0, Xattrs.MAX_TOTAL_BYTES);
  }

  private CacheRecord recordOf(long top) {
    return CachedInodes.recordOf(inodes, top);
  }

  /** The next few caches whose top directory has a larger number. */
  public Reply list(long after) {
    List<Long> found = inodes.caches().tailSet(after, false).stream().limit(MOST_LISTED).toList();
    DirectoryPaths paths = new DirectoryPaths(inodes, found);
    CacheList.Builder list = CacheList.newBuilder();
    for (long id : found) {
      list.addCachesBuilder().setDirectory(id).setPath(paths.of(id)).setRecord(recordOf(id));
    }
    return Reply.newBuilder().setCaches(list).build();
  }
}
