package io.regionfs.metadata;

import static io.regionfs.metadata.CommandDescription.Trait.CHANGES_ACCESS;
import static io.regionfs.metadata.CommandDescription.Trait.DELEGABLE;
import static io.regionfs.metadata.CommandDescription.Trait.ENDANGERS;
import static io.regionfs.metadata.CommandDescription.Trait.GROWS;
import static io.regionfs.metadata.CommandDescription.Trait.LEADER_ONLY;
import static io.regionfs.metadata.CommandDescription.Trait.LEASES_FILE;
import static io.regionfs.metadata.CommandDescription.Trait.LEASE_BOUND;
import static io.regionfs.metadata.CommandDescription.Trait.LOCKS;
import static io.regionfs.metadata.CommandDescription.Trait.RACES;
import static io.regionfs.metadata.CommandDescription.Trait.RETIRED;
import static io.regionfs.metadata.CommandDescription.Trait.SHOWS_NOTHING;
import static io.regionfs.metadata.CommandDescription.Trait.USES_RESERVE;
import static io.regionfs.metadata.CommandDescription.Trait.WRITES;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.PermissionRules;
import io.regionfs.base.model.RequestProgress.Change;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.Close;
import io.regionfs.proto.CopyUp;
import io.regionfs.proto.Create;
import io.regionfs.proto.Link;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Rename;
import io.regionfs.proto.SalvagedFile;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.Victim;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * The {@link CommandDescription} of each command. A new command compiles only when it is here and
 * has its effect in {@code Namespace}. The state machine follows descriptions, so a change of one
 * may need a {@link CommandRevision}.
 */
final class CommandDescriptions {
  private CommandDescriptions() {}

  static CommandDescription describe(Operation op, CommandDescription it) {
    return switch (op.getOperationCase()) {
      // Names and attributes.
      case CREATE -> create(op.getCreate(), it);
      case LINK -> link(op.getLink(), it);
      case REMOVE -> remove(op.getRemove(), it);
      case RENAME -> rename(op.getRename(), it);
      case SET_ATTRIBUTES -> setAttributes(op.getSetAttributes(), it);
      case SET_XATTR -> xattr(op.getSetXattr().getInode(), it).with(GROWS).once(Change.SET_XATTR);
      case REMOVE_XATTR -> xattr(op.getRemoveXattr().getInode(), it).once(Change.REMOVE_XATTR);
      case CHANGE_CACHE -> changeCache(op.getChangeCache(), it);
      case COPY_UP -> copyUp(op.getCopyUp(), it);

      // Opens and locks.
      case OPEN -> open(op.getOpen(), it);
      case OPEN_FILES -> it.about(op.getOpenFiles().getInodesList());
      case CLOSE -> it.about(op.getClose().getInode()).with(DELEGABLE, LEASE_BOUND, USES_RESERVE);
      case CLOSE_FILES ->
          it.about(numbers(op.getCloseFiles().getClosesList(), Close::getInode))
              .with(DELEGABLE, LEASE_BOUND)
              .withIf(!ReadReports.isReport(op), USES_RESERVE);
      case SETTLE -> it.about(op.getSettle().getInode()).with(DELEGABLE, USES_RESERVE);
      case ADD_LOCK_MARK -> locks(op.getAddLockMark().getInode(), it).with(LEADER_ONLY, DELEGABLE);
      // It needs no inode: it spares the later marks of a journal.
      case END_LOCK_MARKS -> it.with(LEADER_ONLY, SHOWS_NOTHING, USES_RESERVE);

      // Memory. Only the service keeps what counts for quotas, and what homes have to free.
      case CHANGE_LAYOUT -> it.about(op.getChangeLayout().getInode()).with(WRITES, USES_RESERVE);
      case EXPORT_FILE ->
          it.about(op.getExportFile().getInode())
              .with(WRITES)
              .needs(CommandDescriptions::mayExport);
      case END_EXPORT -> it.about(op.getEndExport()).endangers(it.inodes()).with(USES_RESERVE);
      case SET_QUOTA -> it.about(op.getSetQuota().getDirectory()).with(SHOWS_NOTHING);
      case REQUEST_ALLOWANCE, REPAIR_QUOTAS -> it.with(SHOWS_NOTHING);
      case DROPPED -> it.with(SHOWS_NOTHING, USES_RESERVE);
      // It needs no inode: it leaves out what is delegated.
      case EVICT ->
          it.endangers(numbers(op.getEvict().getVictimsList(), Victim::getInode))
              .with(LEADER_ONLY, USES_RESERVE);
      case MAKE_ROOM, LOST_BYTES, UNREADABLE, OPERATION_NOT_SET -> it;

      // Delegations.
      case ACQUIRE_INODES -> it.endangers(op.getAcquireInodes().getInodesList()).with(GROWS);
      case DELEGATED, RESERVE_INODES -> it.with(USES_RESERVE);
      case SALVAGE ->
          it.about(numbers(op.getSalvage().getFilesList(), SalvagedFile::getInode))
              .with(USES_RESERVE);

      // Members. Ending a node's opens needs no inode: no other node has open what is delegated,
      // and a holder that joins again returns everything.
      case ADD_NODE, EXPIRE_NODE, END_LAPSED_WRITES, END_SESSIONS, RAISE_VERSION ->
          it.with(LEADER_ONLY, SHOWS_NOTHING, USES_RESERVE);
      case FORGET_NODE, OPEN_SESSION, FOUND, ADD_REPLICA -> it.with(SHOWS_NOTHING, USES_RESERVE);

      // Only old logs and journals have these.
      case LOCK -> locks(op.getLock().getInode(), it).with(RETIRED);
      case CANCEL_LOCK -> locks(op.getCancelLock().getInode(), it).with(RETIRED);
      case END_LOCKS -> locks(op.getEndLocks().getInode(), it).with(RETIRED);
      case TAKE_LOCK_RIGHT -> it.about(op.getTakeLockRight().getInode()).with(RETIRED);
      case MOVE_FILE -> it.about(op.getMoveFile().getInode()).with(WRITES, RETIRED);
      case SET_COPIES -> it.about(op.getSetCopies().getInode()).with(WRITES, RETIRED);
      case TAKE_HOME -> it.about(op.getTakeHome().getInode()).with(WRITES, RETIRED);
      case RETURN_LOCK_RIGHT, ACQUIRE -> it.with(RETIRED);
    };
  }

