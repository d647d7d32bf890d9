package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.state.records.Acl;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Xattrs;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.FileType;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.SetXattr;
import io.regionfs.proto.XattrSet;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Collects the entries of a directory that fit into a reply, but at least one if there is any. It
 * leaves room for a lease on each entry that has attributes.
 */
final class ListingPage implements Predicate<Entry> {
  /** Room for the other fields of the reply. */
  private static final int ENVELOPE_BYTES = 1024;

  /** The tag and length of an entry or a set of xattrs in the message. */
  private static final int FIELD_BYTES = 4;

  /** An inode number in a grant. */
  private static final int GRANT_BYTES = 10;

  /** The xattrs of one inode. A node asks for what does not fit, if a program wants it. */
  private static final int MOST_XATTR_BYTES = 4096;

  private final Inodes inodes;
  private final DirectoryPage.Builder message = DirectoryPage.newBuilder();
  private final boolean attributes;
  private final boolean details;
  private final int maxBytes;

  /** The numbers of the sets in the message. Files of one directory mostly have the same ACL. */
  private final Map<Xattrs, Integer> sets = new HashMap<>();

  private int bytes;

  ListingPage(Inodes inodes, ListQuery list) {
    this.inodes = inodes;
    this.attributes = list.getAttributes();
    this.details = attributes && list.getDetails();
    int asked = list.getMaxBytes();
    boolean large = details && asked > 0;
    int most =
        (large ? RpcTransport.MAX_CALL_BYTES : RpcTransport.MAX_MESSAGE_BYTES) - ENVELOPE_BYTES;
    this.maxBytes = asked > 0 ? Math.min(asked, most) : most;
  }

  DirectoryPage.Builder message() {
    return message;
  }

  /** Adds the entry; false if the page is full. */
  @Override
  public boolean test(Entry entry) {
    Inode inode = inodes.find(entry.inode);
    DirectoryEntry.Builder one =
        DirectoryEntry.newBuilder()
            .setName(entry.name())
            .setInode(entry.inode)
            .setType(entry.type())
            .setCookie(entry.cookie());
    if (attributes && inode != null) {
      one.setAttributes(inode.attributes());
      bytes += GRANT_BYTES;
    }
    XattrSet newSet = details && inode != null ? addDetails(inode, one) : null;
    DirectoryEntry built = one.build();
    bytes += built.getSerializedSize() + FIELD_BYTES;
    bytes += newSet == null ? 0 : newSet.getSerializedSize() + FIELD_BYTES;
    if (bytes > maxBytes && message.getEntriesCount() > 0) {
      return false;
    }
    message.addEntries(built);
    if (details && inode != null && built.getAttributes().getSealed()) {
      message.setSealedPrint(message.getSealedPrint() + inode.sealedPrint(entry.cookie()));
    }
    if (newSet != null) {
      message.addXattrSets(newSet);
    }
    return true;
  }

  /** Returns the set of xattrs that has to be added to the message with the entry, if any. */
  private @Nullable XattrSet addDetails(Inode inode, DirectoryEntry.Builder entry) {
    if (inode.type() == FileType.FILE_TYPE_SYMLINK) {
      entry.setLinkTarget(inode.target());
    }
    Xattrs xattrs = inode.xattrs;
    if (xattrs == null || xattrs.isEmpty()) {
      return null;
    }
    Integer known = sets.get(xattrs);
    if (known != null) {
      entry.setXattrSet(known);
      return null;
    }
    XattrSet set = setOf(xattrs);
    entry.setXattrSet(set == null ? 0 : message.getXattrSetsCount() + 1);
    sets.put(xattrs, entry.getXattrSet());
    return set;
  }

  /** Null if not even the names fit. ACLs come first, because the kernel needs them to open. */
  private static @Nullable XattrSet setOf(Xattrs xattrs) {
    int room = MOST_XATTR_BYTES - xattrs.names().stream().mapToInt(ByteString::size).sum();
    if (room < 0) {
      return null;
    }
    XattrSet.Builder set = XattrSet.newBuilder().addAllNames(xattrs.names());
    for (boolean acls : new boolean[] {true, false}) {
      for (SetXattr xattr : xattrs.records()) {
        if (Acl.isName(xattr.getName()) == acls && xattr.getSerializedSize() <= room) {
          room -= xattr.getSerializedSize();
          set.addValues(xattr);
        }
      }
    }
    return set.build();
  }
}
