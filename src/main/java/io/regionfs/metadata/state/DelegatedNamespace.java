package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.QuotaScope;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.proto.SnapshotMember;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The part of the namespace that is delegated to a node, for this node. It applies commands exactly
 * as the metadata service does later. Not safe for use by several threads.
 *
 * <p>A directory is here with all its names, but not always with their inodes.
 */
public final class DelegatedNamespace {
  private final int node;
  private final Namespace namespace = Namespace.withoutRoot();
  private final Inodes inodes = namespace.inodes();

  /** Inodes that commands here have removed, but that the service may still have. */
  private final Set<Long> removed = new HashSet<>();

  /** The directories from which files may be evicted. Those that say so need not be here. */
  private final Set<Long> evicting = new LinkedHashSet<>();

  private final BackupNeeds backups = new BackupNeeds(inodes);
  private final PrivateInodes privateInodes;

  /**
   * @param node the node to which the directories are delegated
   */
  public DelegatedNamespace(int node) {
    inodes.noteRemoved(removed);
    this.node = node;
    this.privateInodes = new PrivateInodes(inodes, node, evicting::contains);
    AddNode.Builder identity =
        AddNode.newBuilder().setKnowsLayouts(true).setRelease(ClusterVersion.LATEST);
    namespace
        .nodes()
        .restore(
            SnapshotMember.newBuilder()
                .setNode(node)
                .setIdentity(identity)
                .setLiving(true)
                .build());
  }

  /** Adds an inode without names in it, such as a directory that has just been made. */
  public void add(SnapshotInode inode) {
    InodeRecords.restore(namespace, inode);
    backups.added(inode.getId());
  }

  /** Adds existing inodes exactly as the service has them. None of them may be here. */
  public void add(DelegatedPart part) {
    part.getInodesList().forEach(this::add);
    part.getEntriesList().forEach(entries -> InodeRecords.restore(namespace, entries));
    for (SnapshotInode inode : part.getInodesList()) {
      noteNames(inode.getId());
    }
    // New files have to know their quota. The limits are the service's business.
    part.getLimitedList().forEach(id -> inodes.quotas().ofDirectory(id).maxInodes = Long.MAX_VALUE);
    evicting.addAll(part.getEvictingList());
    privateInodes.onAcquired(
        part.getInodesList().stream().map(one -> inodes.get(one.getId())).toList());
  }

  /** Files may have been added to this directory, which was here before them. */
  public void onFilesAdded(long directory) {
    noteNames(directory);
    privateInodes.recount(directory);
  }

  private void noteNames(long directory) {
    if (inodes.find(directory) instanceof Directory found) {
      inodes.noteNames(found);
    }
  }

  /** Takes what a forwarded command has made of a directory. Returns false if that is not told. */
  public boolean follow(long id, DelegatedPart changes) {
    Directory directory = inodes.directory(id);
    boolean told = false;
    for (int i = 0; i < changes.getInodesCount(); i++) {
      if (changes.getInodes(i).getId() == id) {
        directory.followNames(changes.getInodes(i));
        DirectoryEntry entry = changes.getEntries(i).getEntries(0);
        Runnable count = privateInodes.beforeChange(List.of(new ChangedName(id, entry.getName())));
        follow(directory, entry);
        count.run();
        told = true;
      }
    }
    return told;
  }

  private static void follow(Directory directory, DirectoryEntry now) {
    Entry before = directory.find(now.getName());
    if (now.getInode() != 0) {
      Entry entry = before != null ? before : directory.add(now.getName(), now.getInode());
      entry.inode = now.getInode();
      entry.setType(now.getType());
    } else if (before != null) {
      directory.remove(before);
    }
  }

  /** Inodes that are here, as the service would record them. */
  DelegatedPart record(List<Long> wanted) {
    return DelegatedRecords.of(inodes, wanted, 0);
  }

  public int node() {
    return node;
  }

  public PrivateInodes privateInodes() {
    return privateInodes;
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
    removed.forEach(evicting::remove);
    removed.forEach(privateInodes::forget);
    removed.clear();
  }

  /**
   * Whether the delegation serves as a lease on the inode: its attributes here are current, or this
   * node is the file's only writer.
   */
  public boolean isLeased(long inode) {
    return namespace.isSettled(inode) || namespace.isOnlyWriter(inode, node);
  }

  /** The command's {@link Footprint}, as far as it can be seen from here. */
  public List<Long> footprint(CommandDescription command) {
    List<Long> named = Footprint.of(inodes, command);
    List<Long> between = Footprint.between(inodes, command);
    return between.isEmpty() ? named : Stream.concat(named.stream(), between.stream()).toList();
  }

  public boolean movesDirectory(CommandDescription command) {
    return !Footprint.movedDirectories(inodes, command).isEmpty();
  }

  public boolean knowsAll(List<Long> footprint) {
    for (long inode : footprint) {
      if (!knows(inode)) {
        return false;
      }
    }
    return true;
  }

  /** Whether the outcome of the command depends only on its footprint. */
  public boolean isLocal(CommandDescription command) {
    ByteString xattr = command.operation().getSetXattr().getName();
    return command.is(Trait.DELEGABLE)
        && staysUnderItsRules(command)
        && !xattr.equals(PlacementXattrs.REPLICAS)
        && !xattr.equals(PlacementXattrs.STRIPE)
        && !EvictionRule.isChangedBy(command.operation());
  }

