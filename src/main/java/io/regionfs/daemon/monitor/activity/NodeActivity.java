package io.regionfs.daemon.monitor.activity;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.caching.copies.CacheStatus;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.client.OwnLockUses;
import io.regionfs.fs.fuse.FuseMount;
import io.regionfs.fs.fuse.activity.BusyFiles;
import io.regionfs.fs.fuse.activity.MountActivity;
import io.regionfs.fs.fuse.activity.RecentNames;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.store.BackupReplicas;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.LentStatus;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivityQuery;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.FileMemory;
import io.regionfs.proto.FileUse;
import io.regionfs.proto.LockUse;
import io.regionfs.proto.LockUses;
import io.regionfs.proto.ReplicaCounts;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Knows what this node does, and tells others. One thread counts and answers. */
public final class NodeActivity implements RpcHandler, AutoCloseable {
  /**
   * Begins the names of the files with which {@code up} tests a new mount. No user has made them
   * hot.
   */
  public static final String PROBE_PREFIX = ".regionfs-up-";

  private static final Logger LOG = LoggerFactory.getLogger(NodeActivity.class);
  private static final int MOST_FILES = 100;
  private static final int PERIOD_SECONDS = 5;
  private static final long CLOSE_SECONDS = 10;

  private final FuseMount mount;
  private final MountActivity activity;
  private final LentMemory lent;
  private final CachedCopies cached;
  private final Replicator replicator;
  private final RemoteTraffic remote;
  private final Supplier<Map<NodeId, RemoteTraffic.Bytes>> transfers;
  private final CacheUses origins;
  private final OwnLockUses locks;
  private final Supplier<String> trouble;
  private final PersistReports persisted = new PersistReports(System::nanoTime);
  private final ActivityLog log;
  private final ScheduledExecutorService thread = DaemonThreads.timer("activity");

  /** Only the thread uses these two. */
  private int second;

  private Activity contents = Activity.getDefaultInstance();
  private long contentsAt = System.nanoTime() - TimeUnit.SECONDS.toNanos(2 * PERIOD_SECONDS);

  /**
   * The use of the caches that have an origin.
   *
   * @param each by their top directories
   * @param together only the bytes that were read and loaded; it is asked each second
   */
  public record CacheUses(Supplier<Map<Long, CacheCounts>> each, Supplier<CacheCounts> together) {}

  /**
   * The caller closes the parameters, after this object.
   *
   * @param remote the transfers for programs
   * @param transfers those for all purposes, by the other host
   * @param trouble what is wrong with the node, for display; empty: nothing
   */
  public NodeActivity(
      FuseMount mount,
      LentMemory lent,
      CachedCopies cached,
      Replicator replicator,
      RemoteTraffic remote,
      Supplier<Map<NodeId, RemoteTraffic.Bytes>> transfers,
      CacheUses origins,
      MetadataClient metadata,
      Supplier<String> trouble) {
    this.origins = origins;
    this.locks = new OwnLockUses(metadata, mount::wordWaiters);
    this.mount = mount;
    this.activity = mount.activity();
    this.lent = lent;
    this.cached = cached;
    this.replicator = replicator;
    this.remote = remote;
    this.transfers = transfers;
    this.trouble = trouble;
    this.log = new ActivityLog(counters());
    Future<?> _ = thread.scheduleAtFixedRate(this::count, 1, 1, TimeUnit.SECONDS);
  }

  public PersistReports persisted() {
    return persisted;
  }

  private ActivityLog.Counters counters() {
    return new ActivityLog.Counters(
        System.nanoTime(),
        activity.requests().of(Opcode.READ),
        activity.requests().of(Opcode.WRITE),
        activity.requests().others(Opcode.READ, Opcode.WRITE),
        activity.readBytes(),
        lent.traffic().writtenBytes()
            + remote.oneSided().writtenBytes()
            + remote.calls().writtenBytes(),
        lent.status().allocatedBytes(),
        cached.bytes(),
        origins.together.get(),
        transfers.get());
  }

  private void count() {
    try {
      log.add(counters());
      second++;
      if (second % PERIOD_SECONDS == 0) {
        activity.files().nextPeriod();
        busiest(MOST_FILES / 10); // so that their names are kept
      }
    } catch (RuntimeException e) {
      LOG.error("Could not count this daemon's activity", e); // an exception would end the timer
    }
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    try {
      thread.execute(() -> responder.reply(reply(request.getActivity())));
    } catch (RejectedExecutionException e) {
      responder.reply(ErrorReplies.of(Errno.EAGAIN, "the mount is ending"));
    }
  }

  private Reply reply(ActivityQuery query) {
    try {
      return Reply.newBuilder().setActivity(answer(query)).build();
    } catch (RuntimeException e) {
      LOG.error("Could not report this daemon's activity", e);
      return ErrorReplies.of(Errno.EIO, "the mount has failed; its log says why");
    }
  }

