package io.regionfs.cli.meta;

import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.meta.MetaReplicaAddresses;
import io.regionfs.proto.Administration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Makes another replica the leader. */
@Command(
    name = "transfer",
    sortOptions = false,
    description = {
      "Make another replica the leader.",
      "%nThe service pauses for a fraction of a second.%n"
    })
final class MetaTransferCommand implements Callable<Integer> {
  @Mixin private final MetaReplicaAccess access = new MetaReplicaAccess();

  @Parameters(
      index = "0",
      paramLabel = "ID",
      arity = "0..1",
      description = "The new leader. Default: any other replica.")
  private String replica = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "DIR",
      description = MetaReplicaAccess.MOUNT)
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (directory == null
        && !replica.isEmpty()
        && !replica.matches("\\s*\\d+\\s*")
        && Files.isDirectory(Path.of(replica))) {
      directory = Path.of(replica); // the ID was left out
      replica = "";
    }
    int id = access.parsed(() -> replica.isEmpty() ? 0 : MetaReplicaAddresses.id(replica));
    return access.use(directory, replicas -> transfer(replicas, id));
  }

  private int transfer(MetaReplicaClient replicas, int id) throws InterruptedException {
    List<MetaReplicaClient.Answer> answers = replicas.status();
    int old = MetaReplicaClient.needLeader(answers).id();
    if (id != 0) {
      check(answers, id);
    } else if (MetaReplicaClient.voters(answers).size() == 1) {
      throw new CommandException("replica " + old + " is the only one");
    }
    new MetaMembershipChange(replicas, access.out())
        .carryOut(
            "replica " + old + " hands over" + (id == 0 ? "" : " to replica " + id),
            Administration.newBuilder().setTransfer(id),
            now -> isDone(MetaReplicaClient.leader(now), old, id));
    access
        .out()
        .println("replica " + MetaReplicaClient.needLeader(replicas.status()).id() + " leads");
    access.out().flush();
    return ExitCodes.DONE;
  }

  private static boolean isDone(Optional<MetaReplicaClient.Answer> leader, int old, int wanted) {
    return leader.isPresent()
        && (wanted == 0 ? leader.get().id() != old : leader.get().id() == wanted);
  }

  private static void check(List<MetaReplicaClient.Answer> answers, int id) {
    if (MetaReplicaClient.voters(answers).stream().noneMatch(voter -> voter.getId() == id)) {
      throw new CommandException("replica " + id + " is not a member: see 'regionfs meta status'");
    }
    Optional<MetaReplicaClient.Answer> heir = MetaReplicaClient.byId(answers, id);
    if (heir.isEmpty() || heir.get().reply() == null) {
      throw new CommandException("replica " + id + " does not answer, so it cannot lead");
    }
  }
}
