package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.UserInput;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Gives the directories of a lost host to all others. */
@Command(
    name = "release",
    sortOptions = false,
    description = {
      "Give up what a lost host had not reported, so that others can use its directories.",
      "%nA host works by itself in directories that it made, and reports its changes within a second."
          + " If it ends in between, these directories answer EIO until it is back, or for five minutes"
          + " (regionfs meta --release-after). This command ends the wait: the host's last changes"
          + " of names are lost then.%n"
    })
final class MetaReleaseCommand implements Callable<Integer> {
  @Mixin private final ReplicaAccess access = new ReplicaAccess();

  @Parameters(
      index = "0",
      paramLabel = "NODE",
      description = "The name of the host's node, as in 'status'.")
  private String name = "";

  @Parameters(index = "1", arity = "0..1", paramLabel = "DIR", description = ReplicaAccess.MOUNT)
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
      throw new CommandException("no node has the name " + name + ": see 'regionfs status'");
    }
    if (nodes.stream().anyMatch(ClusterNode::alive)) {
      throw new CommandException("node " + name + " is at work, and returns directories by itself");
    }
    nodes.forEach(node -> metadata.release(node.id()));
    access.out().println("the directories of " + name + " are free");
    access.out().flush();
    return Main.DONE;
  }
}
