package io.regionfs.metadata.delegation;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.DelegatedDirectories.Service;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Link;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Salvage;
import io.regionfs.proto.Salvaged;
import io.regionfs.proto.SalvagedChange;
import io.regionfs.proto.SalvagedFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deals with commands that came too late, because the service has released this node's directories.
 * Others may have changed the directories, so only those are applied that surviving bytes rely on.
 * The log lists them, and the service gives the files that they made new names. A backup of another
 * node's journal does the same with its backups of these files.
 */
final class RefusedJournal {
  private static final Logger LOG = LoggerFactory.getLogger(RefusedJournal.class);

  /** With the longest names, so many fit into one message. */
  private static final int FILES_AT_ONCE = 64;

  /** EIO: the root or one of the files is delegated to a node that is away. */
  private static final Set<Errno> PASSING =
      Set.of(Errno.ETIMEDOUT, Errno.ENOTCONN, Errno.EINTR, Errno.ENOSPC, Errno.EIO);

  private static final Set<OperationCase> CHANGES_OF_ACCESS =
      Set.of(
          OperationCase.SET_ATTRIBUTES,
          OperationCase.SET_XATTR,
          OperationCase.REMOVE_XATTR,
          OperationCase.RENAME,
          OperationCase.REMOVE);

  private static final Duration PAUSE = Duration.ofSeconds(5);

  private final Service service;
  private final int home;
  private final Function<InodeId, OptionalLong> allocatedBytes;
  private final boolean byBackup;

  /** A name in a directory. */
  private record Place(long parent, ByteString name) {}

  RefusedJournal(Service service, int home, OwnRegions regions) {
    this(service, home, regions::allocatedBytes, false);
  }

  private RefusedJournal(
      Service service, int home, Function<InodeId, OptionalLong> allocatedBytes, boolean byBackup) {
    this.service = service;
    this.home = home;
    this.allocatedBytes = allocatedBytes;
    this.byBackup = byBackup;
  }

  /**
   * @param backupBytes the memory of this host's backup of a file; empty if it has none
   */
  static RefusedJournal atBackup(
      Service service, int self, Function<InodeId, OptionalLong> backupBytes) {
    return new RefusedJournal(service, self, backupBytes, true);
  }

  /**
   * Repeating this does no harm.
   *
   * @param batches of one journal, at least one; the service may have applied the first commands
   * @return the number of the last command that was applied in time, if that is known
   * @throws FsException if it has to be repeated later
   */
  @CanIgnoreReturnValue
  OptionalLong salvage(List<Delegated> batches) {
    NavigableMap<Long, Command> refused = new TreeMap<>();
    for (Delegated batch : batches) {
      for (int i = 0; i < batch.getCommandsCount(); i++) {
        refused.put(batch.getFirst() + i, batch.getCommands(i));
      }
    }
    List<SalvagedFile> files = filesOf(refused);
    OptionalLong last = OptionalLong.empty();
    String directory = "";
    try {
      for (Salvage.Builder part : partsOf(refused, files)) {
        Salvaged done = send(batches.get(0), part);
        last = OptionalLong.of(done.getLast());
        done.getAppliedList().forEach(refused::remove);
        directory = done.getDirectory().isEmpty() ? directory : done.getDirectory();
      }
      report(refused, last.orElse(0), "was not applied");
    } catch (FsException e) {
      if (PASSING.contains(e.errno())) {
        throw e;
      }
      if (byBackup && e.errno() == Errno.ENOENT) {
        return last; // the node or another backup has sent everything
      }
      report(refused, last.orElse(0), "may not have been applied");
      if (!files.isEmpty()) {
        LOG.error(
            "The bytes of inodes {} stay in this host's memory directory, perhaps without a name: {}",
            files.stream().map(SalvagedFile::getInode).toList(),
            e.getMessage());
      }
    }
    if (!directory.isEmpty()) {
      LOG.error("The files that these changes made are in /{} of the filesystem", directory);
    }
    return last;
  }

  /** The same, but waits for absent nodes: until they return, or their directories are released. */
  long awaitSalvage(List<Delegated> batches) {
    while (true) {
      try {
        return salvage(batches).orElse(0);
      } catch (FsException e) {
        if (e.errno() != Errno.EIO) {
          throw e;
        }
        LOG.warn("The last files of this host cannot get their names yet: {}", e.detail());
      }
      service
          .environment()
          .sleep(PAUSE, FsException.interruptedWhile("files wait for their names"));
    }
  }

