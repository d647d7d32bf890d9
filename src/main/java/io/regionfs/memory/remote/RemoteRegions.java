package io.regionfs.memory.remote;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.SmallRead;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.homes.HomeRetryExecutor;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.parts.ClusterRegions;
import io.regionfs.memory.parts.LayoutRegion;
import io.regionfs.memory.words.WordWaiter;
import io.regionfs.memory.words.WordWaits;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.proto.AdoptCopy;
import io.regionfs.proto.AskLoad;
import io.regionfs.proto.BeginPart;
import io.regionfs.proto.Borrow;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.CopyAdopted;
import io.regionfs.proto.CopyPlace;
import io.regionfs.proto.FindWordChange;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Ping;
import io.regionfs.proto.ReadFiles;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Staged;
import io.regionfs.proto.TakeOver;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.proto.WriteLeaseEnd;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The regions whose home is another host. All threads share one connection and one client for calls
 * per home, which are opened when first needed. To be closed after the last use of its regions and
 * buffers. The caller closes the constructor's arguments.
 */
public final class RemoteRegions implements Regions {

  private static final Duration MOVING_PAUSE = Duration.ofMillis(2);

  /** A reader then turns to the primary. */
  private static final Duration BACKUP_TIMEOUT = Duration.ofMillis(500);

  private final Environment environment;
  private final Fabric fabric;
  private final HomeRetryExecutor homes;

  /**
   * The connections for writes under a lease. On the others, calls may be waiting until the home
   * has recalled the lease, which in turn waits for the write.
   */
  private final HomeRetryExecutor homesOfLeases;

  private final HomeClient caller;
  private final ScratchPool<Workspace> workspaces;

  /** For regions that this host opens as their user. */
  private final RemoteAccess access;

  /** For copies. */
  private final RemoteAccess plainAccess;

  private final ScratchPool<MemoryBatch> batches;

  private final SmallFileCalls smallFiles;
  private final WordWaits waits;

  public RemoteRegions(
      Environment environment,
      Metadata metadata,
      Fabric fabric,
      RpcTransport transport,
      RemoteOptions options) {
    this(environment, metadata, fabric, transport, options, null);
  }

  /**
   * @param leases null: homes cannot call this host, so it takes no write leases
   */
  public RemoteRegions(
      Environment environment,
      Metadata metadata,
      Fabric fabric,
      RpcTransport transport,
      RemoteOptions options,
      @Nullable WriteLeases leases) {
    this.environment = environment;
    this.fabric = fabric;
    RemoteTraffic traffic = new RemoteTraffic();
    this.homes = new HomeRetryExecutor(environment, metadata, fabric, transport, options, traffic);
    this.homesOfLeases =
        new HomeRetryExecutor(environment, metadata, fabric, transport, options, traffic);
    this.workspaces = new ScratchPool<>(fabric, workspace -> workspace);
    this.access = RemoteAccess.to(homes, workspaces, leases);
    this.plainAccess = RemoteAccess.to(homes, workspaces, null);
    this.caller = access.caller();
    if (leases != null) {
      leases.writeBy(RemoteAccess.to(homesOfLeases, workspaces, null));
    }
    this.batches = new ScratchPool<>(fabric, MemoryBatch::new);
    this.smallFiles = new SmallFileCalls(homes, caller);
    this.waits = new WordWaits(environment);
  }

  public Environment environment() {
    return environment;
  }

  @Override
  @MustBeClosed
  public Region open(InodeId inode, NodeId home, boolean mayBeNew) {
    return open(inode, home, mayBeNew, ANY_LAYOUT);
  }

  @Override
  public long fence(InodeId inode, NodeId host, long layoutVersion) {
    HomeCall call = about(inode).setFence(layoutVersion).build();
    return ask(host, call).getFenced().getFreeBytes();
  }

  @Override
  @MustBeClosed
  public Region beginPart(InodeId inode, NodeId host, long layoutVersion, long bytes) {
    long number = environment.random().nextLong(1, Long.MAX_VALUE);
    BeginPart.Builder part = BeginPart.newBuilder().setLayoutVersion(layoutVersion).setBytes(bytes);
    var _ = ask(host, copyCall(inode, number).setBeginPart(part).build());
    return openCopy(inode, host, number);
  }

  @Override
  public void renewPart(InodeId inode, NodeId host, long layoutVersion) {
    BeginPart.Builder part = BeginPart.newBuilder().setLayoutVersion(layoutVersion).setRenews(true);
    var _ = ask(host, about(inode).setBeginPart(part).build());
  }

