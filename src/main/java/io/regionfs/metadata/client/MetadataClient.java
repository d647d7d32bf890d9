package io.regionfs.metadata.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.AllowanceService;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.metadata.EvictionCalls;
import io.regionfs.metadata.Export;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.QuotaLimits;
import io.regionfs.metadata.QuotaReport;
import io.regionfs.metadata.ReadReports;
import io.regionfs.metadata.Requester;
import io.regionfs.metadata.VersionGate;
import io.regionfs.metadata.WaitingCloses;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.BlockedPaths;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.ChangeCache;
import io.regionfs.proto.CopiedBytes;
import io.regionfs.proto.CopyUp;
import io.regionfs.proto.DeadInodesQuery;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.Evictable;
import io.regionfs.proto.EvictingDirectory;
import io.regionfs.proto.FileCountsQuery;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FilesAtQuery;
import io.regionfs.proto.HiddenNameList;
import io.regionfs.proto.HiddenNamesQuery;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.ListedCache;
import io.regionfs.proto.NewerFiles;
import io.regionfs.proto.NewerFilesQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.QuotasChecked;
import io.regionfs.proto.Removal;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.ServiceReport;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Calls the replicas of the metadata service and caches their answers.
 *
 * <ul>
 *   <li>It caches answers only while a {@link RecallHandler} and a {@link Membership} exist for it,
 *       and only as long as the service's leases allow.
 *   <li>Opening a file needs a {@link Membership}, which sets the node that this client speaks for.
 * </ul>
 */
public final class MetadataClient implements Metadata {
  /** Half of what an extended attribute holds. */
  private static final int NEW_NAMES_BYTES = 32 << 10;

  private static final int LISTED_BYTES = RpcTransport.MAX_CALL_BYTES / 2;

  /** Short, because an older list of nodes can be used while the service does not answer. */
  private static final Duration NODES_DEADLINE = Duration.ofSeconds(1);

  private static final Ping PING = Ping.getDefaultInstance();

  private final Environment environment;
  private final LeaderCalls calls;
  private final NodeCache cache;
  private final FileLeases fileLeases;
  private final Commands commands;
  private final CachedQueries queries;

  private final LockCalls locks;
  private final EvictionCalls evictions;

  private final KnownNodes known;

  /**
   * Calls only these replicas, even if they name another one as their leader. The caller closes
   * them.
   */
  public MetadataClient(
      Environment environment, List<RpcClient> replicas, MetadataClientOptions options) {
    this(environment, KnownMetaReplicas.of(replicas), options);
  }

  /** The caller closes the replicas, after this client. */
  public MetadataClient(
      Environment environment, KnownMetaReplicas replicas, MetadataClientOptions options) {
    this.environment = environment;
    this.cache = new NodeCache(environment);
    this.queries =
        new CachedQueries(cache, this::answerUnderLease, inode -> delegated().holds(inode));
    this.fileLeases = new FileLeases(cache, queries);
    this.evictions = new EvictionCalls(environment, this::callBehindJournal);
    this.known = new KnownNodes(environment, this::tryToListNodes, this::nodes);
    this.calls = new LeaderCalls(environment, replicas, options);
    this.commands = new Commands(environment, calls, cache, fileLeases);
    this.locks = new LockCalls(environment, commands, calls, cache);
  }

  private Reply call(Operation.Builder operation) {
    return calls.command(commands.request().setOperation(operation));
  }

  /** The leader can choose only among the files that it has heard of. */
  private Reply callBehindJournal(Operation.Builder operation) {
    sync();
    return call(operation);
  }

  private Reply answer(Query.Builder query) {
    Reply own = commands.delegated().answer(query);
    return own == null ? calls.answer(commands.request().setQuery(query)) : own;
  }

  /** No later leader shows a change while this node's lease lasts, which saves the barrier. */
  private Reply answerUnderLease(Query.Builder query) {
    Reply own = query.getList().getForLeases() ? null : commands.delegated().answer(query);
    if (own != null) {
      return own;
    }
    NodeCache.Question asked = cache.question();
    long term = cache.leaseTermSince(asked);
    Request.Builder request = commands.request().setQuery(query).setLeaseTerm(term);
    Reply reply = calls.answer(request);
    return term == 0 || cache.leaseTermSince(asked) == term
        ? reply
        : calls.answer(request.clearLeaseTerm());
  }