  /** Only the service knows whether another quota has room for what gets a name under it. */
  private boolean staysUnderItsRules(CommandDescription command) {
    if (command.target() == null || !holds(command.target().directory())) {
      return true;
    }
    long to = command.target().directory();
    if (command.source() == null) {
      Inode linked = inodes.find(command.subject());
      return linked == null || linked.quota == within(to);
    }
    long from = command.source().directory();
    return !holds(from)
        || (within(from) == within(to) && (evicts(from) == evicts(to) || !movesDirectory(command)));
  }

  public boolean evicts(long directory) {
    return evicting.contains(directory);
  }

  /** Whether the command makes or opens for writing what may be evicted. */
  public boolean isEvictable(CommandDescription command) {
    return !evicting.isEmpty()
        && (command.makesInode()
            ? evicting.contains(command.directories().get(0))
            : command.operation().getOpen().getWrite()
                && evicting.contains(directoryOf(command.subject())));
  }

  /** Whether the file has bytes at other hosts than this one and these. */
  public boolean hasBytesBeyond(long file, List<NodeId> hosts) {
    Inode inode = inodes.find(file);
    return inode != null
        && inode.home() != 0
        && !privateInodes.contains(file)
        && inode.layout().hosts().stream()
            .anyMatch(host -> host.value() != node && !hosts.contains(host));
  }

  public boolean isWritten(long file) {
    return namespace.isOnlyWriter(file, node);
  }

  /** The inode itself, unless it is a file that is known to be in a directory here. */
  public long directoryOf(long id) {
    Inode inode = inodes.find(id);
    return inode == null || inode.isDirectory() || inode.namedIn == null ? id : inode.namedIn.id;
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

  /** Whether the query can be answered from what is here. */
  public boolean covers(Query query) {
    return knows(Footprint.of(query));
  }

  public Reply query(Query query) {
    return namespace.query(query);
  }

  /** The files that a command may remove; see {@link EndangeredFiles}. */
  public List<Long> endangeredBy(CommandDescription command) {
    return EndangeredFiles.of(namespace, command);
  }

  /** Whether the inode is here and no command has opened it. */
  public boolean isClosed(long id) {
    Inode inode = inodes.find(id);
    return inode != null && inode.opens == null;
  }

  /** Applies a command. The caller has given it a time and, for a new inode, a number. */
  public Reply apply(Command command) {
    CommandDescription described = CommandDescription.of(command.getOperation());
    Runnable count = privateInodes.beforeChange(described.names());
    namespace.mutations().begin();
    Reply reply = namespace.applyDelegated(command, CommandRevision.LATEST);
    namespace.mutations().end();
    inodes.forgetDead();
    backups.added(command.getNewInode());
    if (isEvictable(described) && inodes.find(command.getNewInode()) instanceof Directory made) {
      evicting.add(made.id);
    }
    count.run();
    return reply;
  }

  /** As {@link Footprint#wayUp}. */
  public List<Long> wayUp(long directory) {
    return Footprint.wayUp(inodes, directory);
  }

  /** The nearest directory above this one that is not here, or else the root. */
  public long firstAbsentAbove(long directory) {
    List<Long> way = wayUp(directory);
    return way.getLast();
  }

  /** The parent of a directory that is here; 0 for any other inode. */
  public long parentOf(long directory) {
    return inodes.find(directory) instanceof Directory found ? found.parent : 0;
  }

  /** Those of the inodes that are here, each directory after the files in it. */
  public List<Long> withFiles(Collection<Long> wanted) {
    Set<Long> all = new LinkedHashSet<>();
    for (long id : wanted) {
      if (inodes.find(id) instanceof Directory directory) {
        directory.visitAfter(
            0,
            entry -> {
              if (entry.type() != FileType.FILE_TYPE_DIRECTORY && holds(entry.inode)) {
                all.add(entry.inode);
              }
              return true;
            });
      }
      if (holds(id)) {
        all.add(id);
      }
    }
    return List.copyOf(all);
  }

  /** Removes inodes that are not delegated any more. */
  public void remove(List<Long> leaving) {
    removed.forEach(evicting::remove);
    boolean counted = true;
    for (long id : leaving) {
      Inode inode = inodes.find(id);
      if (inode != null) {
        counted &= privateInodes.onLeaving(inode);
        inodes.lockMarks().endOfFile(id);
        namespace.nodes().closed(node, id);
        namespace.mutations().end();
        evicting.remove(id);
        inodes.leave(inode);
        Quota own = inodes.quotas().find(id);
        if (own != null) {
          inodes.quotas().remove(own);
        }
      }
    }
    if (!counted) {
      directories().forEach(privateInodes::recount);
    }
  }

  /** In ascending order. */
  public List<Long> directories() {
    return all(Inode::isDirectory);
  }

  public List<Long> all() {
    return all(inode -> true);
  }

  private List<Long> all(Predicate<Inode> wanted) {
    List<Long> all = new ArrayList<>();
    for (Inode one = inodes.table().after(0); one != null; one = inodes.table().after(one.id)) {
      if (wanted.test(one)) {
        all.add(one.id);
      }
    }
    return all;
  }
}
