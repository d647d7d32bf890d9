package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.records.Acl;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.HiddenNames;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetAttributes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What programs may change in caches. In a writable one they can take the name of any imported
 * inode, and change the attributes of directories. An imported inode never moves, and an imported
 * file or link never changes: such a command gets EROFS, and its node repeats it after a {@link
 * CopyUpCommand}.
 */
public final class CacheWrites {
  private static final ByteString OWN_ATTRIBUTES = ByteString.copyFromUtf8("regionfs.");
  private static final ByteString LOST_STORES = ByteString.copyFromUtf8(Metadata.LOST_STORES);

  private final Inodes inodes;

  /** What {@link HiddenNames} gets if a command succeeds. */
  public record Hiding(Directory directory, List<ByteString> names, long version) {}

  public CacheWrites(Inodes inodes) {
    this.inodes = inodes;
  }

  /**
   * EROFS or EXDEV if a cache refuses the command. Its top directory can be renamed. To create an
   * existing name is EEXIST, as on a read-only mount. Changes nothing.
   */
  public @Nullable Hiding check(Operation operation, CommandTime now) {
    if (inodes.caches().isEmpty()) {
      return null;
    }
    CommandDescription command = CommandDescription.of(operation);
    boolean inPlace = now.revision() >= CommandRevision.COPIES_UP_IN_PLACE;
    if (!command.is(Trait.WRITES)
        || (inPlace
            && operation.hasChangeLayout()) // ends an attempt to copy, also in a removed cache
        || (command.makesInode() && inodes.entry(command.names().get(0)) != null)) {
      return null;
    }
    for (long id : command.inodes()) {
      Inode inode = inodes.find(id);
      if (inode != null
          && CachedInodes.isCached(inode)
          && !CachedInodes.isInWritableCache(inodes, inode)) {
        throw readOnly();
      }
    }
    Inode subject = inodes.find(command.subject());
    boolean allowed = now.revision() >= CommandRevision.CHANGES_CACHES;
    if (!CachedInodes.isCached(subject)) {
      return checkNames(command, allowed);
    }
    if (inPlace && subject != null && subject.isSealedFile() && leavesFileAlone(operation)) {
      return null;
    }
    if (!allowed || !(subject instanceof Directory directory)) {
      throw readOnly();
    }
    return checkAttributes(directory, operation);
  }

  /** A write through a mapping is lost if the file cannot be copied, and then marks the file. */
  private static boolean leavesFileAlone(Operation operation) {
    return operation.hasOpen()
        || operation.getSetXattr().getName().equals(LOST_STORES)
        || operation.getRemoveXattr().getName().equals(LOST_STORES);
  }

  /** The command has succeeded. Its directory shows its own change time from now on. */
  public void apply(Hiding hiding) {
    Directory directory = hiding.directory();
    inodes.hide(directory, hiding.names(), hiding.version());
    OriginRecord place = CachedInodes.placeOf(directory);
    if (place.getShowsOriginTime()) {
      ByteString changed = place.toBuilder().clearShowsOriginTime().build().toByteString();
      CacheCommands.put(inodes, directory, CachedInodes.ORIGIN, changed);
    }
  }

  /** Removes imported files and symlinks, as a command for each of them would. */
  public Reply hide(ChangeCache change, CommandTime now) {
    Directory directory = inodes.directory(change.getDirectory());
    if (!CachedInodes.isCached(directory) || !CachedInodes.isInWritableCache(inodes, directory)) {
      throw readOnly();
    }
    for (CacheEntry wanted : change.getEntriesList()) {
      Entry entry = directory.find(wanted.getName());
      if (entry == null || entry.inode != wanted.getReplaces()) {
        continue;
      }
      Inode inode = inodes.of(entry);
      if (!inode.isDirectory() && CachedInodes.isImported(inode)) {
        Hiding hiding = new Hiding(directory, List.of(entry.name()), inode.btime());
        inodes.strike(directory, entry);
        directory.modified(now);
        var _ = inodes.unlinked(inode, directory, now);
        apply(hiding);
      }
    }
    return FixedReplies.DONE;
  }

  private @Nullable Hiding checkNames(CommandDescription command, boolean allowed) {
    Hiding hiding = null;
    for (ChangedName name : command.names()) {
      Entry entry = inodes.entry(name);
      if (entry == null || !CachedInodes.isImported(inodes.find(entry.inode))) {
        continue;
      }
      boolean moves = moves(command, name);
      if (allowed && moves && entry.type() == FileType.FILE_TYPE_DIRECTORY) {
        throw new RefusedException(Errno.EXDEV, "a directory of a cache's origin cannot be moved");
      }
      if (!allowed || moves) {
        throw readOnly();
      }
      long version = inodes.of(entry).btime();
      hiding = new Hiding(inodes.directory(name.directory()), List.of(entry.name()), version);
    }
    return hiding;
  }

  private static boolean moves(CommandDescription command, ChangedName name) {
    Operation operation = command.operation();
    return operation.hasRename()
        && (name.equals(command.source()) || operation.getRename().getFlags() == Renames.EXCHANGE);
  }

  /** The mode of a closed directory says that its names are not known, so it has to stay. */
  private static Hiding checkAttributes(Directory directory, Operation operation) {
    if (CachedInodes.placeOf(directory).getClosed()) {
      throw readOnly();
    }
    boolean setsRights =
        switch (operation.getOperationCase()) {
          case SET_ATTRIBUTES -> setsRights(operation.getSetAttributes());
          case SET_XATTR -> Acl.isName(changeable(operation.getSetXattr().getName()));
          case REMOVE_XATTR -> Acl.isName(changeable(operation.getRemoveXattr().getName()));
          default -> throw readOnly();
        };
    List<ByteString> names = setsRights ? List.of(HiddenNames.OWN_RIGHTS) : List.of();
    return new Hiding(directory, names, HiddenNames.NO_VERSION);
  }

  private static boolean setsRights(SetAttributes set) {
    return set.hasMode() || set.hasUid() || set.hasGid();
  }

  /** Eviction, seals and placement are not for the origin's files. */
  private static ByteString changeable(ByteString attribute) {
    if (attribute.startsWith(OWN_ATTRIBUTES)) {
      throw readOnly();
    }
    return attribute;
  }

  static RefusedException readOnly() {
    return new RefusedException(
        Errno.EROFS, "this is a cache: change its origin, then run 'regionfs cache refresh'");
  }
}
