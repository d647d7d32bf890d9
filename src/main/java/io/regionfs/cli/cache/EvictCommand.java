package io.regionfs.cli.cache;

import io.regionfs.daemon.admin.ControlCommand;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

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
  @Mixin private CachedCopyArguments arguments = new CachedCopyArguments();

  @Parameters(
      paramLabel = "PATH",
      arity = "1..*",
      description = "Sealed files, and directories with everything below them.")
  private List<Path> paths = List.of();

  @Override
  public Integer call() {
    return arguments.run(ControlCommand.EVICT, paths, "evicted");
  }
}
