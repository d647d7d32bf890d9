package io.regionfs.cli.meta;

import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ReplicaCalls;
import io.regionfs.daemon.meta.ReplicaAddresses;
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
  @Mixin private final ReplicaAccess access = new ReplicaAccess();

  @Parameters(
      index = "0",
      paramLabel = "ID",
      arity = "0..1",
      description = "The new leader. Default: any other replica.")
  private String replica = "";

  @Parameters(index = "1", arity = "0..1", paramLabel = "DIR", description = ReplicaAccess.MOUNT)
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
    int id = access.parsed(() -> replica.isEmpty() ? 0 : ReplicaAddresses.id(replica));
    return access.use(directory, replicas -> transfer(replicas, id));
  }

  private int transfer(ReplicaCalls replicas, int id) throws InterruptedException {
    List<ReplicaCalls.Answer> answers = replicas.status();
    int old = ReplicaCalls.needLeader(answers).id();
    if (id != 0) {
      check(answers, id);
    } else if (ReplicaCalls.voters(answers).size() == 1) {
      throw new CommandException("replica " + old + " is the only one");
    }
    new ReplicaChange(replicas, access.out())
        .carryOut(
            "replica " + old + " hands over" + (id == 0 ? "" : " to replica " + id),
            Administration.newBuilder().setTransfer(id),
            now -> isDone(ReplicaCalls.leader(now), old, id));
    access.out().println("replica " + ReplicaCalls.needLeader(replicas.status()).id() + " leads");
    access.out().flush();
    return ExitCodes.DONE;
  }

  private static boolean isDone(Optional<ReplicaCalls.Answer> leader, int old, int wanted) {
    return leader.isPresent()
        && (wanted == 0 ? leader.get().id() != old : leader.get().id() == wanted);
  }

  private static void check(List<ReplicaCalls.Answer> answers, int id) {
    if (ReplicaCalls.voters(answers).stream().noneMatch(voter -> voter.getId() == id)) {
      throw new CommandException("replica " + id + " is not a member: see 'regionfs meta status'");
    }
    Optional<ReplicaCalls.Answer> heir = ReplicaCalls.byId(answers, id);
    if (heir.isEmpty() || heir.get().reply() == null) {
      throw new CommandException("replica " + id + " does not answer, so it cannot lead");
    }
  }
}
