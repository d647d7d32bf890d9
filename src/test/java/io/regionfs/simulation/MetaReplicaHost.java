package io.regionfs.simulation;

import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.proto.Reply;
import java.time.Duration;

/** Runs the real metadata service. */
public final class MetaReplicaHost extends Host {
  private final Network network;
  private final Consensus consensus;
  private final MetadataOptions options;

  MetaReplicaHost(
      Scheduler scheduler, int number, Network network, Consensus consensus, Duration sharedPause) {
    super(scheduler, "meta" + number, 7000 + number);
    this.network = network;
    this.consensus = consensus;
    this.options =
        new MetadataOptions("simulated", name, MetadataOptions.DEFAULT_LEASE, sharedPause);
  }

  @Override
  void boot(SimulatedProcess started) {
    Consensus.Member log = consensus.join(started, SocketAddressText.of(address));
    MetadataService service =
        new MetadataService(
            started,
            options,
            log.replica,
            log,
            null,
            network.transportOf(started),
            new CompositeMeterRegistry());
    var _ =
        network.serveOnAllLinks(
            started,
            address,
            (request, responder) -> {
              if (request.hasAdministration()) {
                responder.reply(whoLeads(log.leadership()));
              } else {
                service.handle(request, responder);
              }
            });
  }

  /** Nodes ask the engine that when their leader is silent. */
  private static Reply whoLeads(ReplicatedLog.Leadership known) {
    Reply.Builder reply = Reply.newBuilder().setErrno(Errno.EAGAIN.code());
    reply.getLeadershipBuilder().setTerm(known.term()).setLeader(known.leader());
    return reply.build();
  }
}
