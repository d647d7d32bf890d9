package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.commands.AllowanceCommands;
import io.regionfs.metadata.state.commands.CacheCommands;
import io.regionfs.metadata.state.commands.CacheWrites;
import io.regionfs.metadata.state.commands.CopyUpCommand;
import io.regionfs.metadata.state.commands.DelegatedCommands;
import io.regionfs.metadata.state.commands.EvictCommand;
import io.regionfs.metadata.state.commands.ExportCommands;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.commands.InodeCommands;
import io.regionfs.metadata.state.commands.JournalBackupCommands;
import io.regionfs.metadata.state.commands.LayoutCommands;
import io.regionfs.metadata.state.commands.NameCommands;
import io.regionfs.metadata.state.commands.OldLogReplay.Ability;
import io.regionfs.metadata.state.commands.QuotaCommands;
import io.regionfs.metadata.state.commands.Renames;
import io.regionfs.metadata.state.commands.SalvageCommand;
import io.regionfs.metadata.state.commands.Sessions;
import io.regionfs.metadata.state.legacy.LegacyCommands;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.FileCensus;
import io.regionfs.metadata.state.records.Fingerprint;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.LockRights;
import io.regionfs.metadata.state.records.MutationListener;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.QuotaCheck;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.AddReplica;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.Caller;
import io.regionfs.proto.Command;
import io.regionfs.proto.Dropped;
import io.regionfs.proto.EndLapsedWrites;
import io.regionfs.proto.EndSessions;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.FileRights;
import io.regionfs.proto.Found;
import io.regionfs.proto.JoinReply;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import io.regionfs.proto.SnapshotHeader;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The whole metadata as a deterministic state machine: names, inodes, opens, members, and the
 * replies that clients may ask for again. It reads no clock, draws no random number and never
 * waits, so every replica that applies the same commands in the same order has the same state and
 * gives the same replies. Not safe for use by several threads; see {@link MetaReplicaState}.
 */
public final class Namespace {
  private static final Reply NO_SESSION =
      FixedReplies.refusal(Errno.ESTALE, "the client has no session, or its session was ended")
          .toBuilder()
          .setNoSession(true)
          .build();

  private static final int MOST_RESERVED = 1_000_000;

  private final MutationListener mutations = new MutationListener();
  private final Inodes inodes = new Inodes(mutations);
  private final Nodes nodes = new Nodes(inodes);
  private final ReplyCache replyCache = new ReplyCache();
  private final ExportCommands exports = new ExportCommands(inodes, nodes, mutations);
  private final Seals seals = new Seals(inodes, nodes);
  private final Sessions sessions = new Sessions(inodes, nodes, this::legacy, exports, seals);
  private final LayoutCommands layouts = new LayoutCommands(inodes, nodes, this::legacy);
  private final InodeCommands inodeCommands = new InodeCommands(inodes, layouts, seals);
  private final QuotaCommands quotas = new QuotaCommands(inodes);
  private final AllowanceCommands allowances = new AllowanceCommands(inodes, nodes);
  private final NameCommands names =
      new NameCommands(inodes, nodes, sessions, inodeCommands, layouts, quotas);
  private final Renames renames = new Renames(inodes, quotas);
  private final CacheCommands caches = new CacheCommands(inodes, nodes, this::legacy);
  private final CacheWrites cacheWrites = new CacheWrites(inodes);
  private final CopyUpCommand copyUps = new CopyUpCommand(inodes, quotas, layouts);
  private final Queries queries = new Queries(inodes, exports, allowances);
  private final DelegatedCommands delegated =
      new DelegatedCommands(inodes, this::applyDelegated, this::legacy);
  private final JournalBackupCommands journalBackups =
      new JournalBackupCommands(inodes, nodes, sessions, delegated, this::legacy);
  private final ClusterIdentity cluster = new ClusterIdentity();
  private @Nullable LegacyCommands legacy;
  private long lastStamp;
  private long commands;

  /** Creates a namespace with an empty root. It belongs to no cluster yet. */
  public Namespace() {
    this(true);
  }

  private Namespace(boolean withRoot) {
    if (withRoot) {
      inodes.addRoot();
      mutations.end();
    }
  }

