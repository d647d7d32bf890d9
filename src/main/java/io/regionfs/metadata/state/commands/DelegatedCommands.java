package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.LockRights;
import io.regionfs.metadata.state.records.Opens;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Salvage;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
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
public final class DelegatedCommands {
  private static final Logger LOG = LoggerFactory.getLogger(DelegatedCommands.class);

  private final Inodes inodes;
  private final Delegations delegations;
  private final Supplier<OldLogReplay> old;
  private final Runner runner;

  /** Applies one command of a node by the rules of a revision. */
  @FunctionalInterface
  public interface Runner {
    Reply apply(Command command, int revision);
  }

  public DelegatedCommands(Inodes inodes, Runner runner, Supplier<OldLogReplay> old) {
    this.inodes = inodes;
    this.delegations = inodes.delegations();
    this.old = old;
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
      returnOfEarlierRun(batch, revision);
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
    returnTrees(batch);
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
    CommandDescription late = CommandDescription.of(operation);
    LongPredicate freed = id -> delegations.holder(id) != node && inodes.find(id) != null;
    if (Stream.concat(Footprint.of(inodes, late).stream(), Footprint.between(inodes, late).stream())
            .noneMatch(freed::test)
        && late.directories().stream().allMatch(id -> inodes.find(id) != null)) {
      return command;
    }
    if (late.is(Trait.LEASE_BOUND)) {
      return command.toBuilder().setOperation(without(operation, freed)).build();
    }
    throw closeJournal(node);
  }

  /** What is left of a lease-bound command that names a freed inode: the closes of other files. */
  private static Operation without(Operation operation, LongPredicate freed) {
    CloseFiles.Builder rest = CloseFiles.newBuilder();
    for (Close close : operation.getCloseFiles().getClosesList()) {
      if (!freed.test(close.getInode())) {
        rest.addCloses(close);
      }
    }
    return Operation.newBuilder().setCloseFiles(rest).build();
  }

  private RefusedException closeJournal(int node) {
    release(node);
    return new RefusedException(Errno.ENOENT, "the journal is closed");
  }

  /** The rest of the node's journal may have write sessions of any file that it holds. */
  private void release(int node) {
    if (delegations.mayHaveLostCommands(node)) {
      for (long id : delegations.of(node).toArray()) {
        Inode file = inodes.get(id);
        if (file.hasDataVersion() && !Seals.isSealed(file)) {
          inodes.touch(file);
          file.distrustDataVersion();
        }
      }
    }
    delegations.release(node);
  }

  private void returnTrees(Delegated batch) {
    if (batch.getReturnedCount() > 0) {
      old.get().returnTrees(batch);
    }
  }

  private void returnInodes(Delegated batch) {
    for (long inode : batch.getReturnedInodesList()) {
      if (delegations.holder(inode) == batch.getNode()) {
        delegations.remove(inode);
      }
    }
  }

  /** Delegates those of the chosen inodes that are still free. */
  public Reply acquire(AcquireInodes acquire, boolean living, long now) {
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

  public static boolean isFreeFor(AcquireInodes acquire, Inodes inodes, @Nullable Inode inode) {
    return inode != null
        && isFreeFor(acquire.getHolder().getNode(), inodes, inode)
        && (acquire.getReplicatesJournal() || !JournalBackupCommands.concern(inode))
        && (acquire.getTakesVital() || !isVital(inodes, inode));
  }

  /** Whether all hosts need the directory, so that a node gets it only after many changes. */
  public static boolean isVital(Inodes inodes, Inode inode) {
    return inode instanceof Directory directory
        && (isRoot(directory) || EvictionRule.of(inodes, directory).applies());
  }

  /** Whether neither another node nor the service has business with the inode. */
  public static boolean isFreeFor(int node, Inodes inodes, Inode inode) {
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
        && !CachedInodes.isCached(inode)
        && PlacementXattrs.stripe(inode).isEmpty()
        && !inode.layout().hasSeveralParts()
        && inodes.exports().find(inode.id) == null;
  }

  public static boolean isRoot(Directory directory) {
    return directory.parent == directory.id;
  }

  /** Directories of an earlier run, whose journal nobody has, are returned without one. */
  private void returnOfEarlierRun(Delegated batch, int revision) {
    if (batch.getIfAbsent() && batch.hasAllowances()) {
      inodes.quotas().hosts().end(batch.getNode());
    }
    if (batch.getAllReturned()) {
      unsettleFiles(batch.getNode(), revision);
      release(batch.getNode());
      return;
    }
    returnInodes(batch);
    returnTrees(batch);
  }

  /**
   * The node may have written files, and the opens are lost with its journal. Only the home can
   * tell the size of such a file. That matters for other homes, which outlive the node, and for a
   * file that seems empty, because its readers would not notice that its home is lost.
   */
  private void unsettleFiles(int node, int revision) {
    if (!delegations.mayHaveLostCommands(node)) {
      return;
    }
    for (long id : delegations.of(node).filter(delegations::isHeldSingly).toArray()) {
      Inode file = inodes.get(id);
      boolean seemsEmpty = file.shownSize() == 0 && revision >= CommandRevision.DOUBTS_EMPTY_FILES;
      if (file.home() != 0 && (file.home() != node || seemsEmpty) && !Seals.isSealed(file)) {
        inodes.touch(file);
        file.setAtHome(true);
      }
    }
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
    return revision >= CommandRevision.DELEGATES_NEW_FILES
        ? operation.hasCreate()
        : operation.getCreate().getType() == FileType.FILE_TYPE_DIRECTORY;
  }

  /**
   * The delegated inodes that have to be returned before this command can be applied; usually none.
   */
  public List<Long> heldFor(CommandDescription command) {
    long locked = command.is(Trait.LOCKS) ? command.subject() : 0;
    if (inodes.lockRights().holder(locked) != 0) {
      return List.of(LockRights.key(locked));
    }
    if (delegations.isEmpty()) {
      return List.of();
    }
    Operation operation = command.operation();
    List<Long> needed =
        switch (operation.getOperationCase()) {
          case ACQUIRE -> old.get().heldWithin(operation.getAcquire());
          case SALVAGE -> neededToSalvage(command);
          case ADD_LOCK_MARK ->
              delegations.holder(locked) == operation.getAddLockMark().getNode()
                  ? List.of()
                  : command.inodes();
          case OPEN_FILES -> List.of(); // it leaves out what is delegated
          case SET_QUOTA -> List.of(); // the leader recalls the directory's tree afterwards
          default -> Footprint.of(inodes, command);
        };
    List<Long> held = new ArrayList<>();
    for (long inode : needed) {
      if (delegations.isDelegated(inode)) {
        held.add(inode);
      }
    }
    for (long directory : Footprint.between(inodes, command)) {
      if (delegations.isHeldSingly(directory)) {
        held.add(directory);
      }
    }
    if (!held.isEmpty()) {
      held.removeIf(inode -> delegations.permits(operation.getForwarded(), inode));
    }
    return List.copyOf(held);
  }

  private List<Long> neededToSalvage(CommandDescription command) {
    Salvage salvage = command.operation().getSalvage();
    long root = InodeId.ROOT.value();
    Entry found = inodes.entry(new ChangedName(root, SalvageCommand.directoryOf(salvage)));
    List<Long> needed = new ArrayList<>(found == null ? List.of(root) : List.of(root, found.inode));
    needed.addAll(command.inodes());
    for (var change : salvage.getChangesList()) {
      needed.addAll(
          Footprint.of(inodes, CommandDescription.of(change.getCommand().getOperation())));
    }
    return needed;
  }
}
