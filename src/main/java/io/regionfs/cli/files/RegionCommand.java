package io.regionfs.cli.files;

import io.regionfs.base.model.CountFormat;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.status.LockText;
import io.regionfs.cli.status.StatusText;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.Json;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Shows which host has a file's bytes. */
@Command(
    name = "region",
    sortOptions = false,
    description = {
      "Show which hosts store a file, and who holds its locks.",
      "%nShows the file's home host, parts, replicas, seal and health, its size, and how"
          + " much of its memory is registered for remote access. If you may read the file, it"
          + " also lists the programs of all hosts that hold a lock on it, that wait for a lock,"
          + " or that wait on a counter or barrier in it.",
      "%nIn JSON, 'layout' has the version, the parts and the health: well, degraded, away or"
          + " lost. 'seal.cachedAt' names the hosts that have cached all of a sealed file.%n"
    },
    footer = {"%nExample:", "  regionfs region /mnt/regions/model.bin"})
public final class RegionCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(paramLabel = "PATH", description = "A file in a RegionFS mount.")
  private Path path = Path.of("");

  @Override
  public Integer call() {
    MountedPath file = MountedPath.of(path);
    if (!Files.isRegularFile(file.path())) {
      throw new CommandException(file.path() + " is not a file: only files have memory");
    }
    Map<String, @Nullable Object> region =
        file.node()
            .control()
            .askForJson(
                ControlCommand.REGION,
                new FileMessages.Describe(
                    file.inode(), file.node().control().pathInMount(file.path()), true));
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      if (json) {
        out.println(Json.write(region));
      } else {
        FileMessages.Description description = Json.convert(region, FileMessages.Description.class);
        print(description, out);
        if (description.locks() != null) {
          LockText.print(description.locks(), out);
        }
      }
      out.flush();
    }
    return ExitCodes.DONE;
  }

  private static void printCopies(FileMessages.Description region, PrintWriter out) {
    if (region.replicas() > 1) {
      String copies =
          region.copies().stream()
              .map(copy -> describe(copy, region.size()))
              .collect(Collectors.joining(", "));
      StatusText.line(
          out,
          "replicas",
          (copies.isEmpty() ? "none" : copies)
              + "; "
              + region.replicas()
              + " requested, counting the home");
    }
  }

  private static void printSeal(FileMessages.Sealed seal, PrintWriter out) {
    StatusText.line(out, "sealed", seal.pending() ? "at its last close" : "yes");
    if (!seal.pending()) {
      StatusText.line(
          out,
          "cached at",
          (seal.cachedAt().isEmpty() ? "no host" : String.join(", ", seal.cachedAt()))
              + (seal.silent().isEmpty()
                  ? ""
                  : "; no answer from " + String.join(", ", seal.silent())));
    }
  }

  private static String describe(FileMessages.Backup copy, long size) {
    return copy.complete()
        ? copy.name()
        : copy.name() + " (being made: " + copy.copiedBytes() + " of " + size + " bytes)";
  }

  private static void printLayout(FileMessages.Placement layout, PrintWriter out) {
    if (layout.stripeBytes() > 0) {
      StatusText.line(out, "stripes", layout.stripeBytes() + " bytes each");
    }
    boolean well = layout.health().equals("well");
    if (layout.parts().size() > 1 || !well) {
      for (int i = 0; i < layout.parts().size(); i++) {
        FileMessages.Part part = layout.parts().get(i);
        String hosts =
            part.replicas().stream().map(RegionCommand::describe).collect(Collectors.joining(", "));
        StatusText.line(out, "part " + i, "from byte " + part.start() + " at " + hosts);
      }
    }
    if (!well) {
      StatusText.line(out, "health", explain(layout.health()));
    }
  }

  private static String describe(FileMessages.Replica replica) {
    String bytes = replica.bytes().equals("present") ? "" : ", " + replica.bytes();
    return replica.name() + " (" + replica.role().replace('_', ' ') + bytes + ")";
  }

  private static String explain(String health) {
    return switch (health) {
      case "degraded" -> "degraded: it has fewer replicas than requested";
      case "away" -> "away: it cannot be read until a host is back";
      case "lost" ->
          "lost: no host has the bytes of a part; remove it, and restore it from a backup";
      default -> health;
    };
  }

  private static boolean hasHomeLostIt(FileMessages.@Nullable Placement layout) {
    return layout != null && layout.parts().get(0).replicas().get(0).bytes().equals("lost");
  }

  private void print(FileMessages.Description region, PrintWriter out) {
    FileMessages.Home home = region.home();
    StatusText.line(out, "region", path + " (inode " + region.inode() + ")");
    StatusText.line(
        out,
        "home",
        home.id()
            + " "
            + home.name()
            + " at "
            + home.dataAddress()
            + (home.alive() ? "" : " (down)"));
    StatusText.line(
        out,
        "fabric",
        region.local()
            ? "local memory; other hosts by " + home.fabric()
            : region.fabric() + "; home: " + home.fabric());
    if (region.passedThrough() != null) {
      StatusText.line(
          out,
          "at home",
          region.passedThrough() ? "served by the kernel (passthrough)" : "served by the daemon");
    }
    StatusText.line(
        out,
        "lifetime",
        region.exporter() != null
            ? "that of process " + region.exporter() + " at home"
            : "until it is unlinked");
    printCopies(region, out);
    if (region.seal() != null) {
      printSeal(region.seal(), out);
    }
    FileMessages.Placement layout = region.layout();
    if (layout != null) {
      printLayout(layout, out);
    }
    StatusText.line(out, "size", region.size() + " bytes");
    StatusText.line(out, "memory", region.allocatedBytes() + " bytes");
    if (region.generation() == null) {
      StatusText.line(
          out,
          "exposed",
          home.alive()
              ? (hasHomeLostIt(layout)
                  ? "nothing: its home has lost the bytes"
                  : "nothing: it has no memory yet")
              : "not known, as its home is down; size and memory are the last known values");
      return;
    }
    StatusText.line(out, "generation", region.generation());
    StatusText.line(
        out,
        "exposed",
        CountFormat.of(Objects.requireNonNullElse(region.exposures(), 0L), "piece")
            + ", "
            + region.pinnedBytes()
            + " bytes pinned");
  }
}