  /** Creates a namespace for {@link SnapshotReader} to fill. */
  static Namespace withoutRoot() {
    return new Namespace(false);
  }

  void restore(SnapshotHeader header) {
    lastStamp = header.getLastStamp();
    commands = header.getCommands();
    inodes.setLastId(header.getLastInode());
    nodes.restore(header.getLastNode(), header.getNodesVersion());
    cluster.restore(header.getClusterId(), header.getClusterVersion());
    inodes.quotas().setVersion(header.getQuotasVersion());
  }

  /**
   * Applies one command. If the client's sequence number shows that it was applied before, returns
   * the earlier reply.
   */
  public Reply apply(Command command) {
    mutations.begin();
    if (command.getClockStep() != 0) {
      nodes.clockStepped(command.getClockStep());
    }
    if (command.getOpensCount() > 0) {
      command.getOpensList().forEach(sessions::openIfPossible);
      mutations.end();
    }
    boolean repeatable = command.getClientId() != 0;
    if (repeatable) {
      Reply answer = answered(command.getClientId(), command.getSequence());
      if (answer != null) {
        return answer;
      }
      if (!replyCache.mayRun(command)) {
        return NO_SESSION;
      }
    }
    CommandDescription described = CommandDescription.of(command.getOperation());
    List<Long> held = delegated.heldFor(described);
    if (!held.isEmpty()) {
      return FixedReplies.delegated(held);
    }
    if (command.getOperation().hasLock()
        && legacy().needsNewVerdict(command.getOperation().getLock())) {
      return FixedReplies.delegated(
          List.of(LockRights.key(command.getOperation().getLock().getInode())));
    }
    commands++;
    CommandTime now =
        new CommandTime(ProtoConversions.nanos(command.getStamp()), command.getRevision())
            .after(lastStamp);
    lastStamp = now.nanos();
    Reply reply;
    try {
      reply = run(command, () -> inodes.nextId(command.getNewInode()), now);
    } catch (RefusedException refusal) {
      reply = FixedReplies.of(refusal);
    }
    if (reply.getErrno() == 0 && command.getOperation().hasCloses()) {
      reply = sessions.closeAfter(reply, command.getOperation().getCloses(), now);
    }
    mutations.end();
    if (command.getOperation().hasForwarded() && reply.getErrno() == 0) {
      reply = reply.toBuilder().setForwarded(DelegatedRecords.changedBy(inodes, described)).build();
    }
    reply = FixedReplies.asOf(command.getRevision(), reply);
    if (repeatable && !(command.getOperation().hasOpenSession() && reply.getErrno() != 0)) {
      replyCache.keep(command, MarkedFiles.showIn(reply, file -> false), lastStamp);
    }
    return reply;
  }

  /** Applies a command of a node, with the time and the inode number that the node gave it. */
  Reply applyDelegated(Command command, int revision) {
    inodes.quotas().enforce(false);
    try {
      return applyAsStamped(command, revision);
    } finally {
      inodes.quotas().enforce(true);
    }
  }

  private Reply applyAsStamped(Command command, int revision) {
    CommandTime now = new CommandTime(ProtoConversions.nanos(command.getStamp()), revision);
    lastStamp = Math.max(lastStamp, now.nanos()); // what follows is later
    try {
      return run(command, command::getNewInode, now);
    } catch (RefusedException refusal) {
      return FixedReplies.of(refusal);
    }
  }

  /**
   * @param newInode gives the number for an inode that the command makes
   */
  private Reply run(Command command, LongSupplier newInode, CommandTime now) {
    CacheWrites.Hiding hiding = cacheWrites.check(command.getOperation(), now);
    Reply reply = carryOut(command, newInode, now);
    if (hiding != null && reply.getErrno() == 0) {
      cacheWrites.apply(hiding);
    }
    return reply;
  }

