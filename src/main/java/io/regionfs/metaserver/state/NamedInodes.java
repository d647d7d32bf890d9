package io.regionfs.metaserver.state;

import io.regionfs.proto.Close;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.SalvagedFile;
import java.util.List;

/**
 * The inodes that a command or a query names by number. See {@link Footprint}. The switch over
 * commands has no default, so a new command does not compile before it is listed here.
 */
public final class NamedInodes {
  private NamedInodes() {}

  /** The inodes that a command reads or changes, without those that it finds behind names. */
  public static List<Long> of(Operation operation) {
    return switch (operation.getOperationCase()) {
      case CREATE -> List.of(operation.getCreate().getParent());
      case LINK -> List.of(operation.getLink().getParent(), operation.getLink().getInode());
      case REMOVE -> List.of(operation.getRemove().getParent());
      case RENAME ->
          List.of(operation.getRename().getOldParent(), operation.getRename().getNewParent());
      case SET_ATTRIBUTES -> List.of(operation.getSetAttributes().getInode());
      case SET_XATTR -> List.of(operation.getSetXattr().getInode());
      case REMOVE_XATTR -> List.of(operation.getRemoveXattr().getInode());
      case OPEN -> List.of(operation.getOpen().getInode());
      case OPEN_FILES -> operation.getOpenFiles().getInodesList();
      case CLOSE -> List.of(operation.getClose().getInode());
      case CLOSE_FILES ->
          operation.getCloseFiles().getClosesList().stream().map(Close::getInode).toList();
      case SETTLE -> List.of(operation.getSettle().getInode());
      case ADD_LOCK_MARK -> List.of(operation.getAddLockMark().getInode());
      case END_LOCK_MARKS -> List.of(); // it spares the later marks of a journal
      case LOCK -> List.of(operation.getLock().getInode());
      case CANCEL_LOCK -> List.of(operation.getCancelLock().getInode());
      case END_LOCKS -> List.of(operation.getEndLocks().getInode());
      case TAKE_LOCK_RIGHT -> List.of(operation.getTakeLockRight().getInode());
      case RETURN_LOCK_RIGHT -> List.of(); // a file with such a right is not delegated

      case EXPORT_FILE -> List.of(operation.getExportFile().getInode());
      case END_EXPORT -> List.of(operation.getEndExport());
      case CHANGE_LAYOUT -> List.of(operation.getChangeLayout().getInode());
      case MOVE_FILE -> List.of(operation.getMoveFile().getInode());
      case SET_COPIES -> List.of(operation.getSetCopies().getInode());
      case TAKE_HOME -> List.of(operation.getTakeHome().getInode());
      case SALVAGE ->
          operation.getSalvage().getFilesList().stream().map(SalvagedFile::getInode).toList();
      case CHANGE_CACHE -> List.of(operation.getChangeCache().getDirectory());
      case SET_QUOTA -> List.of(operation.getSetQuota().getDirectory());
      // Eviction leaves out what is delegated.
      case EVICT, MAKE_ROOM, LOST_BYTES, UNREADABLE -> List.of();
      // These begin, carry on and end delegations.
      case ACQUIRE, ACQUIRE_INODES, DELEGATED, RESERVE_INODES -> List.of();
      // Only the service keeps what counts for quotas, and which bytes a home still has to free.
      case REQUEST_ALLOWANCE, REPAIR_QUOTAS, DROPPED -> List.of();
      // These end the opens of a node. No other node has open what is delegated, and a holder that
      // joins again returns everything.
      case ADD_NODE, EXPIRE_NODE, END_LAPSED_WRITES, FORGET_NODE -> List.of();
      case OPEN_SESSION, END_SESSIONS, FOUND, ADD_REPLICA, OPERATION_NOT_SET -> List.of();
    };
  }

  /** The inode that a query is about; 0 if it is about none that can be delegated. */
  public static long of(Query query) {
    return switch (query.getQueryCase()) {
      case LOOKUP -> query.getLookup().getParent();
      case ATTRIBUTES_OF -> query.getAttributesOf();
      case LIST -> query.getList().getDirectory();
      case LINK_TARGET_OF -> query.getLinkTargetOf();
      case XATTR -> query.getXattr().getInode();
      case XATTR_NAMES_OF -> query.getXattrNamesOf();
      case CONFLICTING_LOCK -> query.getConflictingLock().getInode();
      case EXPORT_OF -> query.getExportOf();
      default -> 0;
    };
  }
}