  /** At least one. The changes come first, because the files then show their last bytes. */
  private static List<Salvage.Builder> partsOf(
      NavigableMap<Long, Command> refused, List<SalvagedFile> files) {
    List<Long> written =
        files.stream()
            .filter(file -> !file.hasCreate())
            .map(SalvagedFile::getInode)
            .distinct()
            .toList();
    List<Salvage.Builder> parts = new ArrayList<>();
    int bytes = 0;
    for (Map.Entry<Long, Command> numbered : refused.entrySet()) {
      Command command = numbered.getValue();
      if (CHANGES_OF_ACCESS.contains(command.getOperation().getOperationCase())) {
        bytes += command.getSerializedSize();
        if (parts.isEmpty() || bytes > CommandQueue.BATCH_BYTES) {
          parts.add(Salvage.newBuilder().addAllWritten(written));
          bytes = command.getSerializedSize();
        }
        parts
            .get(parts.size() - 1)
            .addChanges(
                SalvagedChange.newBuilder().setNumber(numbered.getKey()).setCommand(command));
      }
    }
    for (int from = 0; parts.isEmpty() || from < files.size(); from += FILES_AT_ONCE) {
      parts.add(
          Salvage.newBuilder()
              .addAllFiles(files.subList(from, Math.min(files.size(), from + FILES_AT_ONCE))));
    }
    return parts;
  }

  private Salvaged send(Delegated refused, Salvage.Builder salvage) {
    salvage
        .setNode(refused.getNode())
        .setJournal(refused.getJournal())
        .setHome(home)
        .setByBackup(byBackup);
    return service.send(Operation.newBuilder().setSalvage(salvage)).getSalvaged();
  }

  /** The files here that the commands made or opened for writing, and that are not removed. */
  private List<SalvagedFile> filesOf(NavigableMap<Long, Command> refused) {
    List<SalvagedFile.Builder> files = new ArrayList<>();
    Map<Place, SalvagedFile.Builder> made = new HashMap<>();
    for (Map.Entry<Long, Command> numbered : refused.entrySet()) {
      Command command = numbered.getValue();
      Operation operation = command.getOperation();
      Create create = operation.getCreate();
      long inode =
          operation.getOpen().getWrite() ? operation.getOpen().getInode() : command.getNewInode();
      OptionalLong bytes =
          inode == 0 ? OptionalLong.empty() : allocatedBytes.apply(new InodeId(inode));
      if (byBackup && bytes.isEmpty() && operation.getOpen().getWrite()) {
        bytes = OptionalLong.of(0); // an older file may have its backups at other hosts
      }
      if (bytes.isPresent()) {
        SalvagedFile.Builder file =
            SalvagedFile.newBuilder()
                .setCommand(numbered.getKey())
                .setInode(inode)
                .setAllocatedBytes(bytes.getAsLong());
        files.add(file);
        if (operation.hasCreate()) {
          made.put(new Place(create.getParent(), create.getName()), file.setCreate(create));
        }
        if (create.hasLayout()) { // the file leaves the directory that asked for its copies
          file.getCreateBuilder().setReplicas(ProtoConversions.layout(create.getLayout()).wanted());
        }
      } else if (operation.hasRename()) {
        follow(operation.getRename(), made);
      }
    }
    return files.stream().map(SalvagedFile.Builder::build).toList();
  }

  /** Programs write under a temporary name, and users look for the final one. */
  private static void follow(Rename rename, Map<Place, SalvagedFile.Builder> made) {
    SalvagedFile.Builder file = made.remove(new Place(rename.getOldParent(), rename.getOldName()));
    if (file != null) {
      file.getCreateBuilder().setName(rename.getNewName());
      made.put(new Place(rename.getNewParent(), rename.getNewName()), file);
    }
  }

  private void report(NavigableMap<Long, Command> refused, long last, String fate) {
    for (Command command : refused.tailMap(last + 1).values()) {
      String change = describe(command);
      if (change != null) {
        LOG.error(
            "{} directories were released, so a change {}: {}",
            byBackup ? "Another host's" : "This host's",
            fate,
            change);
      }
    }
  }

  /** Null for a command that users do not miss. */
  private static @Nullable String describe(Command command) {
    Operation operation = command.getOperation();
    Create create = operation.getCreate();
    Link link = operation.getLink();
    Rename rename = operation.getRename();
    return switch (operation.getOperationCase()) {
      case CREATE ->
          "create "
              + name(create.getParent(), create.getName())
              + " as inode "
              + command.getNewInode();
      case LINK ->
          "link inode " + link.getInode() + " as " + name(link.getParent(), link.getName());
      case REMOVE ->
          "remove " + name(operation.getRemove().getParent(), operation.getRemove().getName());
      case RENAME ->
          "rename "
              + name(rename.getOldParent(), rename.getOldName())
              + " to "
              + name(rename.getNewParent(), rename.getNewName());
      case SET_ATTRIBUTES, SET_XATTR, REMOVE_XATTR ->
          "change attributes of inode " + CommandDescription.of(operation).subject();
      default -> null;
    };
  }

  private static String name(long parent, ByteString name) {
    return "'" + name.toStringUtf8() + "' in directory " + parent;
  }
}