  private Reply carryOut(Command command, LongSupplier newInode, CommandTime now) {
    Operation operation = command.getOperation();
    quotas.measured(operation.getMeasuredList());
    return switch (operation.getOperationCase()) {
      case CREATE -> names.create(operation.getCreate(), newInode, now);
      case LINK -> names.link(operation.getLink(), now);
      case REMOVE -> names.remove(operation.getRemove(), now);
      case RENAME -> renames.rename(operation.getRename(), now);
      case SET_ATTRIBUTES -> inodeCommands.setAttributes(operation.getSetAttributes(), now);
      case OPEN -> sessions.open(operation.getOpen(), now);
      case OPEN_FILES -> sessions.open(operation.getOpenFiles());
      case CLOSE -> sessions.close(operation.getClose(), now);
      case CLOSE_FILES -> sessions.close(operation.getCloseFiles(), now);
      case ADD_LOCK_MARK -> addLockMark(operation.getAddLockMark());
      case END_LOCK_MARKS -> {
        operation.getEndLockMarks().getMarksList().forEach(inodes.lockMarks()::end);
        yield FixedReplies.DONE;
      }
      case EXPORT_FILE -> exports.export(operation.getExportFile());
      case END_EXPORT -> exports.end(operation.getEndExport(), now);
      case SET_XATTR -> {
        if (EvictionRule.switchesOn(operation.getSetXattr()) && nodes.hasOldMember()) {
          legacy().require(Ability.EVICTION);
        }
        yield inodeCommands.setXattr(operation.getSetXattr(), now);
      }
      case REMOVE_XATTR -> inodeCommands.removeXattr(operation.getRemoveXattr(), now);
      case ADD_NODE -> addNode(operation.getAddNode(), now);
      case EXPIRE_NODE -> expireNode(operation.getExpireNode(), now);
      case END_LAPSED_WRITES -> endLapsedWrites(operation.getEndLapsedWrites());
      case FORGET_NODE -> forgetNode(operation.getForgetNode());
      case CHANGE_LAYOUT -> layouts.change(operation.getChangeLayout());
      case DROPPED -> dropped(operation.getDropped());
      case SETTLE -> sessions.settle(operation.getSettle(), now);
      case OPEN_SESSION -> openSession(command);
      case END_SESSIONS -> endSessions(operation.getEndSessions());
      case FOUND -> found(operation.getFound(), now);
      case ADD_REPLICA -> addReplica(operation.getAddReplica());
      case RAISE_VERSION -> {
        cluster.raiseVersion(operation.getRaiseVersion(), nodes);
        yield FixedReplies.DONE;
      }
      case DELEGATED -> journalBackups.run(operation.getDelegated(), now.revision());
      case RESERVE_INODES -> reserve(operation.getReserveInodes());
      case ACQUIRE_INODES -> {
        AcquireInodes chosen = operation.getAcquireInodes();
        yield delegated.acquire(chosen, nodes.isLiving(chosen.getHolder().getNode()), now.nanos());
      }
      case SET_QUOTA -> quotas.set(operation.getSetQuota());
      case REPAIR_QUOTAS -> QuotaCheck.run(inodes, true);
      case REQUEST_ALLOWANCE -> allowances.request(operation.getRequestAllowance());
      case CHANGE_CACHE ->
          operation.getChangeCache().getHides()
              ? cacheWrites.hide(operation.getChangeCache(), now)
              : caches.change(operation.getChangeCache(), newInode, now);
      case COPY_UP -> copyUps.apply(operation.getCopyUp(), now);
      case SALVAGE ->
          new SalvageCommand(inodes, names, this::applyAsStamped).run(operation.getSalvage(), now);
      case EVICT -> EvictCommand.run(inodes, operation.getEvict(), now);
      case MAKE_ROOM, LOST_BYTES, UNREADABLE, OPERATION_NOT_SET ->
          FixedReplies.refusal(Errno.EINVAL, "unknown operation");

      case LOCK,
          CANCEL_LOCK,
          END_LOCKS,
          TAKE_LOCK_RIGHT,
          RETURN_LOCK_RIGHT,
          MOVE_FILE,
          SET_COPIES,
          TAKE_HOME,
          ACQUIRE ->
          legacy().run(operation, now.nanos());
    };
  }

