package io.regionfs.cli.meta;

import io.regionfs.cli.output.ExitCodes;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.meta.MetaReplicaAddresses;
import io.regionfs.proto.Administration;
import io.regionfs.proto.ReplicaAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Adds a replica to the cluster. */
@Command(
    name = "add",
    sortOptions = false,
    description = {
      "Add a replica to the metadata service.",
      "%nFirst start the new replica with --join, and with a --peers list that has the new"
          + " replica and all members. It catches up with the leader and then becomes a voter."
          + " The service stays available.%n"
    },
    footer = {"%nExample:", "  regionfs meta add 4=10.0.0.4:7470 /mnt/regions"})
final class MetaAddCommand implements Callable<Integer> {
  @Mixin private final MetaReplicaAccess access = new MetaReplicaAccess();

  @Parameters(
      index = "0",
      paramLabel = "ID=IP:PORT",
      description = "The new replica's id and address. The id must never have been used.")
  private String replica = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "DIR",
      description = MetaReplicaAccess.MOUNT)
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException, InterruptedException {
    Map.Entry<Integer, InetSocketAddress> added =
        access.parsed(() -> MetaReplicaAddresses.entry(replica));
    return access.use(directory, replicas -> add(replicas, added.getKey(), added.getValue()));
  }

  private int add(MetaReplicaClient replicas, int id, InetSocketAddress address)
      throws InterruptedException {
    String text = Addresses.text(address);
    List<ReplicaAddress> voters = MetaReplicaClient.voters(replicas.status());
    for (ReplicaAddress voter : voters) {
      if (voter.getId() == id) {
        throw new CommandException(
            "replica " + id + " is a member already, at " + voter.getAddress());
      }
      if (voter.getAddress().equals(text)) {
        throw new CommandException("at " + text + " is replica " + voter.getId() + " already");
      }
    }
    ReplicaAddress wanted = ReplicaAddress.newBuilder().setId(id).setAddress(text).build();
    new MetaMembershipChange(replicas, access.out())
        .carryOut(
            "adding replica " + id + " at " + text + ": it has to catch up",
            Administration.newBuilder().setAdd(wanted),
            answers ->
                MetaReplicaClient.leader(answers)
                    .map(MetaReplicaClient.Answer::reply)
                    .filter(reply -> reply.getVotersList().contains(wanted))
                    .isPresent());
    return ExitCodes.DONE;
  }
}