  @Override
  public void recall(InodeId directory) {
    // The caller's next lookup gets any refusal, too.
    var _ = answer(Query.newBuilder().setAttributesOf(directory.value()).setRecalls(true));
  }

  @Override
  public Attributes lookup(InodeId parent, Name name) {
    Attributes found = queries.lookup(parent, name);
    commands.delegated().onFound(parent, found.inode());
    return found;
  }

  @Override
  public Attributes attributes(InodeId inode) {
    return queries.attributes(inode);
  }

  @Override
  public boolean wasAbsent(InodeId parent, Name name) {
    return cache.filters().wasAbsent(parent, name);
  }

  @Override
  public @Nullable InodeId cachedChild(InodeId parent, Name name) {
    return queries.child(parent, name);
  }

  @Override
  public boolean isDelegated(InodeId file) {
    return commands.delegated().mayCache(file) && cache.leasedNanos() > 0;
  }

  @Override
  public boolean isHeld(InodeId inode) {
    return cache.find(inode, CachedInode::holding) != null;
  }

  @Override
  public @Nullable FileLease holding(InodeId file) {
    return fileLeases.of(file, commands.delegated());
  }

  @Override
  public void carry(WaitingCloses closes) {
    commands.carry(closes);
  }

  @Override
  public DirectoryPage list(InodeId directory, long afterCookie) {
    DirectoryPage page = queries.list(directory, afterCookie);
    page.entries().forEach(entry -> commands.delegated().onFound(directory, entry.inode()));
    return page;
  }

  @Override
  public DirectoryPage listNew(InodeId directory, long afterCookie) {
    ListQuery list =
        ListQuery.newBuilder()
            .setDirectory(directory.value())
            .setAfterCookie(afterCookie)
            .setMaxBytes(NEW_NAMES_BYTES)
            .setOnlyNew(true)
            .build();
    return ProtoConversions.page(ask(Query.newBuilder().setList(list)).getPage());
  }

  @Override
  public List<HiddenName> hiddenNames(InodeId directory, int known) {
    var query = HiddenNamesQuery.newBuilder().setDirectory(directory.value()).setKnown(known);
    HiddenNameList page = ask(Query.newBuilder().setHiddenNames(query)).getHiddenNames();
    List<HiddenName> names = new ArrayList<>();
    for (int i = 0; i < page.getNamesCount(); i++) {
      String name = page.getNames(i).toString(StandardCharsets.ISO_8859_1);
      names.add(new HiddenName(name, page.getVersions(i)));
    }
    return names;
  }

  @Override
  public long countNewerAtOrigins(InodeId directory, Instant since) {
    var rest =
        NewerFilesQuery.newBuilder()
            .setDirectory(directory.value())
            .setSince(ProtoConversions.time(since));
    long files = 0;
    do {
      NewerFiles counted = ask(Query.newBuilder().setNewerFiles(rest)).getNewerFiles();
      files += counted.getFiles();
      rest.setAfter(counted.getGoesOnAfter());
    } while (rest.getAfter() != 0);
    return files;
  }

  /** The kernel has not asked for the change. So this node is recalled like any other. */
  @Override
  public void copyUpLink(InodeId link) {
    commands.send(Operation.newBuilder().setCopyUp(CopyUp.newBuilder().setOriginal(link.value())));
  }

  @Override
  public Attributes beginCopyUp(InodeId file, long bytes) {
    var attempt = CopiedBytes.newBuilder().setAllocatedBytes(bytes);
    return attributes(commands.send(Operations.copyUp(file, attempt), file));
  }

  @Override
  public void copyUp(InodeId file, Layout filled, long size, long allocatedBytes) {
    var copied = CopiedBytes.newBuilder().setLayout(ProtoConversions.layout(filled));
    commands.send(
        Operations.copyUp(file, copied.setSize(size).setAllocatedBytes(allocatedBytes)), file);
  }

  @Override
  public List<InodeId> listedWith(InodeId file) {
    return queries.listedWith(file);
  }

  @Override
  public void reportReads(List<Read> reads) {
    Map<Boolean, List<Read>> delegated =
        reads.stream()
            .collect(Collectors.partitioningBy(read -> commands.delegated().holds(read.inode())));
    for (List<Read> some : delegated.values()) {
      if (!some.isEmpty()) {
        cache.accessed(commands.send(ReadReports.of(some)).getAccessTimesList());
      }
    }
  }

  @Override
  public byte[] readLink(InodeId symlink) {
    return queries.readLink(symlink);
  }

