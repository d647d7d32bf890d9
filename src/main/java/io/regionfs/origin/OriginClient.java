package io.regionfs.origin;

import com.google.protobuf.ByteString;
import io.regionfs.data.Origins;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.OriginCall;
import io.regionfs.proto.OriginRead;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.Refusal;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.Environment;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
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
public final class OriginClient implements Origins, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OriginClient.class);
  private static final int MOST_BYTES_IN_A_REPLY = RpcTransport.MAX_CALL_BYTES / 2;

  /** Each round waits twice as long for a host as the one before. */
  private static final Duration FIRST_ATTEMPT = Duration.ofSeconds(10);

  /** The origin gets this share of the timeout also after a silent peer has used all of it. */
  private static final int LEAST_SHARE = 10;

  private static final Duration LONGEST_ATTEMPT = Duration.ofMinutes(5);
  private static final Duration COMMAND = Duration.ofSeconds(15);
  private static final Duration QUESTION = Duration.ofSeconds(4);
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final Reply NO_ANSWER = Refusal.of(Errno.EAGAIN, "no answer");

  /** Stands for a cache in the key of the connections whose calls do not wait for an origin. */
  private static final InodeId NO_CACHE = InodeId.ROOT;

  /** For so long after a failure, a host is asked last, and the log is not told again. */
  private static final long REMEMBERED_NANOS = Duration.ofSeconds(10).toNanos();

  private final Environment environment;
  private final MetadataClient metadata;
  private final RpcTransport transport;
  private final @Nullable Duration timeout;
  private final boolean program;

  /** Each cache has its own connections, because a hung origin takes all their places for calls. */
  private final Map<CacheAt, Peer> peers = new ConcurrentHashMap<>();

  private final Map<CacheAt, Long> failedAt = new ConcurrentHashMap<>();
  private final Map<InodeId, Long> warnedAt = new ConcurrentHashMap<>();
  private volatile @Nullable Own own;
  private volatile boolean closed;

  private record Peer(InetSocketAddress address, RpcClient client) {}

  private record CacheAt(InodeId cache, NodeId host) {}

  private record Own(NodeId node, OriginService service) {}

  @FunctionalInterface
  private interface Call {
    Reply to(ClusterNode host, Duration deadline);
  }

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
  public InodeId cacheOf(InodeId file) {
    return whileCached(file, () -> new InodeId(CacheTree.placeOf(metadata, file).getCache()));
  }

  @Override
  public void read(InodeId file, long offset, long address, int length, Duration waited) {
    Duration limit = leftAfter(waited);
    for (int done = 0; done < length; ) {
      OriginRead.Builder rest =
          OriginRead.newBuilder().setOffset(offset + done).setLength(length - done);
      try (Destination destination = new Destination(address + done)) {
        done += readSome(file, rest.setCached(program).build(), destination, limit);
      }
    }
  }

  private @Nullable Duration leftAfter(Duration waited) {
    return timeout == null ? null : longer(timeout.minus(waited), timeout.dividedBy(LEAST_SHARE));
  }

  @Override
  public void prepare(InodeId file, Duration waited) {
    OriginRead first =
        OriginRead.newBuilder().setLength(1).setOpens(true).setCached(program).build();
    long scratch = Memory.allocate(1);
    try (Destination destination = new Destination(scratch)) {
      int unused = readSome(file, first, destination, leftAfter(waited));
    } finally {
      Memory.free(scratch);
    }
  }

  /** Returns how many bytes the destination has got, at least one. */
  private int readSome(
      InodeId file, OriginRead range, Destination destination, @Nullable Duration limit) {
    var unused =
        whileCached(
            file,
            () -> {
              InodeId top = cacheOf(file);
              Call call = (host, deadline) -> readAt(host, top, file, range, destination, deadline);
              return askAny(top, file, call, limit);
            });
    return destination.bytes();
  }

  private Reply readAt(
      ClusterNode host,
      InodeId top,
      InodeId file,
      OriginRead range,
      Destination destination,
      Duration deadline) {
    OriginService service = serviceOf(host.id());
    int most = service != null ? OriginService.MOST_BYTES : MOST_BYTES_IN_A_REPLY;
    OriginRead part = range.toBuilder().setLength(Math.min(range.getLength(), most)).build();
    if (service != null) {
      return await(service.read(file, part, destination), deadline);
    }
    Reply reply =
        ask(host, top, OriginCall.newBuilder().setInode(file.value()).setRead(part), deadline);
    if (reply.getErrno() == 0) {
      ByteString bytes = reply.getValue();
      if (bytes.isEmpty() || bytes.size() > part.getLength()) {
        throw new FsException(Errno.EPROTO, bytes.size() + " bytes for " + part.getLength());
      }
      destination.accept(bytes.toByteArray());
    }
    return reply;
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
    return askAny(top, top, (host, deadline) -> ask(host, top, call, deadline), COMMAND);
  }

  /** Completes when all other hosts have answered, or have failed to. */
  CompletableFuture<Void> sendLogin(ByteString envelope, Executor threads) {
    return CompletableFuture.allOf(
        metadata.recentNodes().stream()
            .filter(host -> host.isLender() && serviceOf(host.id()) == null)
            .map(
                host ->
                    CompletableFuture.supplyAsync(
                        () ->
                            ask(
                                host,
                                NO_CACHE,
                                OriginCall.newBuilder().setLogin(envelope),
                                QUESTION),
                        threads))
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

  private Answer askAny(InodeId top, InodeId subject, Call call, @Nullable Duration limit) {
    long start = environment.nanos();
    for (Duration attempt = FIRST_ATTEMPT; true; attempt = doubled(attempt)) {
      List<String> reasons = new ArrayList<>();
      boolean mayAnswer = false;
      for (ClusterNode host : hostsFor(top, subject)) {
        Duration left = limit == null ? attempt : limit.minusNanos(environment.nanos() - start);
        if (left.isNegative() || left.isZero()) {
          mayAnswer = true;
          break;
        }
        Reply reply = call.to(host, shorter(attempt, left));
        if (reply.getErrno() == 0) {
          return new Answer(host, reply);
        }
        Errno errno = Errno.of(reply.getErrno());
        boolean silent = errno == Errno.EAGAIN || errno == Errno.ETIMEDOUT || errno == Errno.EIO;
        if (!silent && errno != Errno.ENXIO) {
          throw warned(top, new FsException(errno, reply.getDetail()));
        }
        failedAt.put(new CacheAt(top, host.id()), environment.nanos());
        reasons.add(host.name() + ": " + reply.getDetail());
        mayAnswer |= silent;
      }
      String origin = "the origin " + new CacheTree(metadata, top).record().getOrigin();
      String why = reasons.isEmpty() ? "" : " (" + String.join("; ", reasons) + ")";
      if (!mayAnswer || closed) {
        throw warned(top, new FsException(Errno.ENXIO, "no host can read " + origin + why));
      }
      FsException late =
          warned(top, new FsException(Errno.ETIMEDOUT, origin + " does not answer" + why));
      if (limit != null && environment.nanos() - start >= limit.toNanos()) {
        throw late;
      }
      pause();
    }
  }

  private static Duration doubled(Duration attempt) {
    return shorter(attempt.multipliedBy(2), LONGEST_ATTEMPT);
  }

  private static Duration longer(Duration one, Duration other) {
    return one.compareTo(other) > 0 ? one : other;
  }

  private static Duration shorter(Duration one, Duration other) {
    return one.compareTo(other) < 0 ? one : other;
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
   * This host, the others in an order that depends on the subject, and last those that have just
   * failed.
   */
  private List<ClusterNode> hostsFor(InodeId top, InodeId subject) {
    List<ClusterNode> hosts = new ArrayList<>(metadata.recentNodes());
    hosts.removeIf(host -> !host.isLender());
    long seed = new SplittableRandom(subject.value()).nextLong();
    hosts.sort(
        Comparator.comparingLong(
            host -> new SplittableRandom(seed + host.id().value()).nextLong()));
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
      return clientOf(host, cache).call(request, deadline);
    } catch (RpcException e) {
      return NO_ANSWER;
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private Reply await(CompletableFuture<Reply> reply, Duration deadline) {
    try {
      boolean unused = environment.await(reply, deadline);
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

  private void pause() {
    try {
      environment.sleep(PAUSE);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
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
