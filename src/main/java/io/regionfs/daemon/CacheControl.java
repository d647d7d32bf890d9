package io.regionfs.daemon;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.Users;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.origin.BucketLogins;
import io.regionfs.caching.origin.CacheTree;
import io.regionfs.caching.origin.OriginClient;
import io.regionfs.caching.origin.OriginService;
import io.regionfs.caching.origin.OriginService.Addition;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.s3.BucketAddress;
import io.regionfs.proto.BucketRecord;
import io.regionfs.proto.CacheCounts;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheOptions;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.ListedCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Answers the commands about caches that a user of this host sends to its node. {@link UserCaches}
 * passes on those of ordinary users on root's mount.
 *
 * @param metadata waits for the service, but not without limit
 * @param service null on a read-only host
 * @param mountPoint the directory under which the paths are shown
 */
public record CacheControl(
    Environment environment,
    MetadataClient metadata,
    OriginClient origins,
    @Nullable OriginService service,
    BucketLogins buckets,
    String mountPoint) {
  private static final Duration REMOVING = Duration.ofSeconds(2);
  private static final int ASKED_AT_ONCE = 32;

  ControlCommand.Empty add(CacheMessages.Add request) {
    if (isOtherDirectory(request)) {
      throw otherDirectory(request.origin());
    }
    return add(request, reader(request.user()));
  }

  static CommandException otherDirectory(String origin) {
    return new CommandException(
        origin
            + " is another directory for the daemon than for this command, or has other mounts below it, as in a container: give a path that is the same on the host");
  }

  /** Helps a container that has the owner's socket. {@link CallerView} checks all others. */
  private static boolean isOtherDirectory(CacheMessages.Add request) {
    try {
      Long meant = request.originInode();
      return meant != null
          && !meant.equals(Files.getAttribute(Path.of(request.origin()), "unix:ino"));
    } catch (IOException e) {
      return false; // the import says why, with the rights of the origin's reader
    }
  }

  ControlCommand.Empty add(CacheMessages.Add request, Credentials reader) {
    if (service == null) {
      throw new CommandException("this is a read-only host: add the cache on another one");
    }
    try {
      boolean guarded = !Boolean.TRUE.equals(request.share());
      InodeId top = new InodeId(request.directory());
      CacheMessages.BucketAccess access = request.bucket();
      boolean withDisks = service.hasDisk() || hasAnyHostADisk();
      if (access == null) {
        service.add(
            new Addition(top, request.origin(), reader, guarded, withDisks),
            Boolean.TRUE.equals(request.keepLinks()));
      } else {
        BucketAddress address = BucketAddress.parse(request.origin());
        BucketRecord bucket =
            buckets.describe(address, access.endpoint(), access.keys(), access.anyRegion());
        service.add(new Addition(top, address.toString(), reader, guarded, withDisks), bucket);
      }
    } catch (FsException e) {
      throw new CommandException(e.detail(), e);
    }
    return new ControlCommand.Empty();
  }

  /** A login host has none, and its caches must get the same keepers as those of other hosts. */
  private boolean hasAnyHostADisk() {
    List<Supplier<Boolean>> calls =
        metadata.nodes().stream()
            .filter(ClusterNode::isLender)
            .<Supplier<Boolean>>map(host -> () -> origins.hasDisk(host))
            .toList();
    return ParallelCalls.run(environment, ASKED_AT_ONCE, calls).contains(true);
  }

  ControlCommand.Empty addOptions(CacheMessages.Options request) {
    InodeId top = new InodeId(request.directory());
    var _ = recordOf(top);
    boolean immutable = Boolean.TRUE.equals(request.immutable());
    if ((request.writable() || immutable) && !new CacheTree(metadata, top).isEmpty()) {
      throw new CommandException("only a new cache can become writable or immutable");
    }
    try {
      var unusedPatterns = new Exclusions(request.excluded());
      new CacheTree(metadata, top)
          .addOptions(
              CacheOptions.newBuilder()
                  .addAllExcluded(request.excluded())
                  .setWritable(request.writable())
                  .setImmutable(immutable)
                  .build());
    } catch (IllegalArgumentException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    } catch (FsException e) {
      throw new CommandException(e.detail(), e);
    }
    return new ControlCommand.Empty();
  }

  CacheMessages.LoggedIn login(CacheMessages.Login request) {
    return login(request, ActingUser.own());
  }

  /** Not even root gives keys to another user's cache, whose server that user has chosen. */
  CacheMessages.LoggedIn login(CacheMessages.Login request, Credentials user) {
    InodeId top = new InodeId(request.directory());
    if (request.id() != null && !BucketLogins.exists(new CacheTree(metadata, top), request.id())) {
      return new CacheMessages.LoggedIn(request.id(), 0);
    }
    CacheRecord cache = recordOf(top);
    if (cache.getReader().getUid() != user.uid()) {
      throw new CommandException("permission denied: another user has added this cache");
    }
    if (!cache.hasBucket() || cache.getBucket().getUnsigned()) {
      throw new CommandException(cache.getOrigin() + " is read without keys");
    }
    if (service == null) {
      throw new CommandException("this is a read-only host: log in on another one");
    }
    try {
      return new CacheMessages.LoggedIn(
          cache.getBucket().getId(), buckets.login(top, cache, request.session(), request.keys()));
    } catch (FsException e) {
      throw new CommandException(e.detail(), e);
    }
  }

  private static Credentials reader(@Nullable Long user) {
    Credentials own = ActingUser.own();
    if (user == null || user.intValue() == own.uid()) {
      return own;
    }
    if (own.uid() != 0) {
      throw new CommandException("only a mount of root can read as another user: leave --user out");
    }
    Credentials known = Users.credentialsOf(user.intValue());
    if (known == null) {
      throw new CommandException("this host has no user with the number " + user);
    }
    return known;
  }

  CacheMessages.Import refresh(CacheMessages.Refresh request) {
    InodeId top = new InodeId(request.directory());
    String origin = recordOf(top).getOrigin();
    if (request.host() == 0) {
      try {
        OriginClient.Answer begun = origins.beginImport(top);
        return describe(origin, begun.host().id(), begun.reply().getCacheImport());
      } catch (FsException e) {
        throw new CommandException(e.detail() + ": the cache stays as it is", e);
      }
    }
    NodeId host = new NodeId((int) request.host());
    try {
      return describe(origin, host, origins.importAt(host, top));
    } catch (FsException e) {
      throw new CommandException(
          "host %s was examining %s (%s): run 'regionfs cache refresh' again"
              .formatted(metadata.node(host).name(), origin, e.detail()),
          e);
    }
  }

  private static CacheMessages.Import describe(String origin, NodeId host, CacheImport state) {
    return new CacheMessages.Import(
        origin,
        host.value(),
        state.getFinished(),
        state.getFiles(),
        state.getBytes(),
        state.getAdded(),
        state.getReplaced(),
        state.getRemoved(),
        state.getLeftOut(),
        state.getFailed(),
        List.copyOf(state.getRemarksList()),
        state.getRestricted().isEmpty() ? null : state.getRestricted(),
        state.getListed() == 0 ? null : state.getListed(),
        state.getLinksOut() == 0 ? null : state.getLinksOut(),
        state.getCommonParent().isEmpty() ? null : state.getCommonParent(),
        state.getUnidentified().isEmpty() ? null : state.getUnidentified(),
        state.getHiddenChanges() == 0
            ? null
            : new CacheMessages.HiddenChanges(
                state.getHiddenChanges(), List.copyOf(state.getHiddenPathsList())));
  }

  CacheMessages.Removed remove(CacheMessages.Remove request) {
    InodeId top = new InodeId(request.directory());
    var _ = recordOf(top);
    return new CacheMessages.Removed(new CacheTree(metadata, top).remove(environment, REMOVING));
  }

  CacheRecord recordOf(InodeId top) {
    try {
      return new CacheTree(metadata, top).record();
    } catch (FsException e) {
      if (e.errno() == Errno.ENODATA) {
        throw new CommandException(
            "this is not the top directory of a cache: see 'regionfs cache list'", e);
      }
      throw e;
    }
  }

  /** What this host has read from the origins of all caches. */
  long loadedBytes() {
    return service == null
        ? 0
        : service.loadedBytes().values().stream().mapToLong(Long::longValue).sum();
  }

  /** Adds what this host has loaded to its other counts, which are by top directory. */
  Map<Long, CacheCounts> withLoadedBytes(Map<Long, CacheCounts> counts) {
    Map<Long, CacheCounts> all = new HashMap<>(counts);
    if (service != null) {
      service
          .loadedBytes()
          .forEach((top, bytes) ->
              all.merge(
                  top.value(),
                  CacheCounts.newBuilder().setLoadedBytes(bytes).build(),
                  (own, loaded) -> own.toBuilder().mergeFrom(loaded).build()));
    }
    return all;
  }

  CacheMessages.Caches list() {
    return list(cache -> true);
  }

  CacheMessages.Caches list(Predicate<ListedCache> shown) {
    List<ClusterNode> hosts = metadata.nodes().stream().filter(ClusterNode::isLender).toList();
    List<ListedCache> listed = metadata.caches().stream().filter(shown).toList();
    List<Supplier<CacheCounts>> calls = new ArrayList<>();
    for (ListedCache cache : listed) {
      InodeId top = new InodeId(cache.getDirectory());
      hosts.forEach(host -> calls.add(() -> origins.countsAt(host, top)));
    }
    List<CacheCounts> counts = ParallelCalls.run(environment, ASKED_AT_ONCE, calls);
    List<CacheMessages.Cache> caches = new ArrayList<>();
    for (ListedCache cache : listed) {
      int first = caches.size() * hosts.size();
      caches.add(describe(cache, hosts, counts.subList(first, first + hosts.size())));
    }
    return new CacheMessages.Caches(caches);
  }

  /**
   * @param counts of each of the hosts
   */
  private CacheMessages.Cache describe(
      ListedCache cache, List<ClusterNode> hosts, List<CacheCounts> counts) {
    CacheRecord record = cache.getRecord();
    List<CacheMessages.Host> described = new ArrayList<>();
    for (int i = 0; i < hosts.size(); i++) {
      CacheCounts one = counts.get(i);
      described.add(
          new CacheMessages.Host(
              hosts.get(i).name(),
              one.getCachedBytes(),
              one.getLoadedBytes(),
              one.getUnreachable().isEmpty() ? null : one.getUnreachable(),
              one.getDiskBytes(),
              one.getDiskReadBytes()));
    }
    long misses = counts.stream().mapToLong(CacheCounts::getMisses).sum();
    return new CacheMessages.Cache(
        mountPoint + cache.getPath().toStringUtf8(),
        record.getOrigin(),
        Integer.toUnsignedLong(record.getReader().getUid()),
        state(record, described),
        record.hasRefreshed() ? ProtoConversions.instant(record.getRefreshed()).toString() : null,
        record.getFiles(),
        record.getBytes(),
        counts.stream().mapToLong(CacheCounts::getCachedBytes).sum(),
        counts.stream().mapToLong(CacheCounts::getLoadedBytes).sum(),
        Math.max(0, counts.stream().mapToLong(CacheCounts::getOpens).sum() - misses),
        misses,
        described,
        List.copyOf(record.getOptions().getExcludedList()),
        record.getOptions().getWritable(),
        counts.stream().mapToLong(CacheCounts::getDiskPieces).sum(),
        counts.stream().mapToLong(CacheCounts::getDiskBytes).sum(),
        counts.stream().mapToLong(CacheCounts::getDiskReadBytes).sum());
  }

  private static String state(CacheRecord record, List<CacheMessages.Host> hosts) {
    if (record.getRemoving()) {
      return "removing";
    }
    if (hosts.stream().allMatch(host -> host.unreachable() != null)) {
      return "unreachable";
    }
    return record.hasRefreshed() ? "ready" : "incomplete";
  }
}