  @Override
  public Attributes create(NewInode inode) {
    Reply reply =
        inode.open()
            ? commands.sendAsMember(inode::operation, inode.parent())
            : commands.send(inode.operation(NodeId.NONE), inode.parent());
    Attributes made = attributes(reply);
    evictions.learn(reply, inode.parent(), made.inode());
    return made;
  }

  @Override
  public Attributes link(InodeId inode, InodeId parent, Name name) {
    return attributes(commands.send(Operations.link(inode, parent, name), inode, parent));
  }

  @Override
  public Removal unlink(InodeId parent, Name name) {
    return remove(parent, name, false);
  }

  @Override
  public void rmdir(InodeId parent, Name name) {
    remove(parent, name, true);
  }

  private Removal remove(InodeId parent, Name name, boolean directory) {
    Operation.Builder remove = Operations.remove(parent, name, directory);
    return removal(commands.send(remove, parent, queries.child(parent, name)));
  }

  @Override
  public Removal rename(
      InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags) {
    return removal(
        commands.send(
            Operations.rename(oldParent, oldName, newParent, newName, flags),
            oldParent,
            newParent,
            queries.child(oldParent, oldName),
            queries.child(newParent, newName)));
  }

  @Override
  public Attributes setAttributes(InodeId inode, AttributeChange change) {
    if (change.size() != null) {
      throw new IllegalArgumentException("the size is set at the region's home");
    }
    return attributes(commands.send(Operations.setAttributes(inode, change), inode));
  }

  @Override
  public Attributes open(InodeId inode, boolean write) {
    return open(inode, write, 0);
  }

  @Override
  public Attributes openMapped(InodeId inode) {
    Attributes before = open(inode, true, calls.incarnation());
    sync(); // a delegated directory's journal would be lost with this node
    return before;
  }

  private Attributes open(InodeId inode, boolean write, long mapper) {
    calls.awaitCloses(inode);
    Reply reply =
        commands.sendAsMember(
            node -> Operations.open(inode, node, write, mapper), write ? inode : null);
    if (write) {
      evictions.learn(reply, inode);
    }
    return attributes(reply);
  }

  @Override
  public @Nullable Attributes openUnderLease(InodeId file) {
    return fileLeases.open(file, commands.delegated());
  }

  @Override
  public boolean closeUnderLease(InodeId file) {
    return fileLeases.close(file);
  }

  @Override
  public void onDoubtfulOpens(Consumer<List<InodeId>> listener) {
    fileLeases.listen(listener);
  }

  @Override
  public boolean closeWrite(InodeId inode, @Nullable RegionStat stat) {
    Operation.Builder close = Operations.closeWrite(inode, commands.self(), stat);
    return !commands.send(close, inode).getAttributes().getAtHome();
  }

  @Override
  public Closed close(InodeId inode, @Nullable RegionStat stat) {
    Operation.Builder close = Operations.close(inode, commands.self(), stat);
    Reply reply = commands.send(close, stat != null ? inode : null);
    return new Closed(removal(reply), reply.getRemoval().getAtHome());
  }

  @Override
  public List<Removal> closeAll(List<Closing> closings) {
    Map<Boolean, List<Closing>> delegated =
        closings.stream()
            .collect(Collectors.partitioningBy(one -> commands.delegated().holds(one.inode())));
    return delegated.values().stream()
        .filter(some -> !some.isEmpty())
        .flatMap(some -> closeTogether(some).stream())
        .toList();
  }

  private List<Removal> closeTogether(List<Closing> closings) {
    InodeId[] changed =
        closings.stream()
            .filter(one -> one.stat() != null)
            .map(Closing::inode)
            .toArray(InodeId[]::new);
    Reply reply = commands.send(Operations.closeFiles(closings, commands.self()), changed);
    return reply.getRemovals().getRemovalsList().stream().map(ProtoConversions::removal).toList();
  }

  @Override
  public byte[] xattr(InodeId inode, byte[] name) {
    return queries.xattr(inode, ByteString.copyFrom(name));
  }

  @Override
  public List<byte[]> xattrNames(InodeId inode) {
    return queries.xattrNames(inode);
  }

  @Override
  public void setXattr(InodeId inode, byte[] name, byte[] value, int flags) {
    commands.send(Operations.setXattr(inode, name, value, flags), inode);
  }

