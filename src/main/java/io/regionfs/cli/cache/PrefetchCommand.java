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
      "%nThe hosts fetch from each other, so the host that stores a file sends it only"
          + " about once. Programs then read and map the files as fast as in tmpfs. The cached"
          + " copies are evicted when other files need the memory. On hosts that were mounted"
          + " with --disk-cache, the files of caches are also stored on disk, and need not fit"
          + " into memory.%n"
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
          "Sealed files, and directories with everything below them. For a whole mount, only"
              + " its sealed and cached files are loaded."
              + ImpliedMount.DEFAULT)
  private List<Path> paths = List.of();

  @Override
  public Integer call() {
    List<Path> wanted = paths.isEmpty() ? List.of(MountedPath.orOnlyMount(null)) : paths;
    return arguments.run(ControlCommand.PREFETCH, wanted, "loaded");
  }
}
