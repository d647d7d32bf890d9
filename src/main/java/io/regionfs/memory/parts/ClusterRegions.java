package io.regionfs.memory.parts;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.AppendIds;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.StaleLayoutException;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.ConfirmedLayout;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.OriginRegion;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SealedCache;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of all files of the cluster, wherever their layouts put them. Uses the memory of this
 * host for its own parts, and the fabric for the others.
 */
public final class ClusterRegions implements Regions {
  private static final long ORDINARY_FILE_BYTES = 256 << 20;

  /**
   * A smaller file is not worth the call to its primary, and its backup may lag behind a journal.
   */
  private static final long LEAST_SPREAD_BYTES = 1 << 20;

  private final Environment environment;
  private final NodeId self;

  /** Tells this host from others that read the same file. */
  private final int turn;

  private final Regions local;
  private final Regions remote;
  private final Metadata metadata;
  private final AppendIds appendIds;
  private final HostSurvey survey;
  private volatile @Nullable SealedCache cache;
  private volatile @Nullable OriginReader originReader;

  /** Null: no writes are buffered. */
  private volatile @Nullable WriteBuffers buffers;

  /** The caller closes the arguments. */
  public ClusterRegions(
      Environment environment, NodeId self, Regions local, Regions remote, Metadata metadata) {
    this.environment = environment;
    this.self = self;
    this.turn = self.equals(NodeId.NONE) ? environment.random().nextInt() : self.value();
    this.local = local;
    this.remote = remote;
    this.metadata = metadata;
    this.survey = new HostSurvey(environment, metadata, remote);
    this.appendIds = AppendIds.ofProcess(environment.random());
    appendIds.node(new NodeId(turn & Integer.MAX_VALUE));
  }

  /** For a program that lends no memory. */
  public ClusterRegions(Environment environment, Regions remote, Metadata metadata) {
    this(environment, NodeId.NONE, remote, remote, metadata);
  }

  /** Gives the ids of appends that no request of the kernel has asked for. */
  public AppendIds appendIds() {
    return appendIds;
  }

  /** From now on, sealed files are read through this cache. */
  public void cacheBy(SealedCache now) {
    cache = now;
  }

  void bufferBy(WriteBuffers now) {
    buffers = now;
  }

  @Nullable WriteBuffers buffers() {
    return buffers;
  }

  /** For a program without a {@link SealedCache}: the files of caches are read by this. */
  public void loadBy(OriginReader now) {
    originReader = now;
  }

  @Override
  public void countSealedOpen(Attributes file) {
    SealedCache known = cache;
    if (known != null) {
      known.countOpen(file);
    }
  }

  @Override
  @MustBeClosed
  public Region openSealed(Attributes file) {
    OriginReader loader = originReader;
    if (loader != null && file.hasOrigin()) {
      return new OriginRegion(file, loader, false);
    }
    SealedCache now = cache;
    return now == null ? open(file.inode(), file.layout(), false) : now.open(file);
  }

  @Override
  public boolean cachesSealed() {
    return cache != null;
  }

  @Override
  public boolean askToRestore(InodeId inode, NodeId host) {
    return remote.askToRestore(inode, host);
  }

  Regions at(NodeId host) {
    return isThisHost(host) ? local : remote;
  }

  NodeId self() {
    return self;
  }

  boolean isThisHost(NodeId host) {
    return host.equals(self);
  }

  Environment environment() {
    return environment;
  }

  Metadata metadata() {
    return metadata;
  }

  Retry retry(InodeId inode, boolean used) {
    return new Retry(inode, this, used);
  }

  /** Repeats an operation under newer layouts until it succeeds. */
  private <T> T follow(InodeId inode, Layout known, Function<Layout, T> operation) {
    Retry retry = retry(inode, false);
    for (Layout layout = known; true; ) {
      try {
        return operation.apply(layout);
      } catch (PartFailure e) {
        layout = Objects.requireNonNullElse(retry.after(e, layout), layout);
      }
    }
  }

