package io.regionfs.cli.placement;

import io.regionfs.cli.lookup.ChosenMount;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.Balancer;
import io.regionfs.daemon.admin.MoveOutcome;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Moves files from full hosts to empty ones. */
@Command(
    name = "balance",
    sortOptions = false,
    description = {
      "Move files until all hosts are about equally full.",
      "%nPrograms can use the files during the move. If the command is interrupted, run"
          + " it again.%n"
    },
    footer = {"%nExample:", "  regionfs balance /mnt/regions"})
public final class BalanceCommand implements Callable<Integer> {

  @Spec private @Nullable CommandSpec spec;

  @Mixin private final JsonOption json = new JsonOption();

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "A mount, or a path in it. Default: the only mount.")
  private @Nullable Path directory;

  @Override
  public Integer call() {
    MountedPath root = MountedPath.ofDirectory(ChosenMount.whole(directory).mountPoint());
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    MoveOutcome outcome = Balancer.run(root.tree(), err);
    json.print(outcome, out -> out.println(outcome.summary() + " moved"));
    outcome.requireSuccess(err, "the lines above say why");
    return ExitCodes.DONE;
  }
}