  @Override
  @MustBeClosed
  public Region open(InodeId inode, NodeId home, boolean mayBeNew, long layoutVersion) {
    CallTarget target = new CallTarget(inode, 0, 0, layoutVersion, BufferLease.NONE);
    RemoteRegion region = new RemoteRegion(target, home, mayBeNew, access);
    if (mayBeNew) {
      region.attach(); // so that the home has it when another host asks
    }
    return region;
  }

  @Override
  @MustBeClosed
  public Region openUnderLease(InodeId inode, NodeId home, long layoutVersion, long lease) {
    return new RemoteRegion(new CallTarget(inode, 0, 0, layoutVersion, lease), home, false, access);
  }

  /**
   * Opens the copy of a region that another host keeps. Only the region's home may do this.
   *
   * @param number that the home chose for the copy
   */
  @MustBeClosed
  public Region openCopy(InodeId inode, NodeId host, long number) {
    return new RemoteRegion(new CallTarget(inode, number, 0), host, false, plainAccess);
  }

  @Override
  public Map<NodeId, Long> equalBackups(InodeId inode, NodeId primary) {
    HomeCall call = about(inode).setEqualBackups(Ping.getDefaultInstance()).build();
    return ask(primary, call).getWriteLease().getCopiesList().stream()
        .collect(Collectors.toMap(place -> new NodeId(place.getNode()), CopyPlace::getNumber));
  }

  @Override
  public Region readBackup(InodeId inode, NodeId host, long number) {
    return new RemoteRegion(
        new CallTarget(inode, number, 0), host, false, plainAccess.givingUpAfter(BACKUP_TIMEOUT));
  }

  /**
   * Has another host begin an empty copy of a region whose home is {@code home}. ENOSPC if that
   * host cannot spare the bytes that will be copied.
   */
  public void makeCopy(InodeId inode, NodeId host, long number, NodeId home, long fillBytes) {
    HomeCall.Builder call =
        copyCall(inode, number).setMakeCopy(home.value()).setFillBytes(fillBytes);
    var _ = ask(host, call.build());
  }

  /** Makes the copy that a former home has left at another host one of this home. */
  public CopyAdopted adoptCopy(InodeId inode, NodeId host, long number, AdoptCopy ask) {
    HomeCall call = copyCall(inode, number).setAdoptCopy(ask).build();
    return ask(host, call).getCopyAdopted();
  }

  /** Gives a copy another number. Who knows only the old one cannot change the copy any more. */
  public void renumberCopy(InodeId inode, NodeId host, long number, long now) {
    HomeCall.Builder call = copyCall(inode, number).setRenumberCopy(now);
    var _ = ask(host, call.build());
  }

  @Override
  public NodeId bufferingHost(InodeId inode, NodeId home) {
    HomeCall call = about(inode).setStat(Ping.getDefaultInstance()).setOnlyMemory(true).build();
    return new NodeId(ask(home, call).getBufferingNode());
  }

  /** Recalls a write lease that another host has from this home. */
  public WriteLeaseEnd recallWriteLease(InodeId inode, NodeId holder, long lease) {
    HomeCall call = about(inode).setRecallWriteLease(lease).build();
    return ask(holder, call).getWriteLeaseEnd();
  }

  /** Best effort: the host also finds out by itself that nobody needs the copy. */
  public void dropCopy(InodeId inode, NodeId host, long number) {
    HomeCall call = copyCall(inode, number).setDropCopy(Ping.getDefaultInstance()).build();
    caller.tell(host, call);
  }

  private static HomeCall.Builder about(InodeId inode) {
    return HomeCall.newBuilder().setInode(inode.value());
  }

  private static HomeCall.Builder copyCall(InodeId inode, long number) {
    return about(inode).setCopy(number);
  }

  @Override
  public void replaceLost(InodeId inode, NodeId copy) {
    HomeCall call = about(inode).setReplaceLost(Ping.getDefaultInstance()).build();
    var _ = ask(copy, call);
  }

  /**
   * Asks a host which of these regions it does not have, although it may be their home, and which
   * of their copies at {@code self} it does not use.
   */
  public HomeReply findMissing(List<InodeId> inodes, NodeId home, NodeId self) {
    HomeCall call =
        HomeCall.newBuilder().setFindMissing(list(inodes)).setSender(self.value()).build();
    return ask(home, call);
  }