  /** Adds a node. Opens from before its restart end here, unless it has taken over its mount. */
  private Reply addNode(AddNode node, CommandTime now) {
    cluster.checkRelease(node);
    if (Nodes.isOld(node)) {
      legacy().checkJoin(node);
    }
    Nodes.Member member = nodes.add(node.toBuilder().clearResumption().build(), now);
    JoinReply.Builder joined = JoinReply.newBuilder().setNode(member.id());
    if (node.hasResumption()) {
      joined.setResumed(resume(member, node.getResumption()));
    } else {
      sessions.endAll(member.id());
    }
    return Reply.newBuilder().setJoined(joined).build();
  }

  private Resumed resume(Nodes.Member member, Resumption kept) {
    Resumed logged = sessions.resume(member, kept);
    if (!kept.getClaimsLocks()) {
      inodes.lockMarks().endOfNode(member.id());
      return logged;
    }
    Resumed.Builder resumed = inodes.lockMarks().resume(member.id(), kept, logged);
    if (legacy != null) {
      legacy.handOverLocks(member.id(), kept, resumed);
    }
    return resumed.build();
  }

  private Reply addLockMark(LockMark mark) {
    sessions.checkMember(mark.getNode());
    if (isGone(mark.getInode())) {
      throw new RefusedException(Errno.ESTALE, "inode " + mark.getInode() + " has ended");
    }
    inodes.lockMarks().add(mark);
    return FixedReplies.DONE;
  }

  /** Whether a living host has still to send the journal of a node. */
  public boolean awaitsJournalOf(int node) {
    return !journalBackups.awaited(node).isEmpty();
  }

  private Reply reserve(int count) {
    if (count <= 0 || count > MOST_RESERVED) {
      throw new RefusedException(Errno.EINVAL, count + " inode numbers");
    }
    return Reply.newBuilder()
        .setAttributes(Attributes.newBuilder().setInode(inodes.reserve(count)))
        .build();
  }

  private Reply expireNode(ExpireNode expiry, CommandTime now) {
    int node = expiry.getNode();
    boolean isSilent = !expiry.getLeft() && now.revision() >= CommandRevision.NOTES_SILENT_HOSTS;
    nodes.expire(node, isSilent, now.nanos());
    inodes.delegations().ended(node, inodes);
    sessions.endAll(node);
    if (expiry.getLeft()) {
      nodes.lapsedWrites().endAll(node);
    }
    exports.endAll(node, now);
    return FixedReplies.DONE;
  }

  private Reply endLapsedWrites(EndLapsedWrites end) {
    nodes.endLapsedWrites(end);
    return FixedReplies.DONE;
  }

  private Reply forgetNode(int id) {
    if (inodes.delegations().holdsAny(id)) {
      throw new RefusedException(
          Errno.EBUSY, "it may have changes of names that it did not report: release it first");
    }
    nodes.forget(id);
    return FixedReplies.DONE;
  }

  private Reply dropped(Dropped dropped) {
    inodes.dropped(dropped.getNode(), dropped.getInodesList());
    return FixedReplies.DONE;
  }

  /** Opens the client's session. The value of the reply is the cluster's id. */
  private Reply openSession(Command command) {
    if (command.getClientId() == 0) {
      throw new RefusedException(Errno.EINVAL, "a session needs the id of its client");
    }
    cluster.check(command.getOperation().getOpenSession().getClusterId());
    return clusterIdReply();
  }

  private Reply endSessions(EndSessions end) {
    replyCache.end(end.getClientsList());
    return FixedReplies.DONE;
  }

  /** Founds the cluster. Only the first call has an effect; every call returns the cluster's id. */
  private Reply found(Found found, CommandTime now) {
    if (!cluster.isFounded()) {
      cluster.found(found.getClusterId());
      Inode root = inodes.get(InodeId.ROOT.value());
      inodes.touch(root);
      inodes.quotas().ownerChanges(root, found.getUid());
      root.found(found.getUid(), found.getGid(), now);
    }
    return clusterIdReply();
  }

  private Reply clusterIdReply() {
    return Reply.newBuilder().setValue(ByteString.copyFromUtf8(cluster.id())).build();
  }

  private Reply addReplica(AddReplica replica) {
    cluster.add(replica);
    return FixedReplies.DONE;
  }

  /**
   * The reply to a command that the caller may not give, or whose directories have to be returned
   * before that is known. Null: the command can be applied. Changes nothing.
   */
  public @Nullable Reply refusal(Caller caller, CommandDescription command) {
    List<Long> held = delegated.heldFor(command);
    return held.isEmpty()
        ? CallerCheck.refusal(inodes, caller, command)
        : FixedReplies.delegated(held);
  }

