package io.regionfs.cli.cache;

import io.regionfs.admin.ControlCommand;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Has hosts give up cached replicas. */
@Command(
    name = "evict",
    sortOptions = false,
    description = {
      "Free the memory in which hosts cache sealed files.",
      "%nThis undoes prefetch. The files stay, and a host fetches them again when a program reads"
          + " them there.%n"
    },
    footerHeading = "%nExamples:%n",
    footer = "  regionfs evict /mnt/regions/models --hosts all")
public final class EvictCommand implements Callable<Integer> {
  @Mixin private ReplicaArguments arguments = new ReplicaArguments();

  @Override
  public Integer call() {
    return arguments.run(ControlCommand.EVICT, "evicted");
  }
}
