package io.regionfs.cli.cache;

import io.regionfs.admin.ControlCommand;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Has hosts fetch cached replicas before programs need them. */
@Command(
    name = "prefetch",
    sortOptions = false,
    description = {
      "Load sealed files into the free memory of hosts.",
      "%nThe hosts fetch from each other, so a file's home sends it about once. Programs then read"
          + " and map the files as fast as in tmpfs. The memory is given back when other files"
          + " need it.%n"
    },
    footerHeading = "%nExamples:%n",
    footer = {
      "  regionfs prefetch /mnt/regions/models --hosts all",
      "  regionfs prefetch /mnt/regions/train.bin --hosts gpu1,gpu2"
    })
public final class PrefetchCommand implements Callable<Integer> {
  @Mixin private ReplicaArguments arguments = new ReplicaArguments();

  @Override
  public Integer call() {
    return arguments.run(ControlCommand.PREFETCH, "loaded");
  }
}