  @Override
  public void removeXattr(InodeId inode, byte[] name) {
    commands.send(Operations.removeXattr(inode, name), inode);
  }

  @Override
  public void lock(InodeId inode, Lock lock, boolean wait, LongConsumer onQueued) {
    locks.lock(inode, lock, wait, onQueued);
  }

  @Override
  public boolean grantsLocks(InodeId inode) {
    return locks.grantsLocks(inode);
  }

  /** The locks that this node's programs hold or wait for. Does not wait. */
  public List<OwnLock> ownLocks() {
    return locks.all();
  }

  @Override
  public void onLocksLost(Runnable listener) {
    locks.onLocksLost(listener);
  }

  @Override
  public void beforeLockRefusals(Consumer<InodeId> task) {
    locks.beforeLockRefusals(task);
  }

  @Override
  public void unlock(InodeId inode, Lock lock) {
    locks.unlock(inode, lock);
  }

  @Override
  public @Nullable Lock conflicting(InodeId inode, Lock lock) {
    return locks.conflicting(inode, lock, this::ask);
  }

  @Override
  public @Nullable Export export(InodeId inode) {
    List<Export> found = exports(ask(Query.newBuilder().setExportOf(inode.value())));
    return found.isEmpty() ? null : found.get(0);
  }

  @Override
  public List<Export> exports() {
    List<Export> all = new ArrayList<>();
    Query.Builder query = Query.newBuilder().setExportsAt(commands.self().value());
    Reply reply;
    do {
      reply = ask(query);
      all.addAll(exports(reply));
      query.setExportsAfter(all.isEmpty() ? 0 : all.getLast().inode().value());
    } while (reply.getExports().getMore());
    return all;
  }

  private static List<Export> exports(Reply reply) {
    return reply.getExports().getExportsList().stream().map(ProtoConversions::export).toList();
  }

  @Override
  public void setExporter(InodeId inode, @Nullable ExportingProcess exporter) {
    commands.send(Operations.exportFile(inode, exporter), inode);
  }

  @Override
  public Removal endExport(InodeId inode) {
    return removal(commands.send(Operations.endExport(inode)));
  }

  @Override
  public Space space() {
    return space(Query.newBuilder().setSpace(PING));
  }

  @Override
  public Space space(InodeId inode) {
    return space(Query.newBuilder().setSpace(PING).setSpaceAt(inode.value()));
  }

  private Space space(Query.Builder query) {
    io.regionfs.proto.SpaceReport space = ask(query).getSpace();
    long free = Math.max(0, space.getCapacityBytes() - space.getUsedBytes());
    return new Space(
        space.getCapacityBytes(),
        space.getUsedBytes(),
        space.hasAvailableBytes() ? space.getAvailableBytes() : free,
        space.getInodes(),
        space.getMaxInodes());
  }

  @Override
  public List<ClusterNode> nodes() {
    return nodes(ask(Query.newBuilder().setNodes(PING)));
  }

  private static List<ClusterNode> nodes(Reply reply) {
    return reply.getNodes().getNodesList().stream().map(ProtoConversions::node).toList();
  }

  private @Nullable List<ClusterNode> tryToListNodes() {
    Request.Builder request = Request.newBuilder().setQuery(Query.newBuilder().setNodes(PING));
    Reply reply = calls.tryOnce(request, NODES_DEADLINE);
    return reply == null ? null : nodes(reply);
  }

  @Override
  public List<ClusterNode> recentNodes() {
    return known.living();
  }

  /**
   * As {@link #recentNodes}, but their figures may be ten seconds old. That is enough for
   * capacities.
   */
  public List<ClusterNode> steadyNodes() {
    return known.steady();
  }

  /** The {@link #nodes} of another client. They spare this one its next question. */
  public List<ClusterNode> nodesBy(Metadata other) {
    return known.renewBy(other::nodes);
  }

  @Override
  public void distrustRecentNodes() {
    known.distrust();
  }

  @Override
  public ClusterNode node(NodeId id) {
    ClusterNode node = known.find(id);
    if (node == null) {
      throw new FsException(Errno.EIO, "host " + id + " is not known");
    }
    return node;
  }

  @Override
  public boolean isKnownToBeAway(NodeId id) {
    return known.isAway(id);
  }

  @Override
  public boolean isReleased(NodeId id) {
    return ask(Query.newBuilder().setIsReleased(id.value())).getReleased();
  }