  @Override
  @MustBeClosed
  public Region open(InodeId inode, NodeId home, boolean mayBeNew) {
    return open(inode, Layout.plain(home), mayBeNew);
  }

  @Override
  @MustBeClosed
  public LayoutRegion open(InodeId inode, Layout known, boolean mayBeNew) {
    ConfirmedLayout confirmed = new ConfirmedLayout(environment, metadata, inode);
    Function<Layout, Region> open =
        now ->
            mayBeNew && !confirmed.isWritten()
                ? confirmed.whileValid(now, () -> openParts(inode, now, known))
                : openParts(inode, now, null);
    return follow(inode, known, now -> new LayoutRegion(inode, now, open.apply(now), this));
  }

  /** The file for the holder of a {@link BufferLease}. */
  @MustBeClosed
  LayoutRegion openUnderLease(InodeId inode, Layout known, long lease) {
    return follow(
        inode,
        known,
        now -> new LayoutRegion(inode, now, openParts(inode, now, null, lease), this, lease));
  }

  /**
   * The region of a file under one layout. The caller closes it.
   *
   * @param unwritten a layout whose primaries may not have made their regions yet
   */
  Region openParts(InodeId inode, Layout layout, @Nullable Layout unwritten) {
    return openParts(inode, layout, unwritten, BufferLease.NONE);
  }

  @SuppressWarnings("MustBeClosedChecker") // closed with the result, or here
  Region openParts(InodeId inode, Layout layout, @Nullable Layout unwritten, long lease) {
    List<Region> parts = new ArrayList<>();
    try {
      for (ReplicaSet part : layout.parts()) {
        NodeId host = part.primary();
        boolean mayBeNew = unwritten != null && unwritten.roleOf(host) == ReplicaSet.Role.PRIMARY;
        parts.add(
            PartFailure.at(
                parts.size(),
                () ->
                    lease == BufferLease.NONE
                        ? openPart(inode, layout, host, mayBeNew)
                        : at(host).openUnderLease(inode, host, layout.version(), lease)));
      }
    } catch (RuntimeException e) {
      parts.forEach(Region::close);
      throw e;
    }
    return joined(inode, layout, parts);
  }

  /**
   * If this host has lost a part, the others can still be used. A remote region fails only when an
   * operation needs it.
   */
  @SuppressWarnings("MustBeClosedChecker") // closed by the caller
  private Region openPart(InodeId inode, Layout layout, NodeId host, boolean mayBeNew) {
    try {
      return at(host).open(inode, host, mayBeNew, layout.version());
    } catch (NotPrimaryException e) {
      if (mayBeNew || !host.equals(self) || host.equals(layout.home())) {
        throw e;
      }
      return remote.open(inode, host, false, layout.version());
    }
  }

  /**
   * The file as this host reads it while nobody writes: each part from one of its replicas. Null if
   * these are the primaries. A region that only reads holds nothing, so nobody closes the result.
   */
  @SuppressWarnings("MustBeClosedChecker") // see above
  @Nullable Region openReplicas(InodeId inode) {
    Attributes file = metadata.attributes(inode);
    Layout layout = file.layout();
    if (file.allocatedBytes() < LEAST_SPREAD_BYTES
        || layout.parts().stream()
            .allMatch(part -> replicaToRead(inode, part).equals(part.primary()))) {
      return null;
    }
    List<Region> parts = new ArrayList<>();
    for (ReplicaSet part : layout.parts()) {
      NodeId host = replicaToRead(inode, part);
      Long number =
          host.equals(part.primary()) ? null : remote.equalBackups(inode, part.primary()).get(host);
      parts.add(
          number == null
              ? openPart(inode, layout, part.primary(), false)
              : at(host).readBackup(inode, host, number));
    }
    return joined(inode, layout, parts);
  }

