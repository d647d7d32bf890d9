package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Json;
import io.regionfs.daemon.ControlClient;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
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
      "Show where a file's bytes are.",
      "%nIts home, size, memory and generation, and what of it is exposed to other hosts and pinned"
          + " for that.%n"
    })
final class RegionCommand implements Callable<Integer> {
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
        ControlClient.ask(
            file.node(),
            Map.of("command", "region", "inode", file.inode()),
            StatusCommand.DEADLINE);
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      if (json) {
        out.println(Json.write(region));
      } else {
        print(region, out);
      }
      out.flush();
    }
    return Main.DONE;
  }

  private static void printCopies(Map<String, @Nullable Object> region, PrintWriter out) {
    if (!Long.valueOf(1).equals(region.get("replicas"))) {
      String copies =
          StatusText.list(region, "copies").stream()
              .map(copy -> describe((Map<?, ?>) copy, region))
              .collect(Collectors.joining(", "));
      StatusText.line(
          out,
          "copies",
          (copies.isEmpty() ? "none" : copies)
              + "; asked for on "
              + region.get("replicas")
              + " hosts with the home");
    }
  }

  private static String describe(Map<?, ?> copy, Map<String, @Nullable Object> region) {
    return Boolean.TRUE.equals(copy.get("complete"))
        ? String.valueOf(copy.get("name"))
        : copy.get("name")
            + " (being made: "
            + copy.get("copiedBytes")
            + " of "
            + region.get("size")
            + " bytes)";
  }

  private void print(Map<String, @Nullable Object> region, PrintWriter out) {
    Map<?, ?> home = StatusText.map(region, "home");
    StatusText.line(out, "region", path + " (inode " + region.get("inode") + ")");
    StatusText.line(
        out,
        "home",
        home.get("id")
            + " "
            + home.get("name")
            + " at "
            + home.get("dataAddress")
            + (Boolean.TRUE.equals(home.get("alive")) ? "" : " (down)"));
    StatusText.line(
        out,
        "fabric",
        Boolean.TRUE.equals(region.get("local"))
            ? "local memory; other hosts by " + home.get("fabric")
            : region.get("fabric") + "; home: " + home.get("fabric"));
    if (region.containsKey("passedThrough")) {
      StatusText.line(
          out,
          "at home",
          Boolean.TRUE.equals(region.get("passedThrough"))
              ? "used by the kernel itself (passthrough)"
              : "served by the node");
    }
    StatusText.line(
        out,
        "lifetime",
        region.containsKey("exporter")
            ? "that of process " + region.get("exporter") + " at home"
            : "until it is unlinked");
    printCopies(region, out);
    StatusText.line(out, "size", region.get("size") + " bytes");
    StatusText.line(out, "memory", region.get("allocatedBytes") + " bytes");
    if (!region.containsKey("generation")) {
      StatusText.line(
          out,
          "exposed",
          Boolean.TRUE.equals(home.get("alive"))
              ? "nothing: it has no memory yet"
              : "not known, as its home is down; size and memory are the last that are known");
      return;
    }
    StatusText.line(out, "generation", String.valueOf(region.get("generation")));
    StatusText.line(
        out,
        "exposed",
        region.get("exposures") + " pieces, " + region.get("pinnedBytes") + " bytes pinned");
  }
}