  @Override
  public ServiceReport service() {
    io.regionfs.proto.ServiceReport report = ask(Query.newBuilder().setService(PING)).getService();
    return new ServiceReport(
        report.getClusterId(),
        report.getLeader(),
        report.getInodes(),
        report.getCommands(),
        report.getQueries(),
        report.getUptimeSeconds(),
        report.getLocks(),
        report.getClusterVersion(),
        report.getHeldBackByList());
  }

  @Override
  public void requireVersionFor(String feature) {
    calls.atPresentVersion(version -> VersionGate.require(feature, version));
  }

  @Override
  public int clusterVersion() {
    return calls.clusterVersion();
  }

  /** The number of inodes of which answers are cached under leases. */
  public long leasedInodes() {
    return cache.size();
  }

  /** How long this node has been allowed to cache without a gap; 0: it is not now. */
  public long leaseAgeNanos() {
    return cache.leaseAgeNanos();
  }

  @Override
  public long leasedNanos(InodeId inode) {
    return commands.delegated().mayCache(inode) ? cache.leasedNanos() : cache.leasedNanos(inode);
  }

  @Override
  public long lossEpoch() {
    return cache.lossEpoch();
  }

  @Override
  public long recallEra() {
    return cache.recallEra();
  }

  @Override
  public void onBehalfOf(Requester requester, Runnable request) {
    commands.requesters().run(requester, request);
  }

  @Override
  public <T> T onOwnBehalf(Supplier<T> own) {
    return commands.requesters().without(() -> RequestProgress.without(own));
  }

  @Override
  public void sync() {
    commands.delegated().sync();
  }

  @Override
  public void onForget(ForgetListener listener) {
    cache.listen(listener);
  }

  /**
   * For a node that is shutting down: calls that the service has not answered after this time fail
   * with ETIMEDOUT. The service then cleans up when the node's lease ends.
   */
  public void giveUpAfter(Duration limit) {
    calls.giveUpAfter(limit);
    commands.delegated().giveUpAfter(limit);
  }

  /** Calls that wait for the service fail with ENOTCONN from now on. */
  @Override
  public void close() {
    commands.close();
    locks.close();
    calls.close();
  }

  /**
   * Sets the files that an earlier process had open, and that this one may still open again. Those
   * that are no longer among them are closed, unless they are open here.
   */
  public void inheritOpens(Set<InodeId> files) {
    fileLeases.inherit(files);
  }

  /**
   * The reply to a command of an earlier process. If the service has not carried it out, it never
   * will, and the reply is a refusal.
   *
   * @return null if the service cannot tell any more
   */
  public @Nullable Reply outcomeOf(long client, long sequence) {
    return calls.outcomeOf(client, sequence);
  }

  /** Gives up the places that lock requests of an earlier process still have. */
  public void giveUpKeptPlaces() {
    locks.giveUpKeptPlaces();
  }

  /** Sets the node that this client speaks for. */
  void speakFor(NodeId node) {
    commands.speakFor(node);
  }

  /** Sets who is told that {@link #recentNodes} has changed. The listener must not wait. */
  public void whenNodesChange(Runnable listener) {
    known.whenChanged(listener);
  }

  /** The version of the service's list of nodes. A new version means that the list has changed. */
  void nodesVersion(long version) {
    known.version(version);
  }

  void dropped(List<InodeId> inodes) {
    commands.send(Operations.dropped(inodes, commands.self()));
  }

  Environment environment() {
    return environment;
  }

  LeaderCalls calls() {
    return calls;
  }

  LockCalls locks() {
    return locks;
  }

  FileLeases holdings() {
    return fileLeases;
  }

  NodeCache cache() {
    return cache;
  }

  private Reply ask(Query.Builder query) {
    return LeaderCalls.checked(answer(query));
  }

  /**
   * Takes back all directories that are delegated to a node that will not return. What it did there
   * and has not sent is lost.
   */
  public void release(NodeId node) {
    Delegated all = Delegated.newBuilder().setNode(node.value()).setAllReturned(true).build();
    commands.send(Operation.newBuilder().setDelegated(all));
  }

  @Override
  public Attributes changeLayout(InodeId file, Layout next, NodeId by, boolean lost) {
    return attributes(commands.send(Operations.changeLayout(file, next, by, lost), file));
  }

