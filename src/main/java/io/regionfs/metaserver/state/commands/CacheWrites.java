package io.regionfs.metaserver.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Description;
import io.regionfs.meta.Description.ChangedName;
import io.regionfs.meta.Description.Trait;
import io.regionfs.meta.Revision;
import io.regionfs.metaserver.state.records.Acl;
import io.regionfs.metaserver.state.records.CachedInodes;
import io.regionfs.metaserver.state.records.Directory;
import io.regionfs.metaserver.state.records.Entry;
import io.regionfs.metaserver.state.records.HiddenNames;
import io.regionfs.metaserver.state.records.Inode;
import io.regionfs.metaserver.state.records.Inodes;
import io.regionfs.metaserver.state.records.RefusedException;
import io.regionfs.metaserver.state.records.Stamp;
import io.regionfs.metaserver.state.records.Xattrs;
import io.regionfs.model.Errno;
import io.regionfs.proto.CopyUp;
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
 * file or link never changes: such a command gets EROFS, and its node repeats it after {@link
 * CopyUp}.
 */
public final class CacheWrites {
  private static final ByteString OWN_ATTRIBUTES = ByteString.copyFromUtf8("regionfs.");

  private final Inodes inodes;
  private final QuotaCommands quotas;

  /** What {@link HiddenNames} gets if a command succeeds. */
  public record Hiding(Directory directory, List<ByteString> names, long version) {}

  public CacheWrites(Inodes inodes, QuotaCommands quotas) {
    this.inodes = inodes;
    this.quotas = quotas;
  }

  /**
   * EROFS or EXDEV if a cache refuses the command. Its top directory can be renamed. To create an
   * existing name is EEXIST, as on a read-only mount. Changes nothing.
   */
  public @Nullable Hiding check(Operation operation, Stamp now) {
    if (inodes.caches().isEmpty()) {
      return null;
    }
    Description command = Description.of(operation);
    if (!command.is(Trait.WRITES)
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
    boolean allowed = now.revision() >= Revision.CHANGES_CACHES;
    if (!CachedInodes.isCached(subject)) {
      return checkNames(command, allowed);
    }
    if (!allowed || !(subject instanceof Directory directory)) {
      throw readOnly();
    }
    return checkAttributes(directory, operation);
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

  private @Nullable Hiding checkNames(Description command, boolean allowed) {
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

  private static boolean moves(Description command, ChangedName name) {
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

  private static RefusedException readOnly() {
    return new RefusedException(
        Errno.EROFS, "this is a cache: change its origin, then run 'regionfs cache refresh'");
  }

  public Reply copyUp(CopyUp command, Stamp now) {
    Inode original = inodes.get(command.getOriginal());
    Directory parent = original.namedIn;
    Entry entry = original.name;
    if (!CachedInodes.isImported(original) || parent == null || entry == null) {
      throw new RefusedException(Errno.ENOENT, "the file was removed or replaced meanwhile");
    }
    if (original.isDirectory() || !CachedInodes.isInWritableCache(inodes, original)) {
      throw readOnly();
    }
    if (original.type() == FileType.FILE_TYPE_SYMLINK) {
      inodes.setXattrs(original, Xattrs.NONE);
    } else {
      Inode copy = inodes.get(command.getCopy());
      if (!copy.isLinkable()) {
        throw new RefusedException(Errno.EINVAL, "the copy has had a name");
      }
      quotas.linked(copy, parent);
      succeed(original, copy, now);
      inodes.replace(parent, entry, copy);
      var _ = inodes.unlinked(original, parent, now);
    }
    inodes.touch(parent);
    parent.changed(now);
    inodes.hide(parent, List.of(entry.name()), original.btime());
    return FixedReplies.DONE;
  }

  /** The copy loses what it has inherited from its directory as a new file. */
  private void succeed(Inode original, Inode copy, Stamp now) {
    inodes.touch(copy);
    if (copy.xattrs != null && copy.xattrs.get(Acl.ACCESS) != null) {
      inodes.setXattrs(copy, copy.xattrs.without(Acl.ACCESS));
    }
    copy.gid = original.gid;
    copy.setMode(original.mode());
    copy.links = 1;
    copy.setLinkable(false);
    copy.changed(now);
    var place = CachedInodes.placeOf(original).toBuilder().setCopy(copy.id).build();
    inodes.setXattrs(original, CacheCommands.xattrs(place));
  }
}
