package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.FileAllowance;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Salvage;
import io.regionfs.proto.Salvaged;
import io.regionfs.proto.SalvagedChange;
import io.regionfs.proto.SalvagedFile;
import io.regionfs.proto.SetAttributes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Gives names to the files that a host made after the last command that the service has of it, when
 * the host returns after its directories were released. The files go to a new directory in the
 * root, because others may have used their names and directories since.
 *
 * <p>Bytes that the host wrote to older files have survived too. They must not show under a mode or
 * a name that a program had changed before, so these changes are applied late.
 *
 * <p>A backup of the journal that returns so late does the same, because the host may have lost its
 * memory. Whoever comes first becomes the home.
 */
public final class SalvageCommand {
  private static final int PRIVATE = 0700;
  private static final int PERMISSIONS = 0777;

  private final Inodes inodes;
  private final NameCommands names;
  private final DelegatedCommands.Runner runner;

  public SalvageCommand(Inodes inodes, NameCommands names, DelegatedCommands.Runner runner) {
    this.runner = runner;
    this.inodes = inodes;
    this.names = names;
  }

  /** Other users cannot guess the name, so they cannot have made the directory. */
  static ByteString directoryOf(Salvage salvage) {
    return ByteString.copyFromUtf8("lost+found-" + Long.toHexString(salvage.getJournal()));
  }

  /** The files exist already, so no quota refuses them. */
  public Reply run(Salvage salvage, CommandTime now) {
    Delegations delegations = inodes.delegations();
    long last =
        salvage.getByBackup()
            ? delegations.lastOfUnheard(salvage.getNode(), salvage.getJournal())
            : delegations.lastOfClosed(salvage.getNode(), salvage.getJournal());
    Salvaged.Builder result = Salvaged.newBuilder().setLast(last);
    inodes.quotas().enforce(false);
    try {
      applyChanges(salvage, result, now);
      for (SalvagedFile file : salvage.getFilesList()) {
        if (file.getCommand() > last && file.hasCreate()) {
          keep(salvage, file, now);
          result.setDirectory(directoryOf(salvage).toStringUtf8());
        } else if (file.getCommand() > last) {
          written(salvage, file);
        }
      }
    } finally {
      inodes.quotas().enforce(true);
    }
    return Reply.newBuilder().setSalvaged(result).build();
  }

  private void applyChanges(Salvage salvage, Salvaged.Builder result, CommandTime now) {
    Map<Long, Integer> widestModes = new HashMap<>();
    for (SalvagedChange change : salvage.getChangesList()) {
      Command command = change.getCommand();
      Inode file = change.getNumber() > result.getLast() ? fileOf(command.getOperation()) : null;
      if (file != null && mayOutlive(file, salvage)) {
        int widest = widestModes.computeIfAbsent(file.id, id -> widestMode(file, command));
        if (applyLate(command, now)) {
          result.addApplied(change.getNumber());
          restrict(file, widest, command, now);
        } else if (moveAside(file, command, salvage, now)) {
          result.setDirectory(directoryOf(salvage).toStringUtf8());
        }
      }
    }
  }

  private @Nullable Inode fileOf(Operation operation) {
    CommandDescription change = CommandDescription.of(operation);
    return change.names().isEmpty()
        ? change.inodes().stream().findFirst().map(inodes::find).orElse(null)
        : inodes.behind(change.names().get(0));
  }

  /** Whether the host may have written the file later. */
  private static boolean mayOutlive(Inode file, Salvage salvage) {
    return file.type() == FileType.FILE_TYPE_FILE
        && file.home() == salvage.getHome()
        && (file.isAtHome() || salvage.getWrittenList().contains(file.id));
  }

  /** If another host has changed the file since, it may have taken permissions away. */
  private static int widestMode(Inode file, Command change) {
    return file.ctime() > Math.max(ProtoConversions.nanos(change.getStamp()), file.writtenAt())
        ? file.mode()
        : -1;
  }