  /**
   * Makes a node that has all bytes of a sealed file the primary of its only part.
   *
   * @param seen the layout in which the node has found a part without bytes
   * @param lost whether a host of that part is alive
   */
  public void restore(InodeId file, Layout seen, NodeId by, boolean lost) {
    Operation.Builder change = Operations.changeLayout(file, seen.restoredAt(by), by, lost);
    change.getChangeLayoutBuilder().setRestores(true);
    commands.send(change, file);
  }

  @Override
  public boolean mayHaveLostStores() {
    FileGroups counts =
        ask(Query.newBuilder().setFileCounts(FileCountsQuery.getDefaultInstance())).getFileGroups();
    return !counts.hasLostStores() || counts.getLostStores().getCount() > 0;
  }

  /** As {@link FileCountsQuery}. */
  public FileGroups fileCounts(List<NodeId> nodes) {
    FileCountsQuery.Builder query = FileCountsQuery.newBuilder().setWithCaches(true);
    nodes.forEach(node -> query.addNodes(node.value()));
    return ask(Query.newBuilder().setFileCounts(query)).getFileGroups();
  }

  public BlockedPaths blockedPaths() {
    return ask(Query.newBuilder().setBlockedPaths(Ping.getDefaultInstance())).getBlockedPaths();
  }

  /** As {@link FilesAtQuery}. */
  public FileGroups filesAt(NodeId node, long after) {
    FilesAtQuery query = FilesAtQuery.newBuilder().setNode(node.value()).setAfter(after).build();
    return ask(Query.newBuilder().setFilesAt(query)).getFileGroups();
  }

  /** Whether a node's lease is valid. That of a forgotten node is not. */
  public boolean isAlive(NodeId id) {
    ClusterNode node = known.find(id);
    return node != null && node.alive();
  }

  /** Has the service forget a node that has ended. EBUSY, ENOTEMPTY. */
  public void forget(NodeId node) {
    commands.send(Operation.newBuilder().setForgetNode(node.value()));
  }

  /**
   * As {@link #list}, with the attributes of the entries, except those that are delegated or being
   * changed. Nothing of it is cached.
   */
  public io.regionfs.proto.DirectoryPage listWithAttributes(InodeId directory, long afterCookie) {
    ListQuery list =
        ListQuery.newBuilder()
            .setDirectory(directory.value())
            .setAfterCookie(afterCookie)
            .setMaxBytes(LISTED_BYTES)
            .setAttributes(true)
            .build();
    return ask(Query.newBuilder().setList(list)).getPage();
  }

