package io.regionfs.cli.placement;

import io.regionfs.base.model.CountFormat;
import io.regionfs.cli.lookup.HostNames;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.lookup.UnavailablePathCheck;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.FileMover;
import io.regionfs.daemon.admin.MoveOutcome;
import io.regionfs.daemon.admin.UnavailablePath;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Moves the bytes of files to the memory of another host. */
@Command(
    name = "move",
    sortOptions = false,
    description = {
      "Move files to another host's memory.",
      "%nPaths stay the same, and programs can use the files during the move. A file is not"
          + " moved if a program on its home host has it open with passthrough. If a file has"
          + " parts on several hosts, only its first part moves.%n"
    },
    footer = {"%nExample:", "  regionfs move --to beta /mnt/regions/run-7"})
public final class MoveCommand implements Callable<Integer> {
  private static final String EMPTIEST = "emptiest";

  @Spec private @Nullable CommandSpec spec;

  @Mixin private final JsonOption json = new JsonOption();

  @Option(
      names = "--to",
      paramLabel = "HOST",
      required = true,
      description = "The target host, or 'emptiest' for the hosts with the most free memory.")
  private String host = "";

  @Parameters(paramLabel = "FILE", arity = "1..*", description = "Files or directory trees.")
  private List<Path> paths = List.of();

  @Override
  public Integer call() {
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    List<UnavailablePath> unavailable = new ArrayList<>();
    MoveOutcome outcome =
        UnavailablePathCheck.usable(paths, unavailable::add).stream()
            .map(path -> move(path, err))
            .reduce(MoveOutcome.NONE, MoveOutcome::plus)
            .plusBlocked(unavailable);
    json.print(outcome, out -> out.println(summary(outcome)));
    outcome.requireSuccess(err, "the lines above say why");
    return ExitCodes.DONE;
  }

  private MoveOutcome move(Path path, PrintWriter err) {
    MountedPath found = MountedPath.of(path);
    host = HostNames.of(host, found.node(), EMPTIEST);
    String target = host.equals(EMPTIEST) ? "" : host;
    FileMover mover = new FileMover(found.node().control(), err);
    if (Files.isDirectory(found.path())) {
      List<UnavailablePath> unavailable =
          found.tree().forEachInode(one -> mover.move(one, target, 0));
      return mover.finish().plusBlocked(unavailable);
    }
    mover.move(found.path().toString(), found.inode(), target);
    return mover.finish();
  }

  private String summary(MoveOutcome outcome) {
    return outcome.summary()
        + (host.equals(EMPTIEST)
            ? " moved"
            : (outcome.files() == 1 ? " is at " : " are at ") + host)
        + (outcome.partlyMoved() == 0
            ? ""
            : ", but only the first part of "
                + CountFormat.of(outcome.partlyMoved(), "file that has", "files that have")
                + " several: see 'regionfs region'");
  }
}