  private void restrict(Inode file, int widestMode, Command change, CommandTime now) {
    if ((file.mode() & ~widestMode) != 0) {
      var chmod = SetAttributes.newBuilder().setInode(file.id).setMode(file.mode() & widestMode);
      var _ =
          applyLate(
              change.toBuilder()
                  .setOperation(Operation.newBuilder().setSetAttributes(chmod))
                  .build(),
              now);
    }
  }

  /** Destroys no file: the commands that would have given it another name may be lost. */
  private boolean applyLate(Command change, CommandTime now) {
    Command.Builder late = change.toBuilder();
    switch (change.getOperation().getOperationCase()) {
      case SET_ATTRIBUTES, SET_XATTR, REMOVE_XATTR -> {}
      case RENAME -> late.getOperationBuilder().getRenameBuilder().setFlags(Renames.NOREPLACE);
      default -> {
        return false;
      }
    }
    return runner.apply(late.build(), now.revision()).getErrno() == 0;
  }

  /** Takes away the name that the change would have taken, if any. */
  private boolean moveAside(Inode file, Command change, Salvage salvage, CommandTime now) {
    List<ChangedName> changedNames = CommandDescription.of(change.getOperation()).names();
    if (changedNames.isEmpty()) {
      return false;
    }
    ChangedName old = changedNames.get(0);
    Rename.Builder rename =
        Rename.newBuilder()
            .setOldParent(old.directory())
            .setOldName(old.name())
            .setNewParent(directory(salvage, now))
            .setNewName(nameOf(file.id, changedNames.getLast().name()));
    return applyLate(
        change.toBuilder().setOperation(Operation.newBuilder().setRename(rename)).build(), now);
  }

  private static ByteString nameOf(long inode, ByteString lastName) {
    ByteString name = ByteString.copyFromUtf8(inode + "-").concat(lastName);
    return name.substring(0, Math.min(name.size(), Name.MAX_BYTES));
  }

  private void keep(Salvage salvage, SalvagedFile file, CommandTime now) {
    if (file.getInode() <= InodeId.ROOT.value() || file.getInode() > inodes.lastId()) {
      throw new RefusedException(Errno.EINVAL, "inode " + file.getInode() + " was not reserved");
    }
    if (inodes.find(file.getInode()) != null) {
      return;
    }
    Create made = file.getCreate();

    Create create =
        Create.newBuilder()
            .setParent(directory(salvage, now))
            .setName(nameOf(file.getInode(), made.getName()))
            .setType(FileType.FILE_TYPE_FILE)
            .setMode(made.getMode() & ~made.getUmask() & PERMISSIONS)
            .setUid(made.getUid())
            .setGid(made.getGid())
            .setHome(salvage.getHome())
            .setReplicas(made.getReplicas())
            .build();
    Reply _ = names.create(create, file::getInode, now);
    written(salvage, file);
  }

  /** The directories that protected the files are not there, so this one is private. */
  private long directory(Salvage salvage, CommandTime now) {
    Directory root = inodes.directory(InodeId.ROOT.value());
    Entry known = root.find(directoryOf(salvage));
    if (known != null) {
      return known.inode;
    }
    Create create =
        Create.newBuilder()
            .setParent(root.id)
            .setName(directoryOf(salvage))
            .setType(FileType.FILE_TYPE_DIRECTORY)
            .setMode(PRIVATE)
            .setUid(root.uid)
            .setGid(root.gid)
            .build();
    return names.create(create, () -> inodes.nextId(0), now).getAttributes().getInode();
  }

  /** Only the home knows the size and the times. The leader asks it. */
  private void written(Salvage salvage, SalvagedFile written) {
    Inode file = inodes.find(written.getInode());
    if (file == null || file.layout().hasSeveralParts()) {
      return;
    }
    // After a fail-over, the new home has what was written. Otherwise others have replaced the
    // bytes.
    if (file.home() != salvage.getHome() && !file.layout().isReplicated()) {
      return;
    }
    inodes.touch(file);
    file.setAtHome(true);
    Quotas quotas = inodes.quotas();
    if (quotas.limitBytes(file) && written.getAllocatedBytes() > quotas.allowances().of(file)) {
      quotas.allow(file, FileAllowance.of(written.getAllocatedBytes(), false));
    }
  }
}
