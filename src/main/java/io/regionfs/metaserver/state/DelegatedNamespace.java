package io.regionfs.metaserver.state;

import io.regionfs.meta.Revision;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Close;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Link;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.proto.SnapshotMember;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The part of the namespace that is delegated to a node, for this node. It applies commands exactly
 * as the metadata service does later. Not safe for use by several threads.
 *
 * <p>It consists of directories and everything in them: whoever holds a directory also holds the
 * directories below it. Only files with several names in different directories could break this, so
 * they are not made here.
 */
public final class DelegatedNamespace {
  private final int node;
  private final Namespace namespace = Namespace.withoutRoot();
  private final Inodes inodes = namespace.inodes();

  /** Inodes that commands here have removed, but that the service may still have. */
  private final Set<Long> removed = new HashSet<>();

  private final BackupNeeds backups = new BackupNeeds(inodes);

  /**
   * @param node the node to which the directories are delegated
   */
  public DelegatedNamespace(int node) {
    inodes.noteRemoved(removed);
    this.node = node;
    AddNode.Builder identity = AddNode.newBuilder().setKnowsLayouts(true);
    namespace
        .nodes()
        .restore(
            SnapshotMember.newBuilder()
                .setNode(node)
                .setIdentity(identity)
                .setLiving(true)
                .build());
  }

  /** Adds a directory that has just been made, and so is empty. */
  public void add(SnapshotInode directory) {
    InodeRecords.restore(namespace, directory);
    backups.added(directory.getId());
  }

  /**
   * Adds an existing directory with everything below it, exactly as the service has it. None of it
   * may be here.
   */
  public void add(DelegatedPart part) {
    part.getInodesList().forEach(inode -> InodeRecords.restore(namespace, inode));
    part.getEntriesList().forEach(entries -> InodeRecords.restore(namespace, entries));
    for (SnapshotInode inode : part.getInodesList()) {
      backups.added(inode.getId());
      if (inodes.find(inode.getId()) instanceof Directory directory) {
        inodes.noteNames(directory);
      }
    }
    // New files have to know their quota. The limits are the service's business.
    part.getLimitedList().forEach(id -> inodes.quotas().ofDirectory(id).maxInodes = Long.MAX_VALUE);
  }

  /** What is here of a directory and below it, as the service would record it. */
  DelegatedPart record(long directory) {
    return DirectoryTree.whole(inodes, inodes.directory(directory)).record(inodes.quotas());
  }

  public BackupNeeds backups() {
    return backups;
  }

  public int count() {
    return inodes.count();
  }

  public boolean holds(long inode) {
    return inodes.find(inode) != null;
  }

  /**
   * Whether the service does not know better than this part what the inode is, or that it is gone.
   */
  public boolean knows(long inode) {
    return holds(inode) || removed.contains(inode);
  }

  /** The service has carried out all commands. */
  public void committed() {
    removed.clear();
  }

  /**
   * Whether the delegation serves as a lease on the inode: its attributes here are current, or this
   * node is the only writer of another host's file.
   */
  public boolean isLeased(long inode) {
    return namespace.isSettled(inode)
        || (namespace.isOnlyWriter(inode, node) && !namespace.hasBytesAt(inode, node));
  }

  /** Whether the command concerns only what is here. */
  public boolean covers(Operation operation) {
    return switch (operation.getOperationCase()) {
      case CREATE -> covers(operation.getCreate());
      case LINK -> covers(operation.getLink());
      case REMOVE -> knows(operation.getRemove().getParent());
      case RENAME -> covers(operation.getRename());
      case SET_ATTRIBUTES -> knows(operation.getSetAttributes().getInode());
      case SET_XATTR ->
          knows(operation.getSetXattr().getInode())
              && !operation.getSetXattr().getName().equals(PlacementXattrs.REPLICAS)
              && !operation.getSetXattr().getName().equals(PlacementXattrs.STRIPE)
              && !EvictionRule.isAttribute(operation.getSetXattr().getName());
      case REMOVE_XATTR ->
          knows(operation.getRemoveXattr().getInode())
              && !EvictionRule.isAttribute(operation.getRemoveXattr().getName());
      case OPEN -> knows(operation.getOpen().getInode());
      case CLOSE -> knows(operation.getClose().getInode());
      case CLOSE_FILES ->
          operation.getCloseFiles().getClosesList().stream()
              .map(Close::getInode)
              .allMatch(this::knows);
      case SETTLE -> knows(operation.getSettle().getInode());
      case LOCK -> knows(operation.getLock().getInode());
      case CANCEL_LOCK -> knows(operation.getCancelLock().getInode());
      case END_LOCKS -> knows(operation.getEndLocks().getInode());
      default -> false;
    };
  }

  /** Whether a new file is striped depends on other nodes, which only the service knows. */
  private boolean covers(Create create) {
    return knows(create.getParent())
        && !create.hasExporter()
        && create.getLayout().getPartsCount() <= 1;
  }

  /** The first name of a file may be given here, but no further ones. */
  private boolean covers(Link link) {
    Inode inode = inodes.find(link.getInode());
    return knows(link.getParent())
        && inode != null
        && inode.links == 0
        && staysUnder(inode.quota, link.getParent());
  }

  private boolean covers(Rename rename) {
    return knows(rename.getOldParent())
        && knows(rename.getNewParent())
        && (!holds(rename.getOldParent())
            || staysUnder(within(rename.getOldParent()), rename.getNewParent()));
  }