  /** This host if it has the part. Other hosts take turns, and begin elsewhere for each file. */
  private NodeId replicaToRead(InodeId inode, ReplicaSet part) {
    List<NodeId> hosts = part.upToDate();
    return hosts.contains(self)
        ? self
        : hosts.get(Math.floorMod(inode.value() + turn, hosts.size()));
  }

  private Region joined(InodeId inode, Layout layout, List<Region> regions) {
    if (regions.size() == 1) {
      return regions.get(0);
    }
    Parts parts = new Parts(environment, layout, regions);
    return new MultipartRegion(parts, new TurnFences(inode, parts, this));
  }

  void changeLayout(InodeId inode, Layout next) {
    var _ = metadata.changeLayout(inode, next, self, false);
  }

  /** Makes sure that no change of this version can succeed any more. Returns the layout now. */
  Layout raiseVersion(InodeId inode, Layout layout) {
    try {
      return metadata.changeLayout(inode, layout, self, false).layout();
    } catch (StaleLayoutException e) {
      return e.current();
    }
  }

  @Override
  public RegionStat stat(InodeId inode, NodeId home) {
    return stat(inode, Layout.plain(home));
  }

  @Override
  public NodeId bufferingHost(InodeId inode, NodeId home) {
    return at(home).bufferingHost(inode, home);
  }

  @Override
  public RegionStat stat(InodeId inode, Layout known) {
    return follow(
        inode,
        known,
        now -> {
          try {
            return Parts.sum(atPrimaries(now, host -> at(host).confirmedStat(inode, host)));
          } catch (PartFailure e) {
            throw afterService(inode, e);
          }
        });
  }

  /**
   * A primary with backups refuses while the metadata service is away. A close needs the service
   * anyway, so it waits there: that wait ends when the node shuts down.
   */
  PartFailure afterService(InodeId inode, PartFailure failed) {
    if (failed.failure().errno() == Errno.EAGAIN) {
      try {
        var _ = metadata.attributes(inode);
      } catch (FsException e) {
        if (e.isOutcomeUnknown()) {
          return new PartFailure(failed.part(), e);
        }
      }
    }
    return failed;
  }

  @Override
  public void keepCopies(InodeId inode, NodeId home, int wanted) {
    keepCopies(inode, Layout.plain(home), wanted);
  }

  @Override
  public void keepCopies(InodeId inode, Layout known, int wanted) {
    Function<NodeId, Boolean> keep =
        host -> {
          at(host).keepCopies(inode, host, wanted);
          return true;
        };
    var _ = follow(inode, known, now -> tellPrimaries(now, keep));
  }

  /**
   * Goes on after a host that is away. That one asks the service when it returns; others do not.
   */
  private static boolean tellPrimaries(Layout layout, Function<NodeId, Boolean> call) {
    PartFailure first = null;
    for (int part = 0; part < layout.parts().size(); part++) {
      NodeId host = layout.part(part).primary();
      try {
        var _ = PartFailure.at(part, () -> call.apply(host));
      } catch (PartFailure e) {
        if (e.failure().errno() != Errno.EIO) {
          throw e;
        }
        first = first == null ? e : first;
      }
    }
    if (first != null) {
      throw first;
    }
    return true;
  }

  private static <T> List<T> atPrimaries(Layout layout, Function<NodeId, T> call) {
    List<T> answers = new ArrayList<>();
    for (ReplicaSet part : layout.parts()) {
      answers.add(PartFailure.at(answers.size(), () -> call.apply(part.primary())));
    }
    return answers;
  }

  @Override
  public boolean isEmpty(InodeId inode, NodeId home) {
    return at(home).isEmpty(inode, home);
  }

  @Override
  public Map<InodeId, byte[]> readSmall(List<InodeId> files, NodeId home) {
    return at(home).readSmall(files, home);
  }

  @Override
  public void borrow(List<InodeId> files, NodeId home, boolean opening) {
    at(home).borrow(files, home, opening);
  }

