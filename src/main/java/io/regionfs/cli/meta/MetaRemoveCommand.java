package io.regionfs.cli.meta;

import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.meta.MetaReplicaAddresses;
import io.regionfs.proto.Administration;
import io.regionfs.proto.ReplicaAddress;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Removes a replica from the cluster. */
@Command(
    name = "remove",
    sortOptions = false,
    description = {
      "Remove a replica from a metadata service.",
      "%nThe replica need not be running. If it runs, stop it afterwards. If it is the"
          + " leader, another replica takes over first. Its id cannot be used again.%n"
    })
final class MetaRemoveCommand implements Callable<Integer> {
  @Mixin private final MetaReplicaAccess access = new MetaReplicaAccess();

  @Parameters(index = "0", paramLabel = "ID", description = "The replica's id.")
  private String replica = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "DIR",
      description = MetaReplicaAccess.MOUNT)
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException, InterruptedException {
    int id = access.parsed(() -> MetaReplicaAddresses.id(replica));
    return access.use(directory, replicas -> remove(replicas, id));
  }

  private int remove(MetaReplicaClient replicas, int id) throws InterruptedException {
    List<MetaReplicaClient.Answer> answers = replicas.status();
    check(answers, MetaReplicaClient.voters(answers), id);
    new MetaMembershipChange(replicas, access.out())
        .carryOut(
            "removing replica " + id,
            Administration.newBuilder().setRemove(id),
            now ->
                MetaReplicaClient.leader(now)
                    .map(MetaReplicaClient.Answer::reply)
                    .filter(reply -> reply.getVotersList().stream().noneMatch(v -> v.getId() == id))
                    .isPresent());
    return ExitCodes.DONE;
  }

  private static void check(
      List<MetaReplicaClient.Answer> answers, List<ReplicaAddress> voters, int id) {
    if (voters.isEmpty()) {
      MetaReplicaClient.needLeader(answers);
    }
    List<Integer> ids = voters.stream().map(ReplicaAddress::getId).sorted().toList();
    if (!ids.contains(id)) {
      throw new CommandException(
          "replica "
              + id
              + " is not a member; the members are "
              + ids.stream().map(String::valueOf).collect(Collectors.joining(", ")));
    }
    if (ids.size() == 1) {
      throw new CommandException(
          "replica " + id + " is the only one: add another first, or stop it with its cluster");
    }
    List<Integer> rest = ids.stream().filter(other -> other != id).toList();
    long answering =
        rest.stream()
            .filter(other ->
                MetaReplicaClient.byId(answers, other).filter(a -> a.reply() != null).isPresent())
            .count();
    if (answering <= rest.size() / 2) {
      throw new CommandException(
          "without replica "
              + id
              + " there would be no majority: of the other "
              + rest.size()
              + " only "
              + answering
              + (answering == 1 ? " answers" : " answer")
              + ". Start those that do not, or remove them first");
    }
  }
}
