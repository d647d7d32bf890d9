package io.regionfs.cli.files;

import io.regionfs.base.model.CountFormat;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.lookup.UnavailablePathCheck;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.state.RunningMounts;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Compares the copies of files. */
@Command(
    name = "check",
    sortOptions = false,
    description = {
      "Verify that the replicas of files are complete and identical.",
      "%nPrograms can use the files during the check. A replica that differs from the one"
          + " on the file's home host is rebuilt. The exit code is 1 if a replica was missing or"
          + " different. The attribute user.regionfs.replicas sets the number of a file's"
          + " replicas.%n"
    },
    footer = {"%nExample:", "  regionfs check /mnt/regions/checkpoints"})
public final class CheckCommand implements Callable<Integer> {

  @Spec private @Nullable CommandSpec spec;

  @Mixin private final JsonOption json = new JsonOption();

  @Parameters(
      paramLabel = "PATH",
      arity = "0..*",
      description = "Files or directory trees." + ImpliedMount.DEFAULT)
  private List<Path> paths = List.of();

  private long files;
  private final List<Problem> problems = new ArrayList<>();
  private final List<UnavailablePath> blocked = new ArrayList<>();

  /** How many copies of a file are missing, and how many differed and are being made again. */
  private record Problem(String path, long inode, long missing, long different, boolean lost) {
    String text() {
      if (lost) {
        return "lost";
      }
      return different > 0
          ? different + " different, being rebuilt"
          : missing + " missing, or still being copied";
    }
  }

  private record Report(long files, List<Problem> problems, List<UnavailablePath> blocked)
      implements UnavailablePath.Report {}

  @Override
  public Integer call() {
    List<Path> given = paths.isEmpty() ? List.of(MountedPath.orOnlyMount(null)) : paths;
    UnavailablePathCheck.usable(given, blocked::add).forEach(path -> check(MountedPath.of(path)));
    json.print(
        new Report(files, problems, blocked),
        out ->
            out.println(
                CountFormat.files(files)
                    + " with replicas"
                    + (problems.isEmpty() && blocked.isEmpty()
                        ? ": all replicas are complete and identical"
                        : "")));
    UnavailablePath.print(blocked, Objects.requireNonNull(spec).commandLine().getErr());
    if (!problems.isEmpty()) {
      throw new CommandException(
          CountFormat.of(problems.size(), "file has", "files have")
              + " missing or different replicas: 'regionfs status' shows the repair"
              + (problems.stream().anyMatch(Problem::lost)
                  ? "; lost files can only be removed"
                  : ""));
    }
    UnavailablePath.requireNone(blocked);
    return ExitCodes.DONE;
  }

  private PrintWriter out() {
    return Objects.requireNonNull(spec).commandLine().getOut();
  }

  private void check(MountedPath path) {
    UnaryOperator<String> inMount = path.tree().pathsInMount();
    if (Files.isDirectory(path.path())) {
      blocked.addAll(
          path.tree()
              .forEachInode(found -> {
                FileMessages.Entry file = found.entry();
                if (file.isFile() && file.replicas() > 1 && file.mayHaveBytes()) {
                  compare(
                      path.node(), found.shownPath(), inMount.apply(found.path()), file.inode());
                }
              }));
    } else {
      compare(path.node(), path.path().toString(), inMount.apply(path.tree().root()), path.inode());
    }
  }

  private void compare(RunningMounts.Entry node, String path, String inMount, long inode) {
    long on = 0;
    long missing = 0;
    long different = 0;
    boolean lost = false;
    do {
      FileMessages.Compared answer =
          node.control()
              .ask(ControlCommand.CHECK_COPIES, new FileMessages.Compare(inode, on, inMount));
      on = answer.on();
      missing = Math.max(missing, answer.missing());
      different += answer.different();
      lost |= answer.lost();
    } while (on != 0);
    files++;
    if (missing == 0 && different == 0) {
      return;
    }
    Problem problem = new Problem(path, inode, missing, different, lost);
    problems.add(problem);
    if (!json.wanted()) {
      out().println(path + ": " + problem.text());
    }
  }
}
