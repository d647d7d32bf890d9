package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Revision;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileType;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delegates existing directories to nodes, and carries out what nodes did by themselves in the
 * directories that are delegated to them.
 *
 * <p>A node has applied each command to the same state as the one here, because nobody else could
 * change it. So the command has the same result here, with the time and the inode number that the
 * node gave it.
 */
final class DelegatedCommands {
  private static final Logger LOG = LoggerFactory.getLogger(DelegatedCommands.class);

  private final Inodes inodes;
  private final Delegations delegations;
  private final Runner runner;

  /** Applies one command of a node by the rules of a revision. */
  @FunctionalInterface
  interface Runner {
    Reply apply(Command command, int revision);
  }

  DelegatedCommands(Inodes inodes, Runner runner) {
    this.inodes = inodes;
    this.delegations = inodes.delegations();
    this.runner = runner;
  }

  /**
   * Applies those commands of a batch that have not been applied before. ESTALE if the node has to
   * join again first; ENOENT if its journal is closed, as its directories are free.
   *
   * @param revision of the batch, which counts for all commands in it
   */
  Reply run(Delegated batch, boolean living, int revision) {
    if (batch.getIfAbsent() && living) {
      return FixedReplies.DONE;
    }
    if (batch.getJournal() == 0) {
      returnOfEarlierRun(batch);
      return FixedReplies.DONE;
    }
    Delegations.Holder holder = delegations.holderOf(batch.getNode());
    if (!holder.hasJournal(batch.getJournal())) {
      throw new RefusedException(Errno.ENOENT, "the journal is closed");
    }
    if (!living) {
      throw new RefusedException(Errno.ESTALE, "the node is no member");
    }
    long number = batch.getFirst();
    for (Command command : batch.getCommandsList()) {
      if (holder.isNext(number)) {
        run(batch.getNode(), fenced(holder, batch.getNode(), command), revision);
        holder.carriedOut(number);
      }
      number++;
    }
    if (batch.getSentBy() != 0) {
      return FixedReplies.DONE; // a backup knows only the commands
    }
    batch.getReturnedList().forEach(this::returned);
    returnInodes(batch);
    holder.setIdle(batch.getIdle());
    if (batch.hasReserved()) {
      holder.setReserved(batch.getReserved());
    }
    if (!batch.hasAllowances()) {
      return FixedReplies.DONE;
    }
    return Reply.newBuilder()
        .setHostAllowances(inodes.quotas().hosts().renew(batch.getNode(), batch.getAllowances()))
        .build();
  }

  /**
   * Keeps a late command from inodes that were freed at the end of its node's lease. If it is a
   * change, it has not returned to its program, nor has any change after it. So the journal is
   * closed there.
   */
  private Command fenced(Delegations.Holder holder, int node, Command command) {
    Operation operation = command.getOperation();
    if (holder.reservesTrees()
        && operation.hasLink()
        && inodes.find(operation.getLink().getInode()) == null) {
      throw closeJournal(
          node); // others have removed the file, or it had no name when the lease ended
    }
    if (!holder.isPartlyFreed()) {
      return command;
    }
    LongPredicate freed = id -> delegations.holder(id) != node && inodes.find(id) != null;
    if (Stream.concat(
                Footprint.of(inodes, operation).stream(),
                Footprint.between(inodes, operation).stream())
            .noneMatch(freed::test)
        && Footprint.directories(operation).stream().allMatch(id -> inodes.find(id) != null)) {
      return command;
    }
    if (LeaseBound.is(operation)) {
      return command.toBuilder().setOperation(LeaseBound.without(operation, freed)).build();
    }
    throw closeJournal(node);
  }

  private RefusedException closeJournal(int node) {
    delegations.release(node);
    return new RefusedException(Errno.ENOENT, "the journal is closed");
  }

  private void returnInodes(Delegated batch) {
    for (long inode : batch.getReturnedInodesList()) {
      if (delegations.holder(inode) == batch.getNode()) {
        delegations.remove(inode);
      }
    }
  }