  /** Answers a query about names and inodes. */
  public Reply query(Query query) {
    try {
      return switch (query.getQueryCase()) {
        case DELEGATED_PART -> DelegatedRecords.answer(inodes, query.getDelegatedPart());
        case FILE_COUNTS ->
            MarkedFiles.addTo(
                mutations.census().count(query.getFileCounts(), inodes, nodes), inodes);
        case CACHES_AFTER -> caches.list(query.getCachesAfter());
        case HIDDEN_NAMES -> CacheQueries.hiddenNames(inodes, query.getHiddenNames());
        case NEWER_FILES -> CacheQueries.newerFiles(inodes, query.getNewerFiles());
        case BLOCKED_PATHS -> BlockedTrees.list(inodes, nodes);
        case PATHS_OF -> InodePaths.of(query.getPathsOf(), inodes);
        case FILES_AT -> FileCensus.list(query.getFilesAt(), inodes);
        default -> queries.answer(query);
      };
    } catch (RefusedException refusal) {
      return FixedReplies.of(refusal);
    }
  }

  /** Only for the leader: the cookies of a delegation's holder may never be committed. */
  public Reply withNewNames(Query query, Reply reply) {
    return query.hasNamesAfter()
        ? reply.toBuilder().setNewNames(queries.newNames(query)).build()
        : reply;
  }

  /**
   * Finds files that nobody writes any more, but whose size and times only their home knows.
   *
   * @param from the first inode number to examine
   * @param count how many numbers to examine
   */
  public List<Unsettled> unsettled(long from, int count) {
    List<Unsettled> found = new ArrayList<>();
    for (long id = from; id < from + count; id++) {
      Inode inode = inodes.find(id);
      if (inode != null && sessions.awaitsSettling(inode)) {
        found.add(new Unsettled(id, inode.home()));
      }
    }
    return found;
  }

  /** The living hosts that a lapsed write of the node may still reach, apart from its own. */
  public List<Integer> hostsOfLapsedWrites(int node) {
    return nodes.lapsedWrites().filesOf(node).stream()
        .map(inodes::find)
        .filter(Objects::nonNull)
        .flatMap(file -> file.layout().hosts().stream())
        .map(NodeId::value)
        .distinct()
        .filter(host -> host != node && nodes.isLiving(host))
        .toList();
  }

  /** A file and its home. */
  public record Unsettled(long inode, int home) {}

  /**
   * Whether the inode exists and its attributes here are current. They are not while its home has
   * newer ones.
   */
  public boolean isSettled(long id) {
    Inode inode = inodes.find(id);
    return inode != null && !inode.isAtHome();
  }

  /** The inode that has the name; 0: none. */
  public long numberOf(ChangedName name) {
    Entry entry = inodes.entry(name);
    return entry == null ? 0 : entry.inode;
  }

  /** Empty if the inode is gone. */
  public Attributes attributesOf(long id) {
    Inode inode = inodes.find(id);
    return inode == null ? Attributes.getDefaultInstance() : inode.attributes();
  }

  public boolean isDirectory(long id) {
    return inodes.find(id) instanceof Directory;
  }

  /** As {@link Inode#lacksStores}; false if there is no such inode. */
  public boolean lacksStores(long id) {
    Inode inode = inodes.find(id);
    return inode != null && inode.lacksStores();
  }

  public boolean hasName(long id) {
    Inode inode = inodes.find(id);
    return inode != null && inode.links > 0;
  }

  /** Whether the inode has no name and no open any more. */
  public boolean isGone(long id) {
    return inodes.find(id) == null;
  }

  public boolean isSealed(long id) {
    Inode inode = inodes.find(id);
    return inode != null && Seals.isSealed(inode);
  }

  /** {@link Layout#NONE} unless the inode is a file. */
  public Layout layoutOf(long id) {
    Inode inode = inodes.find(id);
    return inode == null ? Layout.NONE : inode.layout();
  }