  /** Only the service knows whether another quota has room for what gets a name under it. */
  private boolean staysUnder(long quota, long parent) {
    return !holds(parent) || within(parent) == quota;
  }

  private long within(long directory) {
    return inodes.find(directory) instanceof Directory found ? inodes.quotas().within(found) : 0;
  }

  /** The quotas that a new inode counts for. */
  public QuotaScope scopeOf(Create create) {
    return new QuotaScope(within(create.getParent()), create.getUid());
  }

  /** The quotas that an inode counts for; null if the inode is not here. */
  public @Nullable QuotaScope scopeOf(long id) {
    Inode inode = inodes.find(id);
    return inode == null ? null : new QuotaScope(inode.quota, inode.uid);
  }

  /** The directories in which a command changes names. */
  public static List<Long> directoriesIn(Operation operation) {
    return switch (operation.getOperationCase()) {
      case CREATE -> List.of(operation.getCreate().getParent());
      case LINK -> List.of(operation.getLink().getParent());
      case REMOVE -> List.of(operation.getRemove().getParent());
      case RENAME ->
          Stream.of(operation.getRename().getOldParent(), operation.getRename().getNewParent())
              .distinct()
              .toList();
      default -> List.of();
    };
  }

  /**
   * The directories here that this command names or whose files it names. If it is not {@link
   * #covers covered}, they have to be returned before the service can carry it out.
   */
  public List<Long> namedBy(Operation operation) {
    List<Long> named = new ArrayList<>();
    NamedInodes.of(operation).forEach(inode -> add(named, inode));
    return named;
  }

  /** The directories that have to be returned so that others can use this inode. */
  public List<Long> directoriesOf(long inode) {
    List<Long> found = new ArrayList<>();
    add(found, inode);
    return found;
  }

  private void add(List<Long> named, long id) {
    Inode inode = inodes.find(id);
    if (inode instanceof Directory) {
      named.add(id);
    } else if (inode != null && inode.links == 0) {
      named.addAll(directories()); // it leaves with any of them
    } else if (inode != null) {
      inodes.forEachNameOf(inode, (directory, entry) -> named.add(directory.id));
    }
  }

  /** Whether the query can be answered from what is here. */
  public boolean covers(Query query) {
    return knows(NamedInodes.of(query));
  }

  public Reply query(Query query) {
    return namespace.query(query);
  }

  /** The files that a command may remove; see {@link EndangeredFiles}. */
  public List<Long> endangeredBy(Operation operation) {
    return EndangeredFiles.mayExist(operation)
        ? EndangeredFiles.of(namespace, operation)
        : List.of();
  }

  /** Whether the inode is here and no command has opened it. */
  public boolean isClosed(long id) {
    Inode inode = inodes.find(id);
    return inode != null && inode.opens == null;
  }

  /** Applies a command. The caller has given it a time and, for a new inode, a number. */
  public Reply apply(Command command) {
    namespace.mutations().begin();
    Reply reply = namespace.applyDelegated(command, Revision.LATEST);
    namespace.mutations().end();
    inodes.forgetDead();
    backups.added(command.getNewInode());
    return reply;
  }

  /** The waiting requests for locks that the last command granted. */
  public List<FileLock> granted() {
    return namespace.changes().granted();
  }

  /**
   * A directory with the directories above it that are here. They can only be returned together.
   */
  public List<Long> withAncestors(long directory) {
    List<Long> all = new ArrayList<>();
    long id = directory;
    while (inodes.find(id) instanceof Directory found) {
      all.add(id);
      id = found.parent;
    }
    return all;
  }

  /** The parent of a directory that is here; 0 for any other inode. */
  public long parentOf(long directory) {
    return inodes.find(directory) instanceof Directory found ? found.parent : 0;
  }

  /** The files that are open and have no name. They leave with any directory. */
  public List<Long> nameless() {
    return inodes.nameless();
  }

  /**
   * The inodes that leave with directories: the directories themselves, the files in them, and all
   * files without a name that are open.
   */
  public List<Long> leavingWith(Collection<Long> directories) {
    Set<Long> leaving = new LinkedHashSet<>();
    for (long directory : directories) {
      if (inodes.find(directory) instanceof Directory found) {
        leaving.add(directory);
        found.visitAfter(0, entry -> isDirectory(entry.inode) || addTo(leaving, entry.inode));
      }
    }
    leaving.addAll(nameless());
    return List.copyOf(leaving);
  }

  private boolean isDirectory(long inode) {
    return inodes.find(inode) instanceof Directory;
  }

  /** Returns true, also if it was there. */
  private static boolean addTo(Set<Long> inodes, long inode) {
    inodes.add(inode);
    return true;
  }

  /** Removes inodes that are not delegated any more. */
  public void remove(List<Long> leaving) {
    for (long id : leaving) {
      Inode inode = inodes.find(id);
      if (inode != null) {
        inodes.leave(inode);
        Quota own = inodes.quotas().find(id);
        if (own != null) {
          inodes.quotas().remove(own);
        }
      }
    }
  }

  /** All directories, in ascending order. */
  public List<Long> directories() {
    List<Long> all = new ArrayList<>();
    for (Inode one = inodes.table().after(0); one != null; one = inodes.table().after(one.id)) {
      if (one instanceof Directory) {
        all.add(one.id);
      }
    }
    return all;
  }
}
