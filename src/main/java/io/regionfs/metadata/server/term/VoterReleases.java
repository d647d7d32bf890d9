package io.regionfs.metadata.server.term;

import io.regionfs.base.model.FsException;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Ping;
import io.regionfs.proto.ReplicaAddress;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks the other replicas which release they run. The Raft engine does not tell. */
public final class VoterReleases {
  private static final Logger LOG = LoggerFactory.getLogger(VoterReleases.class);
  private static final Duration DEADLINE = Duration.ofSeconds(1);
  private static final Request STATUS =
      MetadataProtocol.stamp(Request.newBuilder())
          .setAdministration(Administration.newBuilder().setStatus(Ping.getDefaultInstance()))
          .build();

  private final TermEventLoop term;
  private final @Nullable MetaReplicaGroup group;
  private final @Nullable NodeClients clients;

  /**
   * @param group null: this is the only replica
   * @param clients null: no other process can be called
   */
  public VoterReleases(
      TermEventLoop term, @Nullable MetaReplicaGroup group, @Nullable NodeClients clients) {
    this.term = term;
    this.group = group;
    this.clients = clients;
  }

  /** By the numbers of the other voters. A release is empty if its replica has not told it. */
  public CompletableFuture<Map<Integer, OptionalInt>> ask() {
    MetaReplicaGroup replicas = group;
    return replicas == null
        ? CompletableFuture.completedFuture(Map.of())
        : term.offLoop(() -> askOthers(replicas.status()));
  }

  private Map<Integer, OptionalInt> askOthers(AdministrationReply own) {
    Map<Integer, OptionalInt> releases = new TreeMap<>();
    for (ReplicaAddress voter : own.getVotersList()) {
      if (voter.getId() != own.getId()) {
        releases.put(voter.getId(), releaseOf(voter));
      }
    }
    return releases;
  }

  private OptionalInt releaseOf(ReplicaAddress voter) {
    if (clients == null) {
      return OptionalInt.empty();
    }
    try {
      InetSocketAddress address = ProtoConversions.replicaAddress(voter.getAddress());
      AdministrationReply status = clients.call(address, STATUS, DEADLINE).getAdministration();
      if (status.getId() == voter.getId()) {
        return OptionalInt.of(status.getRelease());
      }
    } catch (RpcException | FsException e) {
      LOG.debug("Replica {} does not answer: {}", voter.getId(), e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return OptionalInt.empty();
  }
}
