package io.regionfs.caching.origin;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.ReadSink;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.BucketRecord;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheLimit;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginCall;
import io.regionfs.proto.OriginFingerprint;
import io.regionfs.proto.OriginMount;
import io.regionfs.proto.OriginRead;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers the {@link OriginCall}s of all hosts, this one included. A call names only an inode. Its
 * path and the user come from the metadata service, so a caller cannot choose them.
 */
public final class OriginService implements RpcHandler, AutoCloseable {
  /** The most bytes of one read within this process. */
  static final int MOST_BYTES = 2 << 20;

  private static final Logger LOG = LoggerFactory.getLogger(OriginService.class);
  private static final int LOOKUP_THREADS = 8;
  private static final Duration PROBE = Duration.ofSeconds(2);
  private static final Duration ADDING = Duration.ofSeconds(15);
  private static final Reply NO_ANSWER = ErrorReplies.of(Errno.EAGAIN, "it does not answer");

  private final Environment environment;
  private final NodeId self;
  private final MetadataClient cached;
  private final MetadataClient changes;
  private final OriginIdentity identity;
  private final Function<InodeId, CacheCounts> counts;
  private final BiFunction<Attributes, OriginRead, ByteString> copies;
  private final Buckets buckets;
  private final Samples samples = new Samples();
  private final Fingerprints prints;
  private final Map<InodeId, LocalOrigin> origins = new ConcurrentHashMap<>();

  /** These threads wait for the metadata service, but never for an origin. */
  private final Workers lookups;

  /** As many as threads of programs and commands wait. */
  private final Workers forPrograms;

  private volatile boolean hasDisk;

  /**
   * The caches of buckets. The client library has this class, but not the S3 client behind this.
   */
  public interface Buckets {
    Origin originOf(InodeId top, CacheRecord cache);

    /** Takes the keys that another host has sent. */
    void onLogin(ByteString envelope);
  }

  /**
   * @param cached the node's own client
   * @param changes speaks for no node, so that this node's kernel is recalled like any other
   * @param nodeKey random, and the same after a restart
   * @param counts the use of a cache at this node
   * @param copies reads through the cached copies of the cluster
   */
  public OriginService(
      Environment environment,
      NodeId self,
      MetadataClient cached,
      MetadataClient changes,
      long nodeKey,
      Function<InodeId, CacheCounts> counts,
      BiFunction<Attributes, OriginRead, ByteString> copies,
      Buckets buckets) {
    this.buckets = buckets;
    this.prints = new Fingerprints(environment);
    this.environment = environment;
    this.lookups = new Workers(environment, "origin-call", LOOKUP_THREADS);
    this.forPrograms = new Workers(environment, "origin-program", Integer.MAX_VALUE);
    this.copies = copies;
    this.self = self;
    this.cached = cached;
    this.changes = changes;
    this.identity = new OriginIdentity(nodeKey);
    this.counts = counts;
  }

  /**
   * What a new cache is made of.
   *
   * @param origin a bucket, or an absolute path without symbolic links
   * @param guarded as in {@link CacheRecord}
   * @param withDisks whether any host has a disk cache
   */
  public record Addition(
      InodeId directory, String origin, Credentials reader, boolean guarded, boolean withDisks) {}

