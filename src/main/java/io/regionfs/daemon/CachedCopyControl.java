package io.regionfs.daemon;

import io.regionfs.base.model.FsException;
import io.regionfs.daemon.admin.CachedCopyMessages;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Prefetch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Passes {@code prefetch} and {@code evict} on to the hosts, all at the same time. */
final class CachedCopyControl {
  /** How long a host may be silent. */
  static final RemoteOptions PATIENCE =
      new RemoteOptions(Duration.ofSeconds(5), Duration.ofSeconds(5));

  private final MetadataClient metadata;
  private final RemoteRegions hosts;

  /**
   * @param hosts made with {@link #PATIENCE}; the caller closes it
   */
  CachedCopyControl(MetadataClient metadata, RemoteRegions hosts) {
    this.metadata = metadata;
    this.hosts = hosts;
  }

  /** For other commands, over the same connections. */
  HostSurvey newSurvey() {
    return hosts.newSurvey();
  }

  CachedCopyMessages.Reports prefetch(CachedCopyMessages.Request request) {
    return askAll(
        request,
        files ->
            CacheCall.newBuilder()
                .setPrefetch(
                    Prefetch.newBuilder()
                        .setTicket(request.ticket())
                        .addAllInodes(files.inodes())
                        .setBytesLeft(files.bytesLeft())));
  }

  CachedCopyMessages.Reports evict(CachedCopyMessages.Request request) {
    return askAll(
        request,
        files ->
            CacheCall.newBuilder().setEvict(InodeList.newBuilder().addAllInodes(files.inodes())));
  }

  private CachedCopyMessages.Reports askAll(
      CachedCopyMessages.Request request,
      Function<CachedCopyMessages.Files, CacheCall.Builder> call) {
    Map<Long, ClusterNode> nodes = new HashMap<>();
    metadata.nodes().forEach(node -> nodes.put((long) node.id().value(), node));
    List<Supplier<CachedCopyMessages.Report>> calls = new ArrayList<>();
    for (CachedCopyMessages.Files files : request.hosts()) {
      calls.add(() -> ask(nodes.get(files.host()), call.apply(files)));
    }
    return new CachedCopyMessages.Reports(
        ParallelCalls.run(hosts.environment(), calls.size(), calls));
  }

  private CachedCopyMessages.Report ask(@Nullable ClusterNode node, CacheCall.Builder call) {
    try {
      if (node == null || !node.alive()) {
        return refusal("it is down: see 'regionfs host list'");
      }
      if (!node.isLender()) {
        return refusal("it lends no memory, so it keeps no cached copies");
      }
      return new CachedCopyMessages.Report(
          "",
          hosts.askCache(node.id(), call).getOutcomesList().stream()
              .map(one ->
                  new CachedCopyMessages.Outcome(
                      one.getFinished(),
                      one.getBytes(),
                      one.getError(),
                      one.getDiskBytes(),
                      one.getOnlyOnDisks()))
              .toList());
    } catch (FsException e) {
      return refusal(e.detail());
    }
  }

  private static CachedCopyMessages.Report refusal(String why) {
    return new CachedCopyMessages.Report(why, List.of());
  }
}