  @Override
  public void drop(InodeId inode, NodeId home) {
    at(home).drop(inode, home);
  }

  @Override
  public @Nullable ClusterNode askLoad(ClusterNode host, boolean afterRemovals) {
    return remote.askLoad(host, afterRemovals);
  }

  HostSurvey survey() {
    return survey;
  }

  @Override
  @MustBeClosed
  public Region beginPart(InodeId inode, NodeId host, long layoutVersion, long bytes) {
    return remote.beginPart(inode, host, layoutVersion, bytes); // only calls reach a backup
  }

  @Override
  public void renewPart(InodeId inode, NodeId host, long layoutVersion) {
    remote.renewPart(inode, host, layoutVersion);
  }

  @Override
  public void copyOrigin(Attributes file, long size, int replicas, CopyCommit commit) {
    try (Region source = openExactly(file);
        FirstParts parts = new FirstParts(this, self, file, replicas)) {
      parts.fill(source, size, commit);
    }
  }

  @MustBeClosed
  private Region openExactly(Attributes file) {
    SealedCache now = cache;
    return now != null
        ? now.openExactly(file)
        : new OriginRegion(file, Objects.requireNonNull(originReader), true);
  }

  @Override
  public void replaceLost(InodeId inode, NodeId copy) {
    at(copy).replaceLost(inode, copy);
  }

  @Override
  public void move(InodeId inode, NodeId from, NodeId to) {
    metadata.sync(); // the file may be new in a delegated directory
    remote.move(inode, from, to);
  }

  @Override
  public void end(InodeId inode) {
    local.end(inode);
  }

  @Override
  public boolean isUsedByKernel(InodeId inode) {
    return local.isUsedByKernel(inode);
  }

  @Override
  public boolean hasRoomToGrow() {
    return local.hasRoomToGrow();
  }

  @Override
  public boolean fitsOnlyWithOtherHosts(long bytes) {
    return fitsOnlyWithOthers(self, bytes);
  }

  boolean fitsOnlyWithOthers(NodeId host, long bytes) {
    if (bytes <= 0) {
      return false;
    }
    if (bytes <= (host.equals(self) ? local.freeBytes() : metadata.node(host).freeBytes())
        || exceedsCluster(bytes)) {
      return false;
    }
    survey.awaitRemovals();
    Placer all = Placer.among(survey.askAll(any -> true, false).hosts());
    return bytes <= all.freeBytes()
        && bytes > all.freeBytes() - all.except(List.of(host)).freeBytes();
  }

  /** Whether so many bytes would not even fit if all hosts were empty. */
  private boolean exceedsCluster(long bytes) {
    List<ClusterNode> hosts = survey.hints();
    return hosts.stream().allMatch(ClusterNode::isLoadKnown)
        && bytes > hosts.stream().mapToLong(ClusterNode::capacityBytes).sum();
  }

  @Override
  public boolean makeRoomHere(long bytes) {
    return new Displacement(this, self).free(bytes);
  }

  @Override
  public boolean isSoonOutgrown() {
    return local.freeBytes() < ORDINARY_FILE_BYTES
        && (metadata.evictions().isActive()
            || metadata.recentNodes().stream()
                .anyMatch(host -> host.mayTakeFiles() && !host.id().equals(self)));
  }

  @Override
  public boolean hasRoom() {
    return local.hasRoom();
  }

  @Override
  public void awaitFences() {
    remote.awaitFences();
  }

  @Override
  public @Nullable Duration timeout() {
    return remote.timeout();
  }

  /** Returns registered memory, which local and remote regions accept. */
  @Override
  @MustBeClosed
  public TransferBuffer newBuffer(int bytes) {
    return remote.newBuffer(bytes);
  }

  @Override
  public long lockableBufferBytes() {
    return remote.lockableBufferBytes();
  }

  /** Does nothing: the caller of the constructor closes the regions. */
  @Override
  public void close() {}
}