  private Activity answer(ActivityQuery query) {
    LentStatus memory = lent.status();
    int files = Math.min(MOST_FILES, query.getMostFiles());
    Activity.Builder answer = Activity.newBuilder();
    if (files > 0) {
      answer.mergeFrom(contents(files));
    }
    if (query.hasLocks()) {
      answer.setLocks(withPaths(locks.answer(query.getLocks())));
    }
    for (long inode : query.getLabelsOfList()) {
      long label = labelOf(inode);
      if (ObjectLabel.kindOf(label) != null) {
        answer.putLabels(inode, label);
      }
    }
    return answer
        .setNow(log.latest(query.getSeconds()))
        .setLentBytes(memory.budgetBytes())
        .setUsedBytes(memory.allocatedBytes())
        .setPinnedBytes(memory.pinnedBytes())
        .setFiles(memory.regions())
        .setPassthroughFiles(mount.passedFiles())
        .setPageCacheHits(mount.pageCache().hits())
        .setPageCacheMisses(mount.pageCache().misses())
        .setPageCacheRecalls(mount.pageCache().recalls())
        .setTrouble(trouble.get())
        .addAllLost(replicator.inventory().lost())
        .setUncopiedFiles(replicator.uncopiedRegionCount())
        .addAllBusiest(busiest(Math.max(files, Math.min(MOST_FILES, query.getMostBusyFiles()))))
        .putAllOrigins(origins.each.get())
        .addAllPersisted(persisted.all())
        .setCachedReplicas(counts(cached.status()))
        .addAllCached(query.getCachedOfList().stream().filter(this::isCached).toList())
        .addAllHistory(log.history(query.getHistorySeconds(), System.nanoTime()))
        .build();
  }

  private LockUses.Builder withPaths(LockUses uses) {
    LockUses.Builder named = uses.toBuilder();
    for (LockUse use : uses.getUsesList()) {
      ByteString path = path(use.getInode());
      if (!path.isEmpty()) {
        named.putPaths(use.getInode(), path);
      }
    }
    return named;
  }

  private long labelOf(long inode) {
    LentRegion region = lent.findOrNull(new InodeId(inode));
    try {
      return region == null ? 0 : region.peekWord(ObjectLabel.OFFSET);
    } catch (FsException e) {
      LOG.debug("Cannot read the label of inode {}", inode, e);
      return 0;
    }
  }

  private boolean isCached(long inode) {
    CachedCopy replica = cached.find(new InodeId(inode));
    return replica != null && replica.isWhole();
  }

  private static ReplicaCounts.Builder counts(CacheStatus cache) {
    return ReplicaCounts.newBuilder()
        .setFiles(cache.files())
        .setBytes(cache.bytes())
        .setHits(cache.hits())
        .setMisses(cache.misses())
        .setEvictions(cache.evictions());
  }

  private List<FileUse> busiest(int most) {
    return activity.files().busiest(Integer.MAX_VALUE).stream()
        .map(this::use)
        .filter(file -> !file.getPath().toStringUtf8().startsWith("/" + PROBE_PREFIX))
        .limit(most)
        .toList();
  }

  private FileUse use(BusyFiles.Use file) {
    return FileUse.newBuilder()
        .setInode(file.inode())
        .setPath(path(file.inode()))
        .setReads((float) file.reads())
        .setWrites((float) file.writes())
        .setReadBytes((float) file.readBytes())
        .setWrittenBytes((float) file.writtenBytes())
        .setOpens((float) file.opens())
        .build();
  }

  private ByteString path(long inode) {
    RecentNames names = activity.names();
    byte[] path = names.path(inode);
    return path == null ? ByteString.EMPTY : ByteString.copyFrom(path);
  }

  /** The largest files and the backups. Looks through all of them at most every few seconds. */
  private Activity contents(int most) {
    if (System.nanoTime() - contentsAt > TimeUnit.SECONDS.toNanos(PERIOD_SECONDS)) {
      Collection<BackupReplicas.Held> backups = lent.heldCopies().all().values();
      contents =
          Activity.newBuilder()
              .addAllLargest(lent.largest(MOST_FILES).stream().map(this::memory).toList())
              .setBackupFiles(backups.size())
              .setBackupBytes(
                  backups.stream().mapToLong(held -> held.region().slot().allocatedBytes()).sum())
              .build();
      contentsAt = System.nanoTime();
    }
    List<FileMemory> largest = contents.getLargestList().stream().limit(most).toList();
    return contents.toBuilder().clearLargest().addAllLargest(largest).build();
  }

  private FileMemory memory(Map.Entry<InodeId, Long> file) {
    long inode = file.getKey().value();
    return FileMemory.newBuilder()
        .setInode(inode)
        .setPath(path(inode))
        .setBytes(file.getValue())
        .build();
  }

  @Override
  public void close() {
    thread.shutdownNow();
    try {
      if (!thread.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS)) {
        LOG.warn("The thread that counts this daemon's activity has not ended");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
