package io.regionfs.caching.origin;

import static java.util.Collections.max;
import static java.util.concurrent.CompletableFuture.supplyAsync;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.Holes;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginCall;
import io.regionfs.proto.OriginFingerprint;
import io.regionfs.proto.OriginRead;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks a host that can reach an origin: this one if it can, else the others in turn. Safe for use
 * by many threads.
 *
 * <p>While a host may still answer, a call waits, until the thread is interrupted (EINTR) or the
 * mount's timeout has passed (ETIMEDOUT). If every host says that it cannot reach the origin, the
 * call fails with ENXIO. Each failure names the origin.
 */
public final class OriginClient implements OriginReader, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OriginClient.class);
  private static final int MOST_BYTES_IN_A_REPLY = RpcTransport.MAX_CALL_BYTES / 2;

  /** The origin gets this share of the timeout also after a silent peer has used all of it. */
  private static final int LEAST_SHARE = 10;

  /** Enough for a slow bucket's check, and within what a command waits for its node. */
  private static final Duration BUCKET_COMMAND = Duration.ofSeconds(50);

  private static final Duration COMMAND = Duration.ofSeconds(15);
  private static final Duration DISK = Duration.ofSeconds(5);
  private static final Duration QUESTION = Duration.ofSeconds(4);

  private static final Reply NO_ANSWER = ErrorReplies.of(Errno.EAGAIN, "no answer");

  /** Stands for a cache in the key of the connections whose calls do not wait for an origin. */
  private static final InodeId NO_CACHE = InodeId.ROOT;

  /** For so long after a failure, a host is asked last, and the log is not told again. */
  private static final long REMEMBERED_NANOS = Duration.ofSeconds(10).toNanos();

  private final Environment environment;
  private final MetadataClient metadata;
  private final RpcTransport transport;
  private final RemoteTraffic traffic = new RemoteTraffic();
  private final @Nullable Duration timeout;
  private final boolean program;

  /** Each cache has its own connections, because a hung origin takes all their places for calls. */
  private final Map<CacheAt, Peer> peers = new ConcurrentHashMap<>();

  private final Map<CacheAt, Long> failedAt = new ConcurrentHashMap<>();
  private final Map<InodeId, Long> warnedAt = new ConcurrentHashMap<>();

  /** The running ones, with the top directories of their caches. */
  private final Map<OriginSearch, InodeId> searches = new ConcurrentHashMap<>();

  private volatile @Nullable Own own;
  private volatile boolean closed;

  private record Peer(InetSocketAddress address, RpcClient client) {}

  private record CacheAt(InodeId cache, NodeId host) {}

  private record Own(NodeId node, OriginService service) {}

  /** The reply of a host that can reach the origin. */
  public record Answer(ClusterNode host, Reply reply) {}

  /**
   * @param timeout of reads; null: none
   * @param program whether this process has no mount, so that nodes cache the files for it
   */
  public OriginClient(
      Environment environment,
      MetadataClient metadata,
      RpcTransport transport,
      @Nullable Duration timeout,
      boolean program) {
    this.environment = environment;
    this.program = program;
    this.metadata = metadata;
    this.transport = transport;
    this.timeout = timeout;
  }

  /** This process is a node, whose service is called without the network. */
  public void connect(NodeId self, OriginService service) {
    own = new Own(self, service);
    service.samples().askBy(this::offerSampleAt);
    service.prints().askBy(this::findPrint);
  }

  private Fingerprints.@Nullable Print findPrint(InodeId file, boolean forerunner) {
    OriginCall.Builder call =
        OriginCall.newBuilder().setInode(file.value()).setFingerprint(forerunner);
    for (ClusterNode host : metadata.recentNodes()) {
      Reply reply =
          host.isLender() && serviceOf(host.id()) == null
              ? ask(host, NO_CACHE, call, QUESTION)
              : NO_ANSWER;
      try {
        if (reply.getErrno() == 0) {
          OriginFingerprint found = OriginFingerprint.parseFrom(reply.getValue());
          return new Fingerprints.Print(
              found.getInodeNumber(), found.getInodeMarks(), found.getSize(), found.getSample());
        }
      } catch (InvalidProtocolBufferException e) {
        throw new FsException(Errno.EPROTO, host.name() + " has sent a damaged fingerprint", e);
      }
    }
    return null;
  }

  private boolean offerSampleAt(NodeId host, InodeId file, long sample) {
    OriginCall.Builder call = OriginCall.newBuilder().setInode(file.value()).setSample(sample);
    return metadata.recentNodes().stream()
        .filter(node -> node.id().equals(host) && node.isLender() && serviceOf(host) == null)
        .noneMatch(node -> ask(node, NO_CACHE, call, QUESTION).getErrno() == Errno.ESTALE.code());
  }

  @Override
  public @Nullable Duration timeout() {
    return timeout;
  }

  @Override
  public Map<InodeId, String> troubles() {
    Map<InodeId, String> all = new HashMap<>();
    searches.forEach((search, top) -> search.trouble().ifPresent(text -> all.put(top, text)));
    return all;
  }

  @Override
  public InodeId cacheOf(InodeId file) {
    return whileCached(file, () -> new InodeId(CacheTree.placeOf(metadata, file).getCache()));
  }

  @Override
  public Place placeOf(InodeId file) {
    return whileCached(file, () -> CacheTree.lastingPlaceOf(metadata, file));
  }

  @Override
  public Attributes attributesOf(InodeId file) {
    return CacheTree.attributesOf(metadata, file);
  }

  @Override
  public boolean isBucket(InodeId cache) {
    return whileCached(cache, () -> recordOf(cache).hasBucket());
  }

  private CacheRecord recordOf(InodeId top) {
    return new CacheTree(metadata, top).record();
  }

  @Override
  public void read(InodeId file, Range range, long address, Duration waited) {
    read(file, range, address, waited, OriginRead.newBuilder().setCached(program));
  }

  @Override
  public void readExactly(InodeId file, Range range, long address) {
    read(file, range, address, Duration.ZERO, OriginRead.newBuilder());
  }

  @Override
  public void readTolerantly(InodeId file, Range range, long address, Duration waited) {
    read(
        file, range, address, waited, OriginRead.newBuilder().setCached(program).setTolerant(true));
  }

  private void read(
      InodeId file, Range range, long address, Duration waited, OriginRead.Builder how) {
    Duration limit = leftAfter(waited);
    for (int done = 0; done < range.length(); ) {
      how.setOffset(range.offset() + done).setLength(range.length() - done).setUntil(range.until());
      try (Destination destination = new Destination(address + done)) {
        done += readSome(file, how.build(), destination, limit);
      }
    }
  }

  private @Nullable Duration leftAfter(Duration waited) {
    return timeout == null
        ? null
        : max(List.of(timeout.minus(waited), timeout.dividedBy(LEAST_SHARE)));
  }

  @Override
  public void prepare(InodeId file, Duration waited) {
    var _ = prepare(file, OriginRead.newBuilder(), waited);
  }

  @Override
  public long identify(Attributes file, Duration waited) {
    OriginRead.Builder ask = OriginRead.newBuilder().setOpens(true).setIdentifies(true);
    ask.setLength((int) Math.min(Long.BYTES, file.size()));
    long scratch = RawMemory.allocate(Long.BYTES);
    try (Destination destination = new Destination(scratch)) {
      RawMemory.putLong(scratch, 0);
      var _ = readSome(file.inode(), ask.build(), destination, leftAfter(waited));
      return RawMemory.getLong(scratch);
    } finally {
      RawMemory.free(scratch);
    }
  }

  @Override
  public boolean readDisk(NodeId keeper, InodeId file, Range range, long address, Duration waited) {
    Duration left = leftAfter(waited);
    Duration deadline = left == null || left.compareTo(DISK) > 0 ? DISK : left.dividedBy(2);
    OriginCall.Builder call = OriginCall.newBuilder().setInode(file.value());
    call.getReadBuilder().setCached(true).setFromDisk(true).setUntil(range.until());
    for (int done = 0, length; done < range.length(); done += length) {
      length = Math.min(range.length() - done, MOST_BYTES_IN_A_REPLY);
      call.getReadBuilder().setOffset(range.offset() + done).setLength(length);
      ByteString bytes = ask(metadata.node(keeper), cacheOf(file), call, deadline).getValue();
      if (bytes.size() != length) {
        return false;
      }
      RawMemory.put(address + done, bytes.toByteArray(), 0, length);
    }
    return true;
  }

  @Override
  public Holes prepareAndMap(InodeId file, Duration waited) {
    return prepare(file, OriginRead.newBuilder().setMostHoles(HoleMaps.MOST_HOLES), waited);
  }

  @Override
  public boolean prepareGrowing(InodeId file) {
    try {
      if (isBucket(cacheOf(file))) {
        return false;
      }
      var _ = prepare(file, OriginRead.newBuilder().setTolerant(true), Duration.ZERO);
      return true;
    } catch (FsException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
      return false;
    }
  }

  private Holes prepare(InodeId file, OriginRead.Builder how, Duration waited) {
    OriginRead first = how.setLength(1).setOpens(true).setCached(program).build();
    long scratch = RawMemory.allocate(HoleMaps.answerBytes(first));
    try (Destination destination = new Destination(scratch)) {
      int bytes = readSome(file, first, destination, leftAfter(waited));
      return HoleMaps.read(scratch + 1, bytes - 1);
    } finally {
      RawMemory.free(scratch);
    }
  }

  /** Returns how many bytes the destination has got, at least one. */
  private int readSome(
      InodeId file, OriginRead range, Destination destination, @Nullable Duration limit) {
    InodeId top = cacheOf(file);
    Read read = new Read(top, file, range, destination);
    var _ = whileCached(file, () -> askAny(top, file, read, limit));
    return destination.bytes();
  }

  /** The attempts of one read. */
  private final class Read implements OriginSearch.Call {
    private final InodeId top;
    private final InodeId file;
    private final OriginRead range;
    private final Destination destination;

    /** This host's attempt, which the next one joins while it has not failed. */
    private CompletableFuture<Reply> local = CompletableFuture.completedFuture(NO_ANSWER);

    Read(InodeId top, InodeId file, OriginRead range, Destination destination) {
      this.top = top;
      this.file = file;
      this.range = range;
      this.destination = destination;
    }

    @Override
    public Reply to(ClusterNode host, OriginSearch.Attempt attempt) {
      Duration deadline = attempt.deadline();
      OriginService service = serviceOf(host.id());
      int most = service != null ? OriginService.MOST_BYTES : MOST_BYTES_IN_A_REPLY;
      OriginRead part =
          range.toBuilder()
              .setLength(Math.min(range.getLength(), most))
              .setSilenceMillis((int) attempt.silence().toMillis())
              .setHasty(attempt.hasty())
              .build();
      if (service != null) {
        if (local.getNow(Reply.getDefaultInstance()).getErrno() != 0) {
          local = service.read(file, part, destination);
        }
        return await(local, deadline);
      }
      Reply reply =
          ask(host, top, OriginCall.newBuilder().setInode(file.value()).setRead(part), deadline);
      if (reply.getErrno() == 0) {
        ByteString bytes = reply.getValue();
        if (bytes.isEmpty() || bytes.size() > HoleMaps.answerBytes(part)) {
          throw new FsException(Errno.EPROTO, bytes.size() + " bytes for " + part.getLength());
        }
        destination.accept(bytes.toByteArray());
      }
      return reply;
    }
  }

  private static <T> T whileCached(InodeId file, Supplier<T> call) {
    try {
      return call.get();
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT || e.errno() == Errno.ENODATA) {
        throw new FsException(Errno.ESTALE, "inode " + file + " is not in its cache any more", e);
      }
      throw e;
    }
  }

  /** Has a host begin to import the tree of a cache, unless it is at that already. */
  public Answer beginImport(InodeId top) {
    OriginCall.Builder call = OriginCall.newBuilder().setInode(top.value()).setRefresh(true);
    // A slow bucket's check is awaited, or several hosts would begin to import it.
    return recordOf(top).hasBucket()
        ? askAny(top, top, (host, attempt) -> ask(host, top, call, BUCKET_COMMAND), BUCKET_COMMAND)
        : askAny(top, top, (host, attempt) -> ask(host, top, call, attempt.deadline()), COMMAND);
  }

  /** Completes when all other hosts have answered, or have failed to. */
  CompletableFuture<Void> sendLogin(ByteString envelope, Executor threads) {
    OriginCall call = OriginCall.newBuilder().setLogin(envelope).build();
    return CompletableFuture.allOf(
        metadata.recentNodes().stream()
            .filter(host -> host.isLender() && serviceOf(host.id()) == null)
            .map(
                host -> supplyAsync(() -> ask(host, NO_CACHE, call.toBuilder(), QUESTION), threads))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** How far that import is. */
  public CacheImport importAt(NodeId host, InodeId top) {
    OriginCall.Builder call = OriginCall.newBuilder().setInode(top.value()).setRefresh(false);
    Reply reply = ask(metadata.node(host), NO_CACHE, call, COMMAND);
    if (reply.getErrno() != 0) {
      throw new FsException(Errno.of(reply.getErrno()), reply.getDetail());
    }
    return reply.getCacheImport();
  }

  /** What a host has done for a cache. If it does not answer, the origin is unreachable there. */
  public CacheCounts countsAt(ClusterNode host, InodeId top) {
    OriginCall.Builder call =
        OriginCall.newBuilder().setInode(top.value()).setCounts(Ping.getDefaultInstance());
    Reply reply = ask(host, NO_CACHE, call, QUESTION);
    return reply.getErrno() == 0
        ? reply.getCacheCounts()
        : CacheCounts.newBuilder().setUnreachable(reply.getDetail()).build();
  }

  /** False also if the host does not answer, or does not know the question. */
  public boolean hasDisk(ClusterNode host) {
    OriginCall.Builder call = OriginCall.newBuilder().setHasDisk(Ping.getDefaultInstance());
    return ask(host, NO_CACHE, call, QUESTION).getErrno() == 0;
  }

  private Answer askAny(
      InodeId top, InodeId subject, OriginSearch.Call call, @Nullable Duration limit) {
    CacheRecord cache = recordOf(top);
    OriginSearch search = new OriginSearch(environment, cache, call, limit);
    searches.put(search, top);
    try {
      while (true) {
        Answer answer =
            search.round(
                hostsFor(top, cache, subject),
                host -> failedAt.put(new CacheAt(top, host.id()), environment.nanos()));
        if (answer != null) {
          return answer;
        }
        FsException failure = warned(top, search.failure(closed));
        if (failure.errno() != Errno.ETIMEDOUT || search.isOverdue()) {
          throw failure;
        }
        environment.sleep(OriginSearch.PAUSE);
        cache = recordOf(top); // fails if the cache has been removed
      }
    } catch (InterruptedException e) {
      throw interrupted(e);
    } catch (FsException e) {
      throw e.errno() == Errno.EINTR ? e : warned(top, e);
    } finally {
      searches.remove(search);
    }
  }

  /** A program gets only the error's number, so the log has to name the origin. */
  private FsException warned(InodeId top, FsException failure) {
    if (!isRecent(warnedAt.get(top))) {
      warnedAt.put(top, environment.nanos());
      LOG.warn("{}", failure.detail());
    }
    return failure;
  }

  private boolean isRecent(@Nullable Long time) {
    return time != null && environment.nanos() - time < REMEMBERED_NANOS;
  }

  /**
   * This host, the one that has added a bucket, the others in an order that depends on the subject,
   * and last those that have just failed.
   */
  private List<ClusterNode> hostsFor(InodeId top, CacheRecord cache, InodeId subject) {
    List<ClusterNode> hosts = new ArrayList<>(metadata.recentNodes());
    hosts.removeIf(host -> !host.isLender());
    long seed = new SplittableRandom(subject.value()).nextLong();
    hosts.sort(
        Comparator.comparingLong(
            host -> new SplittableRandom(seed + host.id().value()).nextLong()));
    if (cache.hasBucket()) {
      hosts.sort(Comparator.comparing(host -> host.id().value() != cache.getHost()));
    }
    List<ClusterNode> ordered = new ArrayList<>();
    List<ClusterNode> failed = new ArrayList<>();
    for (ClusterNode host : hosts) {
      List<ClusterNode> own =
          isRecent(failedAt.get(new CacheAt(top, host.id()))) ? failed : ordered;
      own.add(serviceOf(host.id()) != null ? 0 : own.size(), host);
    }
    ordered.addAll(failed);
    return ordered;
  }

  private @Nullable OriginService serviceOf(NodeId host) {
    Own here = own;
    return here != null && here.node.equals(host) ? here.service : null;
  }

  /** What other hosts have read for this one from their origins and disks. */
  public RemoteTraffic traffic() {
    return traffic;
  }

  /** A host that does not answer counts as one that has answered EAGAIN. */
  private Reply ask(ClusterNode host, InodeId cache, OriginCall.Builder call, Duration deadline) {
    Request request = Request.newBuilder().setClientId(1).setOrigin(call).build();
    OriginService service = serviceOf(host.id());
    if (service != null) {
      CompletableFuture<Reply> reply = new CompletableFuture<>();
      service.handle(request, reply::complete);
      return await(reply, deadline);
    }
    try {
      Reply reply = clientOf(host, cache).call(request, deadline);
      if (call.hasRead()) {
        traffic.with(host.id()).calls().read(reply.getValue().size());
      }
      return reply;
    } catch (RpcException e) {
      return NO_ANSWER;
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private Reply await(CompletableFuture<Reply> reply, Duration deadline) {
    try {
      var _ = environment.await(reply, deadline);
      return reply.exceptionally(failure -> NO_ANSWER).getNow(NO_ANSWER);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // closed when the address changes, or by close()
  private RpcClient clientOf(ClusterNode host, InodeId cache) {
    CacheAt key = new CacheAt(cache, host.id());
    Peer known = peers.get(key);
    if (known != null && !known.address.equals(host.rpc()) && peers.remove(key, known)) {
      known.client.close();
    }
    return peers.computeIfAbsent(
            key,
            absent ->
                new Peer(host.rpc(), transport.clientOf(host.id(), host.rpc(), host.readOnly())))
        .client;
  }

  private static FsException interrupted(InterruptedException e) {
    return new FsException(Errno.EINTR, "interrupted while an origin is awaited", e);
  }

  @Override
  public void close() {
    closed = true;
    peers.values().forEach(peer -> peer.client.close());
  }
}