  /**
   * Makes a host promise to make no region of a file under a layout before this version. Returns
   * false if it has one.
   */
  public boolean tryMakeGiveUp(InodeId inode, NodeId home, long version) {
    HomeCall.Builder call = HomeCall.newBuilder().setFindMissing(list(List.of(inode)));
    return ask(home, call.setLayoutVersion(version).build()).getMissing().getInodesCount() > 0;
  }

  /** Tells a host that {@code self} has lost its bytes of these files. */
  public void reportLost(List<InodeId> inodes, NodeId host, NodeId self) {
    HomeCall call =
        HomeCall.newBuilder().setReportLost(list(inodes)).setSender(self.value()).build();
    var _ = ask(host, call);
  }

  private static InodeList list(List<InodeId> inodes) {
    return InodeList.newBuilder()
        .addAllInodes(inodes.stream().map(InodeId::value).toList())
        .build();
  }

  @Override
  public void keepCopies(InodeId inode, NodeId home, int wanted) {
    HomeCall call = about(inode).setKeepCopies(wanted).build();
    var _ = ask(home, call);
  }

  /** Opens a region that exists, for a program that uses it as memory. The caller closes it. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed with the result
  public RemoteMemory openMemory(InodeId inode, Layout layout) {
    LayoutRegion file =
        new ClusterRegions(environment, this, homes.metadata()).open(inode, layout, false);
    return new RemoteMemory(inode, file, homes, batches, waits);
  }

  /** This process's threads that sleep in {@link RemoteMemory#await}. */
  public List<WordWaiter> wordWaiters() {
    return waits.waiters((int) ProcessHandle.current().pid());
  }

  @Override
  public RegionStat stat(InodeId inode, NodeId home) {
    HomeCall call = about(inode).setStat(Ping.getDefaultInstance()).build();
    return ProtoConversions.regionStat(ask(home, call).getStat());
  }

  @Override
  public OptionalLong findWordChange(InodeId inode, NodeId host, AppendOutcomeQuery query) {
    long age = query.message(environment.nanos()).getAgeNanos();
    FindWordChange.Builder find = FindWordChange.newBuilder().setId(query.id()).setAgeNanos(age);
    try {
      HomeReply reply = ask(host, about(inode).setFindWordChange(find).build());
      return reply.hasOldWord() ? OptionalLong.of(reply.getOldWord()) : OptionalLong.empty();
    } catch (FsException e) {
      throw new FsException(
          Errno.ECONNRESET, "it is not known whether a word was changed: " + e.detail(), e);
    }
  }

  @Override
  public boolean isEmpty(InodeId inode, NodeId home) {
    HomeReply reply =
        ask(home, about(inode).setStat(Ping.getDefaultInstance()).setMaybeUnwritten(true).build());
    return reply.hasUnwritten() || reply.getStat().getSize() == 0;
  }

  @Override
  public Map<InodeId, byte[]> readSmall(List<InodeId> files, NodeId home) {
    return smallFiles.read(files, home);
  }

  /**
   * Reads all of a small file from a host's cached copy. False if it cannot send them now.
   *
   * @param bytes as large as the file; null: only asks whether the host has it, unless {@linkplain
   *     KnownCopies that is known}
   * @param mayWait as in {@link ReadFiles}
   */
  public boolean readSmallCached(
      Attributes file, NodeId host, @Nullable Payload bytes, boolean mayWait) {
    return smallFiles.readCached(file, host, bytes, mayWait);
  }

  /**
   * Joins the chain of a small sealed file at its home, which sends the bytes to the first link.
   */
  public SmallRead joinAndReadSmall(Attributes file, CachedAt own, Payload bytes) {
    ReadFiles.Builder ask = ReadFiles.newBuilder().addInodes(file.inode().value()).setJoin(own);
    return smallFiles.read(file.home(), ask, bytes);
  }

  @Override
  public boolean askToRestore(InodeId inode, NodeId host) {
    return askCache(host, CacheCall.newBuilder().setRestore(list(List.of(inode)))).getInodesCount()
        > 0;
  }

  /** Makes a call about cached copies once, if the host can be reached. */
  public void tellCache(NodeId host, CacheCall.Builder ask) {
    HomeCall call = HomeCall.newBuilder().setCache(ask).build();
    caller.tell(host, call);
  }