  private static CommandDescription create(Create create, CommandDescription it) {
    return it.gives(create.getParent(), create.getName())
        .with(WRITES, GROWS)
        // Stripes depend on other nodes, which only the service knows.
        .withIf(!create.hasExporter() && create.getLayout().getPartsCount() <= 1, DELEGABLE)
        .withIf(!create.getUnnamed(), RACES)
        .withIf(!create.getUnnamed() && create.getOpenForWrite(), LEASES_FILE)
        .withIf(create.getType() == io.regionfs.proto.FileType.FILE_TYPE_DIRECTORY, LEASES_FILE)
        .once(Change.CREATE)
        .needs(CommandDescriptions::mayCreate);
  }

  private static void mayCreate(PermissionRules rules, Operation op) {
    Create create = op.getCreate();
    rules.own(create.getUid(), create.getGid());
    rules.add(
        new InodeId(create.getParent()),
        ProtoConversions.type(create.getType()),
        create.getDevice());
  }

  private static CommandDescription link(Link link, CommandDescription it) {
    return it.about(link.getInode())
        .gives(link.getParent(), link.getName())
        .endangers(List.of(link.getInode()))
        .with(DELEGABLE, WRITES, CHANGES_ACCESS, LEASES_FILE, GROWS)
        .once(Change.LINK)
        .needs((rules, op) -> rules.add(new InodeId(op.getLink().getParent()), FileType.FILE, 0));
  }

  private static CommandDescription remove(Remove remove, CommandDescription it) {
    return it.takes(remove.getParent(), remove.getName())
        .with(DELEGABLE, WRITES, CHANGES_ACCESS, RACES, USES_RESERVE)
        .withIf(!remove.getDirectory(), ENDANGERS)
        .once(Change.REMOVE)
        .needs(CommandDescriptions::mayRemove);
  }

  private static void mayRemove(PermissionRules rules, Operation op) {
    rules.remove(new InodeId(op.getRemove().getParent()), name(op.getRemove().getName()));
  }

