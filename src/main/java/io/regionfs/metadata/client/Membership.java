package io.regionfs.metadata.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.Release;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.EvictionCalls;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.links.MultiLinkTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.JoinReply;
import io.regionfs.proto.ProcessSite;
import io.regionfs.proto.QuotaNotice;
import io.regionfs.proto.Renew;
import io.regionfs.proto.RenewReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import io.regionfs.proto.Sender;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's membership in the cluster. Its events are the answers to renewals, which one thread
 * sends. They are the only calls of an idle node.
 *
 * <pre>
 * joining → member    {@link #join}: the service has admitted this process
 * member  → member    a renewal is granted, and extends the leases of the cache and of the locks
 * member  → expired   a renewal says that the lease has run out; delegated directories are suspended
 * expired → member    a join is answered; then directories are returned, and files opened again
 * any     → replaced  another process has joined as this node; for good
 * any     → left      {@link #close}
 * </pre>
 */
public final class Membership implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  /** A home closes a connection over which nothing has arrived for this long, at the latest. */
  private static final long LAST_ARRIVAL_MILLIS = 8500;

  /** The lease survives four lost renewals. */
  private static final int RENEWALS_PER_LEASE = 5;

  private static final int RENEWALS_PER_CACHE_LEASE = 4;

  private static final Duration LEAVE_DEADLINE = Duration.ofSeconds(2);
  private static final long CLOSE_SECONDS = 10;

  /** While files keep being removed, their home frees each soon, but reports so many at once. */
  private static final int DEAD_PER_COMMIT = 100;

  /** Several leases, because each new leader grants a fresh one. */
  private static final Duration ADMISSION_DEADLINE = Duration.ofMinutes(1);

  private static final Duration ADMISSION_PAUSE = Duration.ofMillis(100);

  /** Tells this process from others with the same key. Never 0. */
  private final long incarnation;

  private final Environment environment;
  private final MetadataClient metadata;
  private final Identity identity;
  private final JoinReply joined;
  private final Workers renewals;
  private final CompletableFuture<Void> started = new CompletableFuture<>();

  /** A thread of their own, because callbacks may take long and renewals must not wait for them. */
  private final Workers callbacks;

  /**
   * {@link Environment#nanos} just before the last renewal was sent that the service has granted.
   */
  private volatile long renewedAt;

  private final AtomicBoolean dropping = new AtomicBoolean();

  private final AtomicBoolean learning = new AtomicBoolean();

  /** Which quotas this node knows. Written while {@link #learning} is set. */
  private volatile long quotasVersion;

  private volatile boolean knowsQuotas;

  private volatile boolean replaced;

  private volatile boolean startFailed;

  private final AtomicLong missedRenewals = new AtomicLong();
  private final AtomicLong lostLeases = new AtomicLong();

  /** Less than {@link #lostLeases} while the membership is expired. */
  private volatile long lostBeforeJoin;

  /** The {@link #lostLeases} after which all files have been opened again. */
  private final AtomicLong reopenedAfter = new AtomicLong();

  private volatile Runnable watcher = () -> {};

  /** These three change with joins and renewals, of which one runs at a time. */
  private Environment.@Nullable Timer leaseEnd;

  private long nodesVersion;
  private int deadBefore;

  /**
   * Identifies a node.
   *
   * @param key a random number that the node keeps in its state directory; the service recognises a
   *     restarted node by it
   * @param rpc the address for calls
   * @param data the address for one-sided access to its memory
   * @param readOnly whether it may not change anything, and lends no memory
   * @param program whether it is a program without a mount, which lends no memory. The service
   *     forgets it when it has ended
   * @param site where the process runs; null: no other process can have this key
   * @param further the addresses at which it has the same ports too
   * @param pageBytes of the kernel under its mount
   */
  public record Identity(
      String name,
      long key,
      InetSocketAddress rpc,
      InetSocketAddress data,
      boolean readOnly,
      boolean program,
      @Nullable ProcessSite site,
      List<InetAddress> further,
      int pageBytes) {
    public Identity(
        String name,
        long key,
        InetSocketAddress rpc,
        InetSocketAddress data,
        boolean readOnly,
        boolean program) {
      this(name, key, rpc, data, readOnly, program, null, List.of(), Block.BYTES);
    }

    public Identity named(String other) {
      return new Identity(other, key, rpc, data, readOnly, program, site, further, pageBytes);
    }
  }

  /** What a node reports with every renewal. */
  public record Load(
      long capacityBytes, long usedBytes, long regions, String fabric, boolean drained) {
    public Load(long capacityBytes, long usedBytes, long regions, String fabric) {
      this(capacityBytes, usedBytes, regions, fabric, false);
    }
  }

  /** Handles what the service reports to the node. One thread calls all methods but the last. */
  public interface Listener {
    /**
     * These inodes are gone: free their memory, if this node has any. Later renewals name them
     * again until this method has returned normally.
     */
    void dead(List<InodeId> inodes);

    /**
     * The lease had run out, so the service has closed all files for this node. The node has joined
     * again under the same number, and must now open again what it still uses.
     *
     * @return completes when that is done. Until then, the service settles no file that it wrote
     */
    CompletableFuture<Void> leaseLost();

    /**
     * The quotas have changed. The service counts this node as informed when this method has
     * returned normally; otherwise it is called again.
     *
     * @param limitBytes whether any quota limits the memory of files
     */
    default void quotas(long version, boolean limitBytes) {}

    /**
     * Another process has joined as this node, and the service refuses this one for good. Called by
     * the thread that renews the lease, so it must not wait.
     *
     * @param reason for the user
     */
    default void replaced(String reason) {}
  }

  private Membership(MetadataClient metadata, Identity identity, @Nullable Resumption resumption) {
    this.environment = metadata.environment();
    this.incarnation = environment.random().nextLong() | 1;
    this.renewals = new Workers(environment, "membership", 1);
    this.callbacks = new Workers(environment, "membership-callbacks", 1);
    this.renewedAt = environment.nanos();
    this.metadata = metadata;
    this.identity = identity;
    this.joined = join(0, resumption);
    if (resumption != null) {
      renewals.execute(this::keepLeaseUntilStarted);
    }
  }

  /** A successor may need longer than a lease to open its memory and to send its journal. */
  private void keepLeaseUntilStarted() {
    RestartNotices notices = new RestartNotices(metadata, identity.key);
    try {
      while (!renewals.isClosed() && !environment.await(started, RestartNotices.PERIOD)) {
        notices.send();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // this object is closed
    }
  }

  /**
   * Joins the cluster. Waits for the service as every metadata call does. EEXIST if a living node
   * has the same name. If another process has the key and may be alive, waits until its lease has
   * ended; EPERM if it stays, or if this one is a clone.
   *
   * @param resumption what the node keeps of an earlier process; null: nothing
   */
  @MustBeClosed
  public static Membership join(
      MetadataClient metadata, Identity identity, @Nullable Resumption resumption) {
    return new Membership(metadata, identity, resumption);
  }

  /**
   * @param number the number of a node that joins again, which it keeps even if the service has
   *     forgotten it; 0: the service chooses by the key
   */
  private JoinReply join(int number, @Nullable Resumption resumption) {
    AddNode.Builder node =
        AddNode.newBuilder()
            .setName(identity.name)
            .setKey(identity.key)
            .setNode(number)
            .setRpcAddress(SocketAddressText.of(identity.rpc))
            .setDataAddress(SocketAddressText.of(identity.data))
            .addAllFurtherIps(MultiLinkTransport.encode(identity.further))
            .setReadOnly(identity.readOnly)
            .setProgram(identity.program)
            .setFollowsFiles(true)
            .setKnowsCopies(true)
            .setKnowsLayouts(true)
            .setKnowsCaches(true)
            .setKnowsCacheOptions(true)
            .setStaysForCopies(true)
            .setOpensUnderLeases(true)
            .setKnowsEviction(true)
            .setPageBytes(identity.pageBytes == Block.BYTES ? 0 : identity.pageBytes)
            .setIncarnation(incarnation)
            .setLostLeases(lostLeases.get())
            .setRelease(ClusterVersion.LATEST)
            .setVersion(Release.version());
    if (identity.site != null) {
      node.setSite(identity.site);
    }
    if (resumption != null) {
      node.setResumption(resumption.toBuilder().setClaimsLocks(true));
    }
    endLease();
    long sent = environment.nanos();
    Reply answer = askToJoin(node, Duration.ZERO);
    if (isToldToWait(answer)) {
      answer = askToJoin(node, Duration.ZERO); // after a restart, the service only waits for this
    }
    long refused = environment.nanos();
    if (isToldToWait(answer)) {
      LOG.info("Waiting for the end of an earlier daemon of this host");
    }
    while (isToldToWait(answer) && environment.nanos() - refused < ADMISSION_DEADLINE.toNanos()) {
      environment.sleep(ADMISSION_PAUSE, FsException.interruptedWhile("joining the cluster"));
      sent = environment.nanos();
      answer = askToJoin(node, Duration.ofNanos(sent - refused));
    }
    if (number != 0 && answer.getErrno() == Errno.EEXIST.code()) {
      // Otherwise its files would be away for as long as the other host runs.
      node.setName(distinctName(identity.name, identity.key));
      LOG.warn("Another host has taken this one's name meanwhile; joining as {}", node.getName());
      answer = askToJoin(node, Duration.ZERO);
    }
    JoinReply reply = LeaderCalls.checked(answer).getJoined();
    metadata.calls().cluster(reply.getClusterId());
    metadata.calls().sender(sender(reply));
    metadata.speakFor(new NodeId(reply.getNode()));
    metadata.locks().onJoined(node.build(), reply);
    extendLease(reply.getTerm(), sent, cacheLeaseNanos(reply));
    return reply;
  }

  /**
   * Has a task run whenever {@link #isLeaseHeld} may have become false, and when a node has joined
   * or ended. The task must not wait.
   */
  public void watch(Runnable task) {
    watcher = task;
  }

  private void extendLease(long term, long sentNanos, long leaseNanos) {
    metadata.cache().extend(term, sentNanos, leaseNanos);
    if (leaseEnd != null) {
      leaseEnd.cancel();
    }
    Duration left = Duration.ofNanos(metadata.cache().leasedNanos());
    leaseEnd = environment.schedule(left, () -> watcher.run());
  }

  private void endLease() {
    metadata.cache().endLease();
    watcher.run();
  }

  private Sender sender(JoinReply reply) {
    return Sender.newBuilder().setNode(reply.getNode()).setIncarnation(incarnation).build();
  }

  /** Who this process is. */
  public ClusterMember member() {
    return new ClusterMember(clusterId(), sender(joined));
  }

  /** The name for a node whose own name a living node has. */
  public static String distinctName(String name, long key) {
    return name + "-" + Integer.toHexString((int) key);
  }

  private Reply askToJoin(AddNode.Builder node, Duration waited) {
    Request.Builder request = Request.newBuilder();
    request.getMembershipBuilder().setJoin(node).setWaitedMillis((int) waited.toMillis());
    return metadata.calls().commandAnswer(request);
  }

  private static boolean isToldToWait(Reply reply) {
    return reply.getErrno() == Errno.EBUSY.code();
  }

  private static long cacheLeaseNanos(JoinReply joined) {
    return TimeUnit.MILLISECONDS.toNanos(joined.getCacheLeaseMillis());
  }

  /** Joins again before {@link #start}. The service then closes all files for this node. */
  public void joinAgain() {
    join(joined.getNode(), null);
  }

  /**
   * Joins again before {@link #start}, and keeps what is listed.
   *
   * @return null if the service is too old for this, and has closed all files
   */
  public @Nullable Resumed resume(Resumption resumption) {
    JoinReply reply = join(joined.getNode(), resumption);
    return reply.hasResumed() ? reply.getResumed() : null;
  }

  /** This node's number, the same after every restart with the same key. */
  public NodeId node() {
    return new NodeId(joined.getNode());
  }

  public String clusterId() {
    return joined.getClusterId();
  }

  /** How often the lease could not be renewed at the first attempt. */
  public long missedRenewals() {
    return missedRenewals.get();
  }

  /**
   * Whether the service cannot have ended this membership. If it has, {@link #lostLeases} changes
   * before this is true again.
   */
  public boolean isLeaseHeld() {
    return metadata.cache().leasedNanos() > 0;
  }

  /**
   * Whether a write that is sent now arrives before the service can give this node's locks to
   * others, or never.
   */
  public boolean areLocksHeld() {
    long millis = Math.max(joined.getLeaseMillis() - LAST_ARRIVAL_MILLIS, 2 * periodMillis());
    long most = TimeUnit.MILLISECONDS.toNanos(millis);
    return !replaced && environment.nanos() - renewedAt < most;
  }

  /** How often the lease had run out before it was renewed. */
  public long lostLeases() {
    return lostLeases.get();
  }

  /** {@link #lostLeases} when the last join ended. It is less while the node joins again. */
  public long lostBeforeJoin() {
    return lostBeforeJoin;
  }

  /**
   * Renews the lease at once, so that the service knows the load and the listener the quotas, and
   * then periodically. Call this once.
   */
  public void start(Supplier<Load> load, Listener listener) {
    renew(load, listener, Runnable::run);
    started.complete(null);
    renewals.execute(() -> renewUntilEnded(load, listener));
  }

  private void renewUntilEnded(Supplier<Load> load, Listener listener) {
    try {
      while (!replaced && !renewals.isClosed()) {
        environment.sleep(Duration.ofMillis(periodMillis()));
        renewOrLog(load, listener);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // this object is closed
    }
  }

  private void renewOrLog(Supplier<Load> load, Listener listener) {
    try {
      renew(load, listener, callbacks);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOTCONN && !renewals.isClosed()) {
        giveWay(String.valueOf(e.getMessage()), listener);
      } else if (!renewals.isClosed()) {
        missedRenewals.incrementAndGet();
        LOG.warn("The lease was not renewed, trying again: {}", e.getMessage());
      }
    } catch (RejectedExecutionException e) {
      LOG.debug("The membership is being closed", e);
    } catch (RuntimeException e) {
      // An exception would end the renewals, so the lease would run out.
      LOG.error("The lease was not renewed, trying again", e);
    }
  }

  private void giveWay(String reason, Listener listener) {
    LOG.error("No longer a member: {}", reason);
    replaced = true;
    endLease();
    lostLeases.incrementAndGet();
    metadata.locks().onLeaseLost();
    listener.replaced(reason);
  }

  /**
   * @param learner tells the listener of the quotas
   */
  private void renew(Supplier<Load> supplier, Listener listener, Executor learner) {
    Load load = supplier.get();
    EvictionCalls evictions = metadata.evictions();
    Renew renew =
        Renew.newBuilder()
            .setNode(joined.getNode())
            .setCapacityBytes(load.capacityBytes)
            .setUsedBytes(load.usedBytes)
            .setRegions(load.regions)
            .setFabric(load.fabric)
            .setDrained(load.drained)
            .setQuotasVersion(quotasVersion)
            .setReopenedAfter(reopenedAfter.get())
            .addAllRecentOpens(evictions.isActive() ? evictions.opens().takeSome() : List.of())
            .build();
    Request.Builder request = Request.newBuilder();
    request.getMembershipBuilder().setRenew(renew);
    long sent = environment.nanos();
    Reply reply = metadata.calls().tryFor(request, attempt());
    if (reply == null) {
      missedRenewals.incrementAndGet();
      return;
    }
    RenewReply renewed = reply.getRenewed();
    if (renewed.getNodesVersion() != nodesVersion) {
      nodesVersion = renewed.getNodesVersion();
      metadata.nodesVersion(nodesVersion);
      watcher.run();
    }
    evictions.renewed(renewed);
    metadata.delegated().onRenewed(renewed.getAlone());
    if (renewed.hasQuotas() || !knowsQuotas) {
      learn(renewed.getQuotas(), listener, learner);
    }
    // The service may have carried out a join whose answer has not arrived.
    if (renewed.getExpired() || lostBeforeJoin != lostLeases.get()) {
      rejoin(listener);
    } else {
      renewedAt = sent;
      extendLease(renewed.getTerm(), sent, cacheLeaseNanos(joined));
      metadata.holdings().renewed(renewed);
    }
    int dead = renewed.getDeadInodesCount();
    boolean moreFollow = deadBefore > 0 && dead != deadBefore && dead < DEAD_PER_COMMIT;
    deadBefore = dead;
    if (dead > 0 && dropping.compareAndSet(false, true)) {
      callbacks.execute(() -> drop(renewed, listener, !moreFollow));
    }
  }

  private void learn(QuotaNotice quotas, Listener listener, Executor learner) {
    metadata.delegated().quotas().changed(quotas.getVersion(), Set.copyOf(quotas.getUsersList()));
    if (!learning.compareAndSet(false, true)) {
      return;
    }
    learner.execute(() -> {
      try {
        listener.quotas(quotas.getVersion(), quotas.getLimitsBytes());
        quotasVersion = quotas.getVersion();
        knowsQuotas = true;
      } catch (FsException e) {
        LOG.warn("What counts for quotas was not reported, trying again: {}", e.getMessage());
      } finally {
        learning.set(false);
      }
    });
  }

  private Duration attempt() {
    return Duration.ofMillis(2 * periodMillis());
  }

  /**
   * Short enough for the cache lease, too. It is shorter than the node's lease, and the cache is
   * dropped when it runs out.
   */
  private long periodMillis() {
    long period = joined.getLeaseMillis() / RENEWALS_PER_LEASE;
    if (joined.getCacheLeaseMillis() > 0) {
      period = Math.min(period, joined.getCacheLeaseMillis() / RENEWALS_PER_CACHE_LEASE);
    }
    return Math.max(1, period);
  }

  private void rejoin(Listener listener) {
    LOG.warn("The lease had run out; joining again");
    lostLeases.set(lostBeforeJoin + 1);
    metadata.locks().onLeaseLost();
    metadata.delegated().onLeaseLost();
    join(joined.getNode(), null);
    long lost = lostLeases.get();
    lostBeforeJoin = lost;
    callbacks.execute(() -> {
      try {
        returnDirectories();
        var _ = listener.leaseLost().thenRun(() -> reopenedAfter.accumulateAndGet(lost, Math::max));
      } catch (RuntimeException e) {
        LOG.error("Could not open again what was open before the lease ran out", e);
      }
    });
  }

  private void returnDirectories() {
    try {
      metadata.delegated().onRejoined();
    } catch (FsException e) {
      LOG.warn("Not all delegated directories are returned yet: {}", e.getMessage());
    }
  }

  private void drop(RenewReply renewed, Listener listener, boolean reports) {
    try {
      List<InodeId> dead = renewed.getDeadInodesList().stream().map(InodeId::new).toList();
      listener.dead(dead);
      if (reports) {
        metadata.dropped(dead);
      }
    } catch (RuntimeException e) {
      LOG.warn("Dead inodes were not dropped; they are named again with a later renewal", e);
    } finally {
      dropping.set(false);
    }
  }

  /** Makes {@link #close} tell the service so, which then forgets a new host that holds nothing. */
  public void onStartFailed() {
    startFailed = true;
  }

  /**
   * Stops the renewals and leaves the cluster. If the service answers, it closes this node's files
   * at once.
   */
  @Override
  public void close() {
    if (renewals.isClosed()) {
      return;
    }
    renewals.close();
    callbacks.close();
    try {
      CompletableFuture<Void> ended = CompletableFuture.allOf(renewals.ended(), callbacks.ended());
      if (!environment.await(ended, Duration.ofSeconds(CLOSE_SECONDS))) {
        LOG.warn("A thread of the membership did not end within {} s", CLOSE_SECONDS);
      }
      endLease();
      Request.Builder request = Request.newBuilder();
      request.getMembershipBuilder().setLeave(joined.getNode()).setStartFailed(startFailed);
      metadata.calls().tryFor(request, LEAVE_DEADLINE);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (FsException e) {
      LOG.debug("The service was not told that this node leaves", e);
    }
  }
}