  /** Repeats a call about cached copies until a host answers it. */
  public CacheReply askCache(NodeId host, CacheCall.Builder call) {
    return ask(host, HomeCall.newBuilder().setCache(call).build()).getCache();
  }

  /** Asks a home for a step of giving a region to this host. */
  public HomeReply handOver(InodeId inode, NodeId home, HandOver step, Duration deadline) {
    HomeCall call = about(inode).setHandOver(step).build();
    return caller.untilAnswered(home, call, deadline);
  }

  @Override
  public void move(InodeId inode, NodeId from, NodeId to) {
    TakeOver ask =
        TakeOver.newBuilder()
            .setFrom(from.value())
            .setTicket(environment.random().nextLong())
            .build();
    HomeCall call = about(inode).setTakeOver(ask).build();
    TakeOverProgress progress = TakeOverProgress.getDefaultInstance();
    while (!progress.getFinished()) {
      progress = ask(to, call).getTakeOver();
      environment.sleep(MOVING_PAUSE, FsException.interruptedWhile("region " + inode + " moves"));
    }
    if (progress.getErrno() != 0) {
      throw new FsException(Errno.of(progress.getErrno()), progress.getDetail());
    }
  }

  @Override
  public @Nullable ClusterNode askLoad(ClusterNode host, boolean afterRemovals) {
    AskLoad.Builder ask = AskLoad.newBuilder().setAfterRemovals(afterRemovals);
    Reply reply;
    do {
      reply = caller.tryAsk(host.id(), HomeCall.newBuilder().setLoad(ask).build());
    } while (reply != null && reply.getHome().getLoad().getStillFreeing());
    if (reply == null || reply.getErrno() == Errno.EAGAIN.code()) {
      return null;
    }
    return reply.getHome().hasLoad() ? host.with(reply.getHome().getLoad()) : host;
  }

  /** A survey that uses the connections and the timeout of this object. */
  public HostSurvey newSurvey() {
    return new HostSurvey(environment, homes.metadata(), this);
  }

  @Override
  public void awaitFences() {
    homes.awaitFences();
  }

  @Override
  public @Nullable Duration timeout() {
    return homes.options().giveUpAfter();
  }

  /** Repeats a call until a host answers it. */
  public HomeReply ask(NodeId host, HomeCall call) {
    return caller.untilAnswered(host, call, homes.options().attempt());
  }

  /**
   * Opens a ring at another host. The caller closes it.
   *
   * @param open is answered with the ring's memory, also if it is repeated
   */
  @SuppressWarnings("MustBeClosedChecker") // the buffer closes with the ring
  public RemoteRing openRing(NodeId host, HomeCall open, int bytes) {
    return homes.untilDone(
        host,
        link -> {
          Staged place = caller.once(link, open, homes.options().attempt()).getStaged();
          MappedBuffer buffer = MappedBuffer.make(fabric, RemoteRing.BUFFER_BYTES);
          return new RemoteRing(
              homes.options().attempt(),
              host,
              link,
              place,
              bytes,
              buffer,
              traffic().with(host).oneSided());
        });
  }

  /** As {@link HomeRetryExecutor#linkTrouble}. */
  public String linkTrouble() {
    return homes.linkTrouble();
  }

  /** What this object has transferred. */
  public RemoteTraffic traffic() {
    return homes.traffic();
  }

  @Override
  public void borrow(List<InodeId> files, NodeId home, boolean opening) {
    Borrow.Builder ask = Borrow.newBuilder().setOpening(opening);
    files.forEach(file -> ask.addInodes(file.value()));
    if (opening) {
      ask.setTicket(environment.random().nextLong());
      var _ = ask(home, HomeCall.newBuilder().setBorrow(ask).build());
    } else {
      caller.tell(home, HomeCall.newBuilder().setBorrow(ask).build());
    }
  }

  @Override
  public void drop(InodeId inode, NodeId home) {
    HomeCall call = about(inode).setDrop(Ping.getDefaultInstance()).build();
    caller.tell(home, call);
  }

  /** These are the regions of others. */
  @Override
  public boolean hasRoom() {
    return false;
  }

  @Override
  @MustBeClosed
  public TransferBuffer newBuffer(int bytes) {
    return MappedBuffer.forTransfers(fabric, bytes);
  }

  @Override
  public long lockableBufferBytes() {
    return fabric.lockedMemory().bufferBytes();
  }

  @Override
  public void close() {
    waits.close();
    homes.close();
    homesOfLeases.close();
    workspaces.close();
    batches.close();
  }
}