  /** Asks for the attributes that such a listing has left out. Empty if the inode is gone. */
  public Optional<DirectoryEntry> completed(DirectoryEntry entry) {
    if (entry.hasAttributes()) {
      return Optional.of(entry);
    }
    try {
      Reply reply = ask(Query.newBuilder().setAttributesOf(entry.getInode()));
      return Optional.of(entry.toBuilder().setAttributes(reply.getAttributes()).build());
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** Changes the tree of a cache. Returns the subdirectories among the entries. */
  public List<DirectoryEntry> changeCache(ChangeCache.Builder change) {
    return commands.send(Operation.newBuilder().setChangeCache(change)).getPage().getEntriesList();
  }

  /** The service recalls the directory from this node too, because its kernel has the names. */
  @Override
  public void hideNames(InodeId directory, List<Name> names) {
    var change = ChangeCache.newBuilder().setDirectory(directory.value()).setHides(true);
    int bytes = 0;
    for (Name name : names) {
      InodeId inode;
      try {
        inode = queries.lookup(directory, name).inode();
      } catch (FsException e) {
        if (e.errno() != Errno.ENOENT) {
          throw e;
        }
        continue;
      }
      CacheEntry entry =
          CacheEntry.newBuilder()
              .setName(ByteString.copyFrom(name.bytes()))
              .setReplaces(inode.value())
              .build();
      bytes += CodedOutputStream.computeMessageSize(ChangeCache.ENTRIES_FIELD_NUMBER, entry);
      change.addEntries(entry);
      if (bytes >= LISTED_BYTES) {
        var _ = changeCache(change.clone());
        change.clearEntries();
        bytes = 0;
      }
    }
    if (bytes > 0) {
      var _ = changeCache(change);
    }
  }

  /** Visits the removed files whose memory this node may still hold. */
  public void forEachDead(Consumer<InodeId> visit) {
    DeadInodesQuery.Builder rest = DeadInodesQuery.newBuilder().setHome(commands.self().value());
    List<Long> dead;
    do {
      dead = ask(Query.newBuilder().setDeadInodes(rest)).getDeadInodes().getInodesList();
      for (long inode : dead) {
        visit.accept(new InodeId(inode));
        rest.setAfter(inode);
      }
    } while (!dead.isEmpty());
  }

  /** All caches. */
  public List<ListedCache> caches() {
    List<ListedCache> all = new ArrayList<>();
    long after = 0;
    while (all.addAll(ask(Query.newBuilder().setCachesAfter(after)).getCaches().getCachesList())) {
      after = all.getLast().getDirectory();
    }
    return all;
  }

  /** Sets limits for a directory or a user. ENOENT, ENOTDIR; EINVAL for root. */
  public void setQuota(QuotaLimits limits) {
    commands.send(Operation.newBuilder().setSetQuota(limits.message()));
  }

  /**
   * Has the service count everything again that counts for quotas.
   *
   * @param repair whether to correct what differs
   */
  public QuotasChecked checkQuotas(boolean repair) {
    Reply reply =
        repair
            ? commands.send(Operation.newBuilder().setRepairQuotas(PING))
            : ask(Query.newBuilder().setCheckQuotas(PING));
    return reply.getQuotasChecked();
  }

  /**
   * For the home of files, which is this node.
   *
   * @param mount the client that has the node's delegated directories
   */
  public AllowanceService allowances(NodeId home, MetadataClient mount) {
    return new AllowanceCalls(commands, this::ask, home, mount::delegated);
  }

  @Override
  public EvictionCalls evictions() {
    return evictions;
  }

  /** For reports: disturbs no node, and leaves out files that the service does not have yet. */
  public List<Attributes> committedAttributes(Collection<Long> inodes) {
    Query.Builder query =
        Query.newBuilder().setCommittedAttributes(InodeList.newBuilder().addAllInodes(inodes));
    return ask(query).getOpened().getAttributesList().stream()
        .map(ProtoConversions::attributes)
        .toList();
  }

  /** The paths of those inodes that have a name and are not delegated, without a recall. */
  public Map<Long, ByteString> pathsOf(Collection<Long> inodes) {
    return ask(Query.newBuilder().setPathsOf(InodeList.newBuilder().addAllInodes(inodes)))
        .getPaths()
        .getPathsMap();
  }

  /** The directories that evict. */
  public List<EvictingDirectory> evictingDirectories() {
    return ask(Query.newBuilder().setEvictingDirectories(PING))
        .getEvictingDirectories()
        .getDirectoriesList();
  }

  /** All quotas, first those of directories. */
  public QuotaReport quotas() {
    return QuotaReport.of(query -> ask(Query.newBuilder().setQuotas(query)).getQuotas());
  }

  /**
   * Lets this node carry out commands by itself in directories that the service delegates to it.
   */
  public void delegate(DelegatedDirectories directories) {
    commands.delegate(directories);
  }

  /** For the delegated directories of this node. */
  public DelegatedDirectories.Service delegationService() {
    return new DelegatedDirectories.Service() {
      @Override
      public Environment environment() {
        return environment;
      }

      @Override
      public Reply send(Operation.Builder operation) {
        return call(operation);
      }

      @Override
      public Reply ask(Query.Builder query) {
        return calls.ask(commands.request().setQuery(query));
      }

      @Override
      public boolean isLeaseHeld() {
        return cache.leasedNanos() > 0;
      }

      @Override
      public void forget(List<InodeId> inodes) {
        cache.forget(inodes);
      }

      @Override
      public void forgetInKernel(List<InodeId> inodes) {
        cache.sending(inodes);
      }

      @Override
      public void onAcquired(InodeId directory) {
        cache.onAcquired(directory);
      }

      @Override
      public void onUnclaimedOpen(Reply created) {
        fileLeases.onUnclaimed(created);
      }

      @Override
      public List<Long> reportOpen(List<Long> files) {
        List<InodeId> inodes = new ArrayList<>(files.size());
        for (long file : files) { // a stream would slow down each removal
          inodes.add(new InodeId(file));
        }
        return fileLeases.report(inodes);
      }

      @Override
      public Evictable evictable() {
        return evictions.lastTold();
      }
    };
  }

  DelegatedDirectories delegated() {
    return commands.delegated();
  }

  private static Attributes attributes(Reply reply) {
    return ProtoConversions.attributes(reply.getAttributes());
  }

  private static Removal removal(Reply reply) {
    return ProtoConversions.removal(reply.getRemoval());
  }
}