  /** Delegates those of the chosen inodes that are still free. */
  Reply acquire(AcquireInodes acquire, boolean living, long now) {
    List<Long> free =
        acquire.getInodesList().stream()
            .distinct()
            .filter(id -> isFreeFor(acquire, inodes, inodes.find(id)))
            // The node would grant locks in two places.
            .filter(id -> inodes.lockRights().holder(id) == 0)
            .toList();
    if (!living || free.isEmpty() || !delegations.add(free, acquire.getHolder())) {
      return FixedReplies.DONE;
    }
    // Whoever has any of this cached has to drop it before the node hears of this.
    free.forEach(inodes::noteChanged);
    return Reply.newBuilder()
        .setAcquired(Acquired.newBuilder().addAllInodes(free).setTime(now))
        .build();
  }

  static boolean isFreeFor(AcquireInodes acquire, Inodes inodes, @Nullable Inode inode) {
    return inode != null
        && isFreeFor(acquire.getHolder().getNode(), inodes, inode)
        && (acquire.getReplicatesJournal() || !JournalBackupCommands.concern(inode))
        && (acquire.getTakesVital() || !isVital(inodes, inode));
  }

  /** Whether all hosts need the directory, so that a node gets it only after many changes. */
  static boolean isVital(Inodes inodes, Inode inode) {
    return inode instanceof Directory directory
        && (isRoot(directory) || EvictionRule.of(inodes, directory).applies());
  }

  /** Whether neither another node nor the service has business with the inode. */
  static boolean isFreeFor(int node, Inodes inodes, Inode inode) {
    Opens opens = inode.opens;
    boolean alone =
        opens == null
            || (opens.nodes().equals(List.of(node)) && !opens.isShared() && opens.locks() == null);
    boolean known = !inode.isAtHome() || (opens != null && opens.isWritten());
    int locker = inodes.lockRights().holder(inode.id);
    return alone
        && known
        && !inodes.lockMarks().hasOtherThan(node, inode.id)
        && (locker == 0 || locker == node)
        && inode.links > 0
        && !inodes.delegations().isDelegated(inode.id)
        && !CacheCommands.isCached(inode)
        && PlacementXattrs.stripe(inode).isEmpty()
        && !inode.layout().hasSeveralParts()
        && inodes.exports().find(inode.id) == null;
  }

  /** A node of an older release returns a directory with the files that have their names in it. */
  private void returned(long inode) {
    delegations.remove(inode);
    if (inodes.find(inode) instanceof Directory directory) {
      directory.visitAfter(
          0,
          entry -> {
            if (delegations.isDelegated(entry.inode) && !inodes.of(entry).isDirectory()) {
              delegations.remove(entry.inode);
            }
            return true;
          });
    }
  }

  /**
   * Delegates an existing directory with everything below it. The reply names no directory if that
   * is not possible.
   */
  Reply acquire(Acquire acquire, boolean living, long now) {
    int node = acquire.getNode();
    DirectoryTree tree =
        living && inodes.find(acquire.getDirectory()) instanceof Directory top && !isRoot(top)
            ? DirectoryTree.delegableTo(acquire, inodes, top, false)
            : null;
    JournalEpoch holder =
        JournalEpoch.newBuilder().setNode(node).setJournal(acquire.getJournal()).build();
    if (tree == null || !delegations.add(tree.numbers(), holder)) {
      return Reply.newBuilder().setAcquired(Acquired.getDefaultInstance()).build();
    }
    tree.numbers().forEach(inodes::noteChanged);
    return Reply.newBuilder()
        .setAcquired(Acquired.newBuilder().setDirectory(acquire.getDirectory()).setTime(now))
        .build();
  }

  private static boolean isRoot(Directory directory) {
    return directory.parent == directory.id;
  }

  /** Directories of an earlier run, whose journal nobody has, are returned without one. */
  private void returnOfEarlierRun(Delegated batch) {
    if (batch.getIfAbsent() && batch.hasAllowances()) {
      inodes.quotas().hosts().end(batch.getNode());
    }
    if (batch.getAllReturned()) {
      unsettleDistantFiles(batch.getNode());
      delegations.release(batch.getNode());
      return;
    }
    returnInodes(batch);
    for (long inode : batch.getReturnedList()) {
      if (delegations.holder(inode) == batch.getNode()) {
        if (batch.getUnused()) {
          DirectoryTree.whole(inodes, topOf(inode)).numbers().forEach(delegations::remove);
        }
        returned(inode);
      }
    }
  }

