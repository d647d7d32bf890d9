package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.Acl;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.FileAllowance;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Xattrs;
import io.regionfs.proto.CopiedBytes;
import io.regionfs.proto.CopyUp;
import io.regionfs.proto.FileType;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.Objects;

/**
 * Makes an origin's file or symbolic link in a writable cache an ordinary one. It stays the same
 * inode, so it keeps its opens and locks. No import brings the origin's version back.
 */
public final class CopyUpCommand {
  private final Inodes inodes;
  private final QuotaCommands quotaCommands;
  private final LayoutCommands layouts;

  public CopyUpCommand(Inodes inodes, QuotaCommands quotaCommands, LayoutCommands layouts) {
    this.inodes = inodes;
    this.quotaCommands = quotaCommands;
    this.layouts = layouts;
  }

  public Reply apply(CopyUp command, CommandTime now) {
    return command.hasBytes()
        ? copyFile(layouts.file(command.getOriginal()), command.getBytes(), now)
        : changeName(inodes.get(command.getOriginal()), command.getCopy(), now);
  }

  private Reply copyFile(Inode file, CopiedBytes bytes, CommandTime now) {
    if (!CachedInodes.isCached(file)) {
      return bytes.hasLayout()
          ? LayoutCommands.stale(file, bytes.getLayout().getVersion())
          : FixedReplies.attributes(file);
    }
    OriginRecord place = CachedInodes.placeOf(file);
    // Nobody would ever find what a program writes into such a file.
    if (place.getSuperseded()
        || place.getCopy() != 0
        || !CachedInodes.isInWritableCache(inodes, file)) {
      throw new RefusedException(
          Errno.ESTALE, "the cache no longer shows this version of the file: open it again");
    }
    Quotas quotas = inodes.quotas();
    Use needed = new Use(0, bytes.getAllocatedBytes());
    quotas.quotas(file.quota, file.uid).forEach(quota -> quotas.checkRoom(quota, needed));
    if (!bytes.hasLayout()) {
      layouts.raiseVersion(file);
      return FixedReplies.attributes(file);
    }
    Layout filled = ProtoConversions.layout(bytes.getLayout());
    if (filled.version() != file.layout().version()) {
      return LayoutCommands.stale(file, filled.version());
    }
    layouts.giveFirstParts(file, filled);
    if (file.namedIn != null && file.name != null) {
      inodes.hide(file.namedIn, List.of(file.name.name()), file.btime());
    }
    takeBytes(file, bytes, now);
    inodes.setXattrs(file, xattrsOfCopy(file, place, filled.wanted()));
    return FixedReplies.attributes(file);
  }

  private void takeBytes(Inode file, CopiedBytes bytes, CommandTime now) {
    inodes.quotas().allow(file, FileAllowance.of(bytes.getAllocatedBytes(), false));
    file.takeCopy(bytes.getSize(), bytes.getAllocatedBytes(), now);
    inodes.quotas().settled(file, bytes.getAllocatedBytes());
  }

  private static Xattrs xattrsOfCopy(Inode file, OriginRecord place, int replicas) {
    Xattrs kept = Objects.requireNonNull(file.xattrs).without(CachedInodes.ORIGIN);
    if (place.getFirstVersion() != 0) {
      kept = with(kept, CachedInodes.SHOWN_NUMBER, place.getFirstVersion());
    }
    return replicas > 1 ? with(kept, PlacementXattrs.REPLICAS, replicas) : kept;
  }

  private static Xattrs with(Xattrs xattrs, ByteString name, long number) {
    return xattrs.with(name, ByteString.copyFromUtf8(Long.toString(number)), 0, Integer.MAX_VALUE);
  }

  /**
   * @param copy 0 for a link. Release 0.10.0 copies a file into another inode
   */
  private Reply changeName(Inode original, long copy, CommandTime now) {
    Directory parent = original.namedIn;
    Entry entry = original.name;
    if (!CachedInodes.isImported(original) || parent == null || entry == null) {
      throw new RefusedException(Errno.ENOENT, "the file was removed or replaced meanwhile");
    }
    if (original.isDirectory() || !CachedInodes.isInWritableCache(inodes, original)) {
      throw CacheWrites.readOnly();
    }
    if (original.type() == FileType.FILE_TYPE_SYMLINK) {
      inodes.setXattrs(original, Xattrs.NONE);
    } else {
      replace(original, inodes.get(copy), parent, entry, now);
    }
    inodes.touch(parent);
    parent.changed(now);
    inodes.hide(parent, List.of(entry.name()), original.btime());
    return FixedReplies.DONE;
  }

  /** The copy loses what it has inherited from its directory as a new file. */
  private void replace(Inode original, Inode copy, Directory parent, Entry entry, CommandTime now) {
    if (!copy.isLinkable()) {
      throw new RefusedException(Errno.EINVAL, "the copy has had a name");
    }
    quotaCommands.linked(copy, parent);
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
    inodes.replace(parent, entry, copy);
    var _ = inodes.unlinked(original, parent, now);
  }
}
