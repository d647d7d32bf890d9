package io.regionfs.cli.meta;

import io.regionfs.base.model.UserInput;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.MetadataClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Gives up the changes that only a lost host has, so that the others can go on. */
@Command(
    name = "release",
    sortOptions = false,
    description = {
      "Release the directories and files that wait for a lost host.",
      "%nA host applies updates of its delegated directories locally, and commits them"
          + " within a second. If the host is lost, two things fail with EIO: the trees of its"
          + " own files that it was updating, and the files for which it had buffered writes."
          + " That lasts until the host returns, or for five minutes (meta --release-after). This"
          + " command releases them now. The host's uncommitted updates and buffered writes are"
          + " lost.%n"
    })
final class MetaReleaseCommand implements Callable<Integer> {
  @Mixin private final MetaReplicaAccess access = new MetaReplicaAccess();

  @Parameters(index = "0", paramLabel = "HOST", description = "The host's name, as in 'host list'.")
  private String name = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "DIR",
      description = MetaReplicaAccess.MOUNT)
  private @Nullable Path directory;

  @Override
  public Integer call() throws IOException, InterruptedException {
    return access.useMetadata(directory, this::release);
  }

  private int release(MetadataClient metadata) {
    List<ClusterNode> all = metadata.nodes();
    name = UserInput.hostName(name, all.stream().map(ClusterNode::name).toList());
    List<ClusterNode> nodes = all.stream().filter(node -> node.name().equals(name)).toList();
    if (nodes.isEmpty()) {
      throw new CommandException("no host has the name " + name + ": see 'regionfs host list'");
    }
    if (nodes.stream().allMatch(ClusterNode::alive)) {
      throw new CommandException("host " + name + " is up, so it needs no release");
    }
    nodes.stream().filter(node -> !node.alive()).forEach(node -> metadata.release(node.id()));
    access.out().println("the directories and files of " + name + " are free");
    access.out().flush();
    return ExitCodes.DONE;
  }
}