  private static CommandDescription rename(Rename rename, CommandDescription it) {
    return it.takes(rename.getOldParent(), rename.getOldName())
        .gives(rename.getNewParent(), rename.getNewName())
        .with(DELEGABLE, WRITES, CHANGES_ACCESS, ENDANGERS, LEASES_FILE)
        .withIf(rename.getFlags() == 0, RACES)
        .once(Change.RENAME)
        .needs(CommandDescriptions::mayRename);
  }

  private static void mayRename(PermissionRules rules, Operation op) {
    Rename rename = op.getRename();
    InodeId from = new InodeId(rename.getOldParent());
    InodeId to = new InodeId(rename.getNewParent());
    rules.rename(from, name(rename.getOldName()), to, name(rename.getNewName()), rename.getFlags());
  }

  private static CommandDescription setAttributes(SetAttributes set, CommandDescription it) {
    boolean kills = set.getKillCapability() || set.getKillModeBits();
    return it.about(set.getInode())
        .with(DELEGABLE, WRITES, LEASES_FILE)
        .withIf(set.hasMode() || set.hasUid() || set.hasGid() || kills, CHANGES_ACCESS)
        .needs(CommandDescriptions::maySetAttributes);
  }

  private static void maySetAttributes(PermissionRules rules, Operation op) {
    SetAttributes set = op.getSetAttributes();
    rules.change(new InodeId(set.getInode()), ProtoConversions.change(set));
  }

  private static CommandDescription xattr(long inode, CommandDescription it) {
    return it.about(inode)
        .with(DELEGABLE, WRITES, CHANGES_ACCESS)
        .needs(CommandDescriptions::mayChangeXattr);
  }

  private static void mayChangeXattr(PermissionRules rules, Operation op) {
    String name =
        (op.hasSetXattr() ? op.getSetXattr().getName() : op.getRemoveXattr().getName())
            .toStringUtf8();
    if (name.startsWith("security.") && !name.equals("security.capability")) {
      return; // a security module sets these itself, while any program closes or makes a file
    }
    if (op.hasSetXattr()) {
      rules.setXattr(new InodeId(op.getSetXattr().getInode()), name);
    } else {
      rules.removeXattr(new InodeId(op.getRemoveXattr().getInode()), name);
    }
  }

  private static void mayExport(PermissionRules rules, Operation op) {
    rules.setXattr(new InodeId(op.getExportFile().getInode()), "user.regionfs.lifetime");
  }

  private static CommandDescription changeCache(ChangeCache change, CommandDescription it) {
    List<CacheEntry> entries = change.getEntriesList();
    boolean onlyRemoves = entries.stream().allMatch(entry -> entry.getTypeValue() == 0);
    CommandDescription command =
        it.about(change.getDirectory())
            .endangers(entries.stream().map(CacheEntry::getReplaces).filter(id -> id != 0).toList())
            .withIf(onlyRemoves, USES_RESERVE);
    return change.getHides() ? command.needs(CommandDescriptions::mayHide) : command;
  }

  private static void mayHide(PermissionRules rules, Operation op) {
    InodeId directory = new InodeId(op.getChangeCache().getDirectory());
    op.getChangeCache()
        .getEntriesList()
        .forEach(one -> rules.remove(directory, name(one.getName())));
  }

  private static CommandDescription copyUp(CopyUp copyUp, CommandDescription it) {
    List<Long> original = List.of(copyUp.getOriginal());
    if (copyUp.hasBytes()) {
      return it.about(original).with(GROWS);
    }
    long copy = copyUp.getCopy();
    return it.about(copy == 0 ? original : List.of(copyUp.getOriginal(), copy))
        .endangers(original)
        .with(GROWS);
  }

  private static CommandDescription open(Open open, CommandDescription it) {
    return it.about(open.getInode())
        .with(DELEGABLE)
        .withIf(open.getWrite(), WRITES, LEASES_FILE)
        .withIf(!open.getWrite(), LEASE_BOUND);
  }

  private static CommandDescription locks(long file, CommandDescription it) {
    return it.about(file).with(LOCKS, LEASE_BOUND, SHOWS_NOTHING);
  }

  private static <T> List<Long> numbers(List<T> items, Function<T, Long> number) {
    List<Long> numbers = new ArrayList<>(items.size());
    for (T item : items) {
      numbers.add(number.apply(item));
    }
    return numbers;
  }

  private static Name name(ByteString name) {
    return Name.of(name.toByteArray());
  }
}
