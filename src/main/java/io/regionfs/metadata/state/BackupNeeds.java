package io.regionfs.metadata.state;

import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import java.util.ArrayList;
import java.util.List;

/**
 * How many backups a node's journal needs: as many as any file or directory that is delegated to
 * the node asks for. Not safe for use by several threads.
 */
public final class BackupNeeds {
  private final Inodes inodes;
  private int most;

  BackupNeeds(Inodes inodes) {
    this.inodes = inodes;
  }

  private static int of(Inode inode) {
    return Math.max(PlacementXattrs.wanted(inode) - 1, 0);
  }

  private int of(long id) {
    Inode inode = inodes.find(id);
    return inode == null ? 0 : of(inode);
  }

  void added(long inode) {
    most = Math.max(most, of(inode));
  }

  /** For what is delegated now, or has been since {@link #count}. */
  public int most() {
    return most;
  }

  /** Looks at all inodes. Returns those that need backups. */
  public List<Long> count() {
    most = 0;
    List<Long> found = new ArrayList<>();
    for (Inode one = inodes.table().after(0); one != null; one = inodes.table().after(one.id)) {
      most = Math.max(most, of(one));
      if (of(one) > 0) {
        found.add(one.id);
      }
    }
    return found;
  }

  /** How many backups the file should have that an operation makes; 0 if it makes none. */
  public int ofNewFile(Operation operation) {
    Create create = operation.getCreate();
    Inode parent = operation.hasCreate() ? inodes.find(create.getParent()) : null;
    if (parent == null || create.getType() != FileType.FILE_TYPE_FILE) {
      return 0;
    }
    if (PlacementXattrs.hasReplicas(parent)) {
      return of(parent);
    }
    return PlacementXattrs.askedFor(create).isEmpty() ? 0 : create.getReplicas() - 1;
  }
}
