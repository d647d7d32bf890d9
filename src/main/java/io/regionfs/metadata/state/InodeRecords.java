package io.regionfs.metadata.state;

import io.regionfs.metadata.state.records.Device;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.StoredLayouts;
import io.regionfs.metadata.state.records.Symlink;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.FileType;
import io.regionfs.proto.SnapshotEntries;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.proto.SnapshotOpen;

/**
 * Adds inodes and names to a namespace as another one recorded them. The methods throw {@link
 * IllegalArgumentException} if a record does not fit.
 */
final class InodeRecords {
  private InodeRecords() {}

  /** Adds an inode without its names. */
  static void restore(Namespace namespace, SnapshotInode record) {
    Inode inode =
        switch (record.getType()) {
          case FILE_TYPE_FILE, FILE_TYPE_FIFO, FILE_TYPE_SOCKET -> new Inode(record);
          case FILE_TYPE_CHARACTER_DEVICE, FILE_TYPE_BLOCK_DEVICE -> new Device(record);
          case FILE_TYPE_DIRECTORY -> new Directory(record);
          case FILE_TYPE_SYMLINK -> new Symlink(record);
          default -> throw new IllegalArgumentException("inode " + record.getId() + " has no type");
        };
    namespace.inodes().put(inode);
    namespace.inodes().setXattrs(inode, StoredLayouts.xattrs(record));
    if (inode.type() == FileType.FILE_TYPE_FILE) {
      namespace
          .inodes()
          .setLayout(inode, StoredLayouts.layout(record, PlacementXattrs.wanted(inode)));
    }
    for (SnapshotOpen open : record.getOpensList()) {
      namespace.nodes().opened(open.getNode(), inode.id);
    }
    if (record.hasLocks()) {
      namespace.legacy().restoreLocks(inode, record.getLocks());
    }
    namespace.mutations().end();
  }

  /** Adds names to a directory, which is there already. */
  static void restore(Namespace namespace, SnapshotEntries record) {
    if (!(namespace.inodes().find(record.getDirectory()) instanceof Directory directory)) {
      throw new IllegalArgumentException("names without directory " + record.getDirectory());
    }
    for (DirectoryEntry one : record.getEntriesList()) {
      Entry entry = new Entry(one.getName(), one.getCookie(), one.getInode());
      if (directory.find(one.getName()) != null || one.getCookie() >= directory.nextCookie()) {
        throw new IllegalArgumentException(
            "a name in directory " + directory.id + " is out of place");
      }
      entry.setType(one.getType());
      directory.add(entry);
      namespace.inodes().exports().entered(directory, entry);
      namespace.mutations().added(directory, entry);
    }
  }
}
