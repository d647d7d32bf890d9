package io.regionfs.metadata.state;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.DelegatedPartQuery;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotEntries;
import io.regionfs.proto.SnapshotInode;
import java.util.List;

/** What the service tells a node of the inodes that are delegated to it. Changes nothing. */
final class DelegatedRecords {
  /** With one more inode and its extended attributes, a part still fits into a call. */
  private static final int PART_BYTES = 600 << 10;

  private static final int FIELD_BYTES = 4;

  private final Inodes inodes;
  private final DelegatedPart.Builder part = DelegatedPart.newBuilder();
  private int bytes;

  private DelegatedRecords(Inodes inodes) {
    this.inodes = inodes;
  }

  /**
   * For a node that has acquired inodes and not changed them yet. ENOENT if it does not hold them.
   */
  static Reply answer(Inodes inodes, DelegatedPartQuery query) {
    List<Long> wanted = query.getInodesList();
    if (wanted.isEmpty()
        || wanted.stream().anyMatch(id -> inodes.delegations().holder(id) != query.getNode())) {
      throw new RefusedException(Errno.ENOENT, "the inodes are not delegated to the node");
    }
    return Reply.newBuilder().setPart(of(inodes, wanted, query.getAfterCookie())).build();
  }

  /** The first of these inodes with the names in them, as many as fit. */
  static DelegatedPart of(Inodes inodes, List<Long> wanted, long afterCookie) {
    DelegatedRecords records = new DelegatedRecords(inodes);
    int complete = 0;
    while (complete < wanted.size()
        && records.bytes < PART_BYTES
        && records.add(inodes.get(wanted.get(complete)), complete == 0 ? afterCookie : 0)) {
      complete++;
    }
    return records.part.setComplete(complete).build();
  }

  /** Returns false if names may be left. */
  private boolean add(Inode inode, long afterCookie) {
    if (afterCookie == 0) {
      addRecord(inode);
    }
    if (!(inode instanceof Directory directory)) {
      return true;
    }
    SnapshotEntries.Builder names = part.addEntriesBuilder().setDirectory(directory.id);
    boolean all =
        directory.visitAfter(
            afterCookie,
            entry -> {
              DirectoryEntry name = recordOf(entry);
              names.addEntries(name);
              bytes += name.getSerializedSize() + FIELD_BYTES;
              return bytes < PART_BYTES;
            });
    part.setAfterCookie(all ? 0 : names.getEntries(names.getEntriesCount() - 1).getCookie());
    return all;
  }

  private void addRecord(Inode inode) {
    SnapshotInode record = inode.record().build();
    part.addInodes(record);
    bytes += record.getSerializedSize() + FIELD_BYTES;
    if (inodes.quotas().isLimited(inode.id)) {
      part.addLimited(inode.id);
    }
    if (inode instanceof Directory directory && EvictionRule.of(inodes, directory).applies()) {
      part.addEvicting(inode.id);
    }
  }

  private static DirectoryEntry recordOf(Entry entry) {
    return entry.record().toBuilder().setType(entry.type()).build();
  }

  /** What a forwarded command has just made of its sender's directories. */
  static DelegatedPart changedBy(Inodes inodes, CommandDescription command) {
    DelegatedPart.Builder changed = DelegatedPart.newBuilder();
    for (ChangedName name : command.names()) {
      if (inodes.delegations().permits(command.operation().getForwarded(), name.directory())) {
        Entry entry = inodes.entry(name);
        changed.addInodes(inodes.get(name.directory()).record().clearXattrs());
        changed
            .addEntriesBuilder()
            .setDirectory(name.directory())
            .addEntries(
                entry != null
                    ? recordOf(entry)
                    : DirectoryEntry.newBuilder().setName(name.name()).build());
      }
    }
    return changed.build();
  }
}
