package io.regionfs.cli.cache;

import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.daemon.admin.ControlCommand;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Has hosts fetch cached replicas before programs need them. */
@Command(
    name = "prefetch",
    sortOptions = false,
    description = {
      "Load sealed files into the free memory of hosts.",
      "%nThe hosts fetch from each other, so a file's home sends it about once. Programs then read"
          + " and map the files as fast as in tmpfs. The memory is given back when other files"
          + " need it. With --disk-cache, the files of caches are also stored on the hosts' disks,"
          + " and need not fit into the memory.%n"
    },
    footerHeading = "%nExamples:%n",
    footer = {
      "  regionfs prefetch /mnt/regions/models --hosts all",
      "  regionfs prefetch /mnt/regions/train.bin --hosts gpu1,gpu2"
    })
public final class PrefetchCommand implements Callable<Integer> {
  @Mixin private CachedCopyArguments arguments = new CachedCopyArguments();

  @Parameters(
      paramLabel = "PATH",
      arity = "0..*",
      description =
          "Sealed files, and directories with everything below them. Of a whole mount, its sealed and cached files."
              + ImpliedMount.DEFAULT)
  private List<Path> paths = List.of();

  @Override
  public Integer call() {
    List<Path> wanted = paths.isEmpty() ? List.of(MountedPath.orOnlyMount(null)) : paths;
    return arguments.run(ControlCommand.PREFETCH, wanted, "loaded");
  }
}