  /** The node may have written files of other homes, and the opens are lost with its journal. */
  private void unsettleDistantFiles(int node) {
    if (!delegations.mayHaveLostCommands(node)) {
      return;
    }
    for (long id : delegations.of(node).filter(delegations::isHeldSingly).toArray()) {
      Inode file = inodes.get(id);
      if (file.home() != 0 && file.home() != node && !Seals.isSealed(file)) {
        inodes.touch(file);
        file.setAtHome(true);
      }
    }
  }

  /** The highest delegated directory above an inode. */
  private Directory topOf(long inode) {
    long found = inodes.find(inode) instanceof Directory ? inode : directoryOf(inode);
    Directory top = inodes.directory(found);
    while (delegations.isDelegated(top.parent) && !delegations.isHeldSingly(top.parent)) {
      top = inodes.directory(top.parent);
    }
    return top;
  }

  /** The delegated directory that has a name of this file. */
  private long directoryOf(long file) {
    return delegations
        .of(delegations.holder(file))
        .filter(
            id ->
                inodes.find(id) instanceof Directory directory
                    && !directory.visitAfter(0, entry -> entry.inode != file))
        .findFirst()
        .orElseThrow(() -> new RefusedException(Errno.ENOENT, "a file without a name"));
  }

  private void run(int node, Command command, int revision) {
    Reply reply = runner.apply(command, revision);
    if (reply.getErrno() != 0) {
      // Happens if the node's membership ended meanwhile, and with it what it had open.
      LOG.debug("{} of node {}: {}", command.getOperation(), node, reply.getDetail());
    } else if (isDelegatedWhenMade(command.getOperation(), revision)) {
      delegations.add(command.getNewInode(), node);
    }
  }

  /**
   * Other nodes learn the number of a new file without a look into its directory: as its home, when
   * it moves to them, or from a file handle.
   */
  private static boolean isDelegatedWhenMade(Operation operation, int revision) {
    return revision >= Revision.DELEGATES_NEW_FILES
        ? operation.hasCreate()
        : operation.getCreate().getType() == FileType.FILE_TYPE_DIRECTORY;
  }

  /**
   * The delegated inodes that have to be returned before this command can be applied; usually none.
   */
  List<Long> heldFor(Operation operation) {
    long locked = LockRights.lockedBy(operation);
    if (inodes.lockRights().holder(locked) != 0) {
      return List.of(LockRights.key(locked));
    }
    if (delegations.isEmpty()) {
      return List.of();
    }
    List<Long> held = new ArrayList<>();
    switch (operation.getOperationCase()) {
      case ACQUIRE -> held.addAll(heldWithin(operation.getAcquire()));
      case SALVAGE -> {
        add(held, InodeId.ROOT.value(), SalvageCommand.directoryOf(operation.getSalvage()));
        NamedInodes.of(operation).forEach(inode -> add(held, inode));
        operation
            .getSalvage()
            .getChangesList()
            .forEach(
                change ->
                    Footprint.of(inodes, change.getCommand().getOperation())
                        .forEach(inode -> add(held, inode)));
      }
      case ADD_LOCK_MARK -> {
        if (delegations.holder(locked) != operation.getAddLockMark().getNode()) {
          add(held, locked);
        }
      }
      case OPEN_FILES -> {} // it leaves out what is delegated
      case SET_QUOTA -> {} // the leader recalls everything below the directory afterwards
      default -> Footprint.of(inodes, operation).forEach(inode -> add(held, inode));
    }
    for (long directory : Footprint.between(inodes, operation)) {
      if (delegations.isHeldSingly(directory)) {
        held.add(directory);
      }
    }
    held.removeIf(inode -> delegations.permits(operation.getForwarded(), inode));
    return held;
  }

  /** The parts of a directory that the node has already, if it can get the whole. */
  private List<Long> heldWithin(Acquire acquire) {
    DirectoryTree tree =
        inodes.find(acquire.getDirectory()) instanceof Directory top
            ? DirectoryTree.delegableTo(acquire, inodes, top, true)
            : null;
    return tree == null
        ? List.of()
        : tree.directories().stream().filter(delegations::isDelegated).toList();
  }

  private void add(List<Long> held, long inode) {
    if (delegations.isDelegated(inode)) {
      held.add(inode);
    }
  }

  private void add(List<Long> held, long parent, ByteString name) {
    add(held, parent);
    if (inodes.find(parent) instanceof Directory directory) {
      Entry entry = directory.find(name);
      if (entry != null) {
        add(held, entry.inode);
      }
    }
  }
}