  /**
   * Makes a cache of an empty directory. An import has to follow.
   *
   * @param keepsLinks as in {@link CacheRecord}
   */
  public void add(Addition addition, boolean keepsLinks) {
    String origin = addition.origin;
    Path path = Path.of(origin);
    if (!path.isAbsolute() || !path.normalize().equals(path)) {
      throw new FsException(Errno.EINVAL, "the origin needs an absolute path without '..'");
    }
    CacheRecord.Builder cache = newRecord(addition).setKeepsLinks(keepsLinks);
    CompletableFuture<OriginMount> mount =
        CompletableFuture.supplyAsync(() -> mountOf(cache.build()), forPrograms);
    try {
      if (!environment.await(mount, ADDING)) {
        throw new FsException(Errno.ETIMEDOUT, origin + " does not answer");
      }
      new CacheTree(changes, addition.directory).begin(cache.setMount(mount.getNow(null)).build());
    } catch (CompletionException e) {
      Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
      throw new FsException(Errno.ENXIO, origin + ": " + cause.getMessage(), cause);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "this host is being unmounted", e);
    }
  }

  /** The same for a bucket. If it is guarded, only the reader may use the cache. */
  public void add(Addition addition, BucketRecord bucket) {
    new CacheTree(changes, addition.directory).begin(newRecord(addition).setBucket(bucket).build());
  }

  /** This host keeps pieces on its disk. */
  public void onDiskPresent() {
    hasDisk = true;
  }

  public boolean hasDisk() {
    return hasDisk;
  }

  private CacheRecord.Builder newRecord(Addition addition) {
    Credentials reader = addition.reader;
    CacheRecord.Builder cache =
        CacheRecord.newBuilder().setOrigin(addition.origin).setHost(self.value());
    cache.getReaderBuilder().setUid(reader.uid()).setGid(reader.gid()).setComplete(true);
    cache.getReaderBuilder().addAllGroups(reader.groups());
    return cache
        .setLimit(limitOf(addition.directory))
        .setGuarded(addition.guarded)
        .setKeepersByPath(addition.withDisks);
  }

  private OriginMount mountOf(CacheRecord cache) {
    try {
      return identity.of(cache);
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  private CacheLimit limitOf(InodeId directory) {
    CachePermissions permissions = CachePermissions.of(changes.attributes(directory));
    int mode = permissions.mode();
    try {
      mode =
          Acls.withinPosix(
              mode, changes.xattr(directory, CacheTree.bytes(Acls.POSIX).toByteArray()));
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
    }
    return CacheLimit.newBuilder()
        .setUid(permissions.uid())
        .setGid(permissions.gid())
        .setMode(mode)
        .build();
  }

  Fingerprints prints() {
    return prints;
  }

  Samples samples() {
    return samples;
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // a failure becomes the reply
  public void handle(Request request, RpcResponder responder) {
    if (request.getReadOnly()
        && (request.getOrigin().hasRefresh() || request.getOrigin().hasSample())) {
      responder.reply(ErrorReplies.of(Errno.EROFS, "this host is a read-only host of the cluster"));
      return;
    }
    CompletableFuture.completedFuture(request.getOrigin())
        .thenComposeAsync(this::answer, lookups)
        .exceptionally(OriginService::refusal)
        .thenAccept(responder::reply);
  }

  private static Reply refusal(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause instanceof FsException refused) {
      return ErrorReplies.of(refused.errno(), refused.detail());
    }
    if (cause instanceof RejectedExecutionException) {
      return NO_ANSWER;
    }
    LOG.error("An RPC about an origin failed", cause);
    return ErrorReplies.of(Errno.EIO, String.valueOf(cause));
  }

  private CompletableFuture<Reply> answer(OriginCall call) {
    InodeId inode = new InodeId(call.getInode());
    return switch (call.getCallCase()) {
      case READ -> readToReply(inode, call.getRead());
      case REFRESH -> refresh(inode, call.getRefresh());
      case COUNTS -> count(inode);
      case SAMPLE ->
          CompletableFuture.completedFuture(
              samples.offer(inode, call.getSample())
                  ? Reply.getDefaultInstance()
                  : ErrorReplies.of(Errno.ESTALE, "another version was read first"));
      case FINGERPRINT -> CompletableFuture.completedFuture(printOf(inode, call.getFingerprint()));
      case LOGIN -> {
        buckets.onLogin(call.getLogin());
        yield CompletableFuture.completedFuture(Reply.getDefaultInstance());
      }
      case HAS_DISK ->
          CompletableFuture.completedFuture(
              hasDisk
                  ? Reply.getDefaultInstance()
                  : ErrorReplies.of(Errno.ENODATA, "no disk cache"));
      case CALL_NOT_SET -> throw new FsException(Errno.EINVAL, "unknown call about an origin");
    };
  }

  private Reply printOf(InodeId inode, boolean forerunner) {
    Fingerprints.Print print = prints.own(inode);
    if (forerunner) {
      OriginRecord place = CacheTree.placeOf(cached, inode);
      CacheRecord cache = new CacheTree(cached, new InodeId(place.getCache())).record();
      String path = new OriginDirectory(cache).absolute(CacheTree.text(place.getPath()));
      print = prints.ownForerunner(path, OriginFileVersion.of(cached.attributes(inode)));
    }
    if (print == null) {
      return ErrorReplies.of(Errno.ENODATA, "this host has not read the file");
    }
    OriginFingerprint.Builder found =
        OriginFingerprint.newBuilder()
            .setInodeNumber(print.inodeNumber())
            .setInodeMarks(print.inodeMarks())
            .setSize(print.size())
            .setSample(print.sample());
    return Reply.newBuilder().setValue(found.build().toByteString()).build();
  }

  private CompletableFuture<Reply> readToReply(InodeId inode, OriginRead range) {
    Attributes file = fileWith(inode, range);
    if (range.getCached()) {
      return CompletableFuture.supplyAsync(
          () -> Reply.newBuilder().setValue(copies.apply(file, range)).build(), forPrograms);
    }
    // Thousands of calls may wait for an origin, so none takes heap before its bytes have come.
    Reply.Builder reply = Reply.newBuilder();
    ReadSink intoReply =
        (address, length) ->
            reply.setValue(UnsafeByteOperations.unsafeWrap(RawMemory.bytes(address, length)));
    return read(file, range, intoReply).thenApply(done -> reply.build());
  }

  /**
   * A read for this process. The calling thread may wait for the metadata service. The reply has no
   * bytes: another thread passes them to the sink.
   */
  CompletableFuture<Reply> read(InodeId inode, OriginRead range, ReadSink sink) {
    return CompletableFuture.completedFuture(inode)
        .thenCompose(file -> read(fileWith(file, range), range, sink))
        .exceptionally(OriginService::refusal);
  }

  private Attributes fileWith(InodeId inode, OriginRead range) {
    Attributes file = CacheTree.attributesOf(cached, inode);
    if (!file.hasOrigin()
        || range.getOffset() < 0
        || range.getUntil() > file.size()
        || Integer.compareUnsigned(range.getLength(), MOST_BYTES) > 0
        || range.getOffset() > file.size() - range.getLength()) {
      throw new FsException(Errno.EINVAL, "the range is not within inode " + inode);
    }
    return file;
  }

  private CompletableFuture<Reply> read(Attributes file, OriginRead range, ReadSink sink) {
    OriginRecord place = CacheTree.placeOf(cached, file.inode());
    InodeId top = new InodeId(place.getCache());
    CacheRecord cache = new CacheTree(cached, top).record();
    LocalOrigin origin = originOf(top);
    return origin.submit(() -> origin.read(cache, file, place, range, sink));
  }

  private CompletableFuture<Reply> refresh(InodeId top, boolean begin) {
    CacheRecord cache = new CacheTree(cached, top).record();
    LocalOrigin origin = originOf(top);
    CompletableFuture<CacheImport> state =
        begin
            ? origin.check(cache).thenApply(reached -> origin.beginImport(cache))
            : CompletableFuture.completedFuture(origin.importState());
    return state.thenApply(now -> Reply.newBuilder().setCacheImport(now).build());
  }

  /** What this host has read from each origin, by the top directory of its cache. */
  public Map<InodeId, Long> loadedBytes() {
    Map<InodeId, Long> all = new HashMap<>();
    origins.forEach((top, origin) -> all.put(top, origin.loadedBytes()));
    return all;
  }

  private CompletableFuture<Reply> count(InodeId top) {
    CacheRecord cache = new CacheTree(cached, top).record();
    LocalOrigin origin = originOf(top);
    CacheCounts.Builder own = counts.apply(top).toBuilder().setLoadedBytes(origin.loadedBytes());
    Reply ifLate = origin.isSlow(cache) ? Reply.getDefaultInstance() : NO_ANSWER;
    return environment
        .completeAfter(origin.check(cache), PROBE, ifLate)
        .exceptionally(OriginService::refusal)
        .thenApply(probe ->
            Reply.newBuilder().setCacheCounts(own.setUnreachable(probe.getDetail())).build());
  }

  /** The threads of a cache end when they are idle, so a removed cache leaves next to nothing. */
  private LocalOrigin originOf(InodeId top) {
    return origins.computeIfAbsent(
        top,
        key -> {
          Origin directory = new DirectoryOrigin(environment, identity, samples, prints);
          return new LocalOrigin(
              environment,
              new CacheTree(changes, top),
              cache -> cache.hasBucket() ? buckets.originOf(top, cache) : directory);
        });
  }

  @Override
  public void close() {
    lookups.close();
    forPrograms.close();
    origins.values().forEach(LocalOrigin::close);
  }
}
