package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.NameFilters;
import io.regionfs.metadata.state.commands.AllowanceCommands;
import io.regionfs.metadata.state.commands.ExportCommands;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.QuotaCheck;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.AttributesList;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.FileType;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.LockReply;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.NameList;
import io.regionfs.proto.NewNames;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.XattrQuery;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Answers queries from the state, without changing it. */
final class Queries {
  private static final int MOST_NEW_NAMES = 256;
  private static final int MOST_ATTRIBUTES = 1_000;

  /** More than a page with attributes has. */
  private static final int MOST_UNCHANGED = 30_000;

  private final Inodes inodes;
  private final ExportCommands exports;
  private final AllowanceCommands allowances;

  Queries(Inodes inodes, ExportCommands exports, AllowanceCommands allowances) {
    this.allowances = allowances;
    this.exports = exports;
    this.inodes = inodes;
  }

  Reply answer(Query query) {
    return switch (query.getQueryCase()) {
      case LOOKUP -> lookup(query.getLookup());
      case ATTRIBUTES_OF -> attributes(query.getAttributesOf());
      case COMMITTED_ATTRIBUTES -> attributes(query.getCommittedAttributes());
      case LIST -> list(query.getList());
      case LINK_TARGET_OF -> linkTarget(query.getLinkTargetOf());
      case XATTR -> xattr(query.getXattr());
      case XATTR_NAMES_OF -> xattrNames(query.getXattrNamesOf());
      case CONFLICTING_LOCK -> noConflict(query.getConflictingLock());
      case EXPORT_OF -> exports.exportOf(query.getExportOf());
      case EXPORTS_AT -> exports.exportsAt(query.getExportsAt(), query.getExportsAfter());
      case QUOTAS -> QuotaList.answer(inodes, query.getQuotas());
      case CHECK_QUOTAS -> QuotaCheck.run(inodes, false);
      case ALLOWANCES -> allowances.list(query.getAllowances());
      default -> FixedReplies.refusal(Errno.EINVAL, "unknown query");
    };
  }

  private Reply lookup(LookupQuery lookup) {
    Inode parent = inodes.find(lookup.getParent());
    if (parent == null) {
      return FixedReplies.NO_SUCH_INODE;
    }
    if (!(parent instanceof Directory directory)) {
      throw new RefusedException(Errno.ENOTDIR, "inode " + parent.id + " is no directory");
    }
    Entry entry = directory.find(lookup.getName());
    if (entry == null) {
      Inodes.checkName(lookup.getName());
      CachedInodes.checkNamesAreKnown(directory);
      return FixedReplies.NO_SUCH_NAME;
    }
    Inode found = inodes.find(entry.inode);
    return found != null ? FixedReplies.attributes(found) : FixedReplies.onlyName(entry);
  }

  private Reply attributes(long id) {
    Inode inode = inodes.find(id);
    return inode == null ? FixedReplies.NO_SUCH_INODE : FixedReplies.attributes(inode);
  }

  private Reply attributes(InodeList wanted) {
    AttributesList.Builder found = AttributesList.newBuilder();
    wanted.getInodesList().stream()
        .limit(MOST_ATTRIBUTES)
        .map(inodes::find)
        .filter(Objects::nonNull)
        .forEach(inode -> found.addAttributes(inode.attributes()));
    return Reply.newBuilder().setOpened(found).build();
  }

  private Reply list(ListQuery list) {
    if (!(inodes.get(list.getDirectory()) instanceof Directory directory)) {
      throw new RefusedException(
          Errno.ENOTDIR, "inode " + list.getDirectory() + " is no directory");
    }
    if (list.getDetails()) { // a node would cache the page, and take other names for absent
      CachedInodes.checkNamesAreKnown(directory);
    }
    DirectoryPage.Builder unchanged = list.hasKnown() ? ifUnchanged(directory, list) : null;
    if (unchanged != null) {
      return Reply.newBuilder().setPage(unchanged).build();
    }
    ListingPage page = new ListingPage(inodes, list);
    boolean last =
        (list.getOnlyNew() && CachedInodes.isCached(directory))
            ? inodes.newInCaches().after(directory, list.getAfterCookie()).stream().allMatch(page)
            : directory.visitAfter(list.getAfterCookie(), page);
    return Reply.newBuilder()
        .setPage(
            page.message()
                .setParent(directory.parent)
                .setLast(last)
                .setNextCookie(directory.nextCookie()))
        .build();
  }

  /** The sealed files of a page that the caller knows; null if any of them has changed. */
  private DirectoryPage.@Nullable Builder ifUnchanged(Directory directory, ListQuery list) {
    List<Entry> entries = new ArrayList<>();
    boolean _ =
        directory.visitAfter(
            list.getAfterCookie(),
            entry ->
                entry.cookie() <= list.getKnown().getLastCookie()
                    && entries.size() < MOST_UNCHANGED
                    && entries.add(entry));
    DirectoryPage.Builder page = DirectoryPage.newBuilder();
    long print = 0;
    for (Entry entry : entries) {
      Inode file = inodes.find(entry.inode);
      if (file != null && file.isSealedFile()) {
        print += file.sealedPrint(entry.cookie()) + file.atime();
        page.addUnchanged(file.id);
      }
    }
    return print == list.getKnown().getPrint() ? page : null;
  }

  /** See {@link NameFilters}. */
  NewNames.Builder newNames(Query query) {
    NewNames.Builder names = NewNames.newBuilder();
    if (inodes.find(query.getAttributesOf()) instanceof Directory directory
        && directory.mode() != 0 // it may be a cache's closed one
        && directory.count() < NameFilters.MOST_NAMES / 2) {
      names.setComplete(
          directory.visitAfter(
              query.getNamesAfter(),
              entry -> {
                names
                    .addHashes(NameFilters.hash(entry.name().toByteArray()))
                    .setCookie(entry.cookie());
                return names.getHashesCount() < MOST_NEW_NAMES;
              }));
    }
    return names;
  }

  private Reply linkTarget(long id) {
    Inode inode = inodes.get(id);
    if (inode.type() != FileType.FILE_TYPE_SYMLINK) {
      throw new RefusedException(Errno.EINVAL, "inode " + id + " is no symlink");
    }
    return Reply.newBuilder().setValue(inode.target()).build();
  }

  private Reply xattr(XattrQuery query) {
    Inode inode = inodes.get(query.getInode());
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(query.getName());
    if (value == null) {
      throw new RefusedException(Errno.ENODATA, "no such attribute");
    }
    return Reply.newBuilder().setValue(value).build();
  }

  private Reply xattrNames(long id) {
    Inode inode = inodes.get(id);
    NameList.Builder names = NameList.newBuilder();
    if (inode.xattrs != null) {
      names.addAllNames(inode.xattrs.names());
    }
    return Reply.newBuilder().setNames(names).build();
  }

  /** The state has no locks. The leader adds the conflict, if there is one. */
  private Reply noConflict(FileLock lock) {
    if (lock.getFirst() < 0 || lock.getFirst() > lock.getLast()) {
      throw new RefusedException(Errno.EINVAL, "not a lock");
    }
    var _ = inodes.get(lock.getInode()); // ENOENT
    return Reply.newBuilder().setLock(LockReply.getDefaultInstance()).build();
  }
}