  /** Whether this node is the primary of a part of the file. */
  public boolean hasBytesAt(long id, int node) {
    Inode inode = inodes.find(id);
    return inode != null && inode.layout().roleOf(new NodeId(node)) == ReplicaSet.Role.PRIMARY;
  }

  /** Whether the inode is a sealed file or belongs to a cache, and so seldom changes. */
  public boolean isSealedOrCached(long id) {
    Inode inode = inodes.find(id);
    return inode != null && (CachedInodes.isCached(inode) || Seals.isSealed(inode));
  }

  /** Whether this node has the file open for writing, and no other one. */
  boolean isOnlyWriter(long id, int node) {
    Inode inode = inodes.find(id);
    return inode != null && inode.opens != null && inode.opens.onlyWriter() == node;
  }

  /** What a lease on a file allows the node; null if it may have none. */
  public @Nullable FileRights rightsOf(long file, int node) {
    return sessions.rightsOf(inodes.get(file), node);
  }

  /**
   * A checksum of the whole state. Replicas that applied the same commands have the same one. The
   * time to compute it does not grow with the number of inodes.
   */
  public long fingerprint() {
    Fingerprint print = new Fingerprint().add(lastStamp).add(commands).add(inodes.lastId());
    print.add(inodes.count()).add(mutations.sum());
    nodes.addTo(print);
    replyCache.addTo(print);
    cluster.addTo(print);
    inodes.exports().addTo(print);
    inodes.delegations().addTo(print);
    inodes.quotas().addTo(print);
    inodes.lockRights().addTo(print);
    inodes.lockMarks().addTo(print);
    inodes.hiddenNames().addTo(print);
    return print.value();
  }

  /** The largest inode number given so far. */
  public long lastInode() {
    return inodes.lastId();
  }

  /** The time of the last command, in nanoseconds since 1970. */
  public long lastStamp() {
    return lastStamp;
  }

  /** See {@link ClusterVersion}. */
  public int clusterVersion() {
    return ClusterVersion.inForce(cluster.version());
  }

  /** Empty until the cluster was founded. */
  public String clusterId() {
    return cluster.id();
  }

  /**
   * The id of the disk with which this replica of the metadata service first joined; 0 if it never
   * did.
   */
  public long knownDisk(int replica) {
    return cluster.disk(replica);
  }

  /** The clients that have a session. */
  public List<Long> clients() {
    return replyCache.clients();
  }

  public boolean hasSession(long client) {
    return replyCache.hasSession(client);
  }

  /** Returns the reply to this command if it was applied before, or else null. Changes nothing. */
  public @Nullable Reply answered(long clientId, long sequence) {
    Reply kept = replyCache.repeated(clientId, sequence);
    return kept == null ? null : MarkedFiles.showIn(kept, this::lacksStores);
  }

  /** What the last command changed; valid until the next one. */
  public ChangedInodes changes() {
    return mutations.changes();
  }

  MutationListener mutations() {
    return mutations;
  }

  LegacyCommands legacy() {
    if (legacy == null) {
      legacy = new LegacyCommands(inodes, nodes, sessions, layouts);
    }
    return legacy;
  }

  /** Whether the log, a snapshot or a journal has brought something that only old releases made. */
  public boolean hasMetOldEntries() {
    return legacy != null;
  }

  public HeldInodes held() {
    return new HeldInodes(inodes);
  }

  public QuotaHolders quotaHolders() {
    return new QuotaHolders(inodes, nodes);
  }

  public AllowanceCommands allowances() {
    return allowances;
  }

  ReplyCache replyCache() {
    return replyCache;
  }

  ClusterIdentity cluster() {
    return cluster;
  }

  public Inodes inodes() {
    return inodes;
  }

  public Nodes nodes() {
    return nodes;
  }

  /** The number of commands applied so far, without repetitions. */
  public long commands() {
    return commands;
  }

  /** Asserts what holds between any two commands. It reads the whole state. */
  public void checkInvariants() {
    inodes.lockMarks().checkInvariants(inodes, nodes);
    inodes.delegations().checkInvariants(inodes);
    inodes.hiddenNames().checkInvariants(inodes);
    inodes.quotas().allowances().checkInvariants(inodes);
    inodes.quotas().hosts().checkInvariants(inodes.delegations());
  }
}
