package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.FileMover;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Moves the bytes of files to the memory of another host. */
@Command(
    name = "move",
    sortOptions = false,
    description = {
      "Move the bytes of files to the memory of another host. Their names stay.",
      "%nPrograms can use the files meanwhile. A file that programs of its own host have open"
          + " stays where it is. Of a file with several parts, only the first moves.%n"
    })
final class MoveCommand implements Callable<Integer> {
  private static final String EMPTIEST = "emptiest";

  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--to",
      paramLabel = "HOST",
      required = true,
      description = "The host that gets them: its name, or 'emptiest' for those with free memory.")
  private String host = "";

  @Parameters(
      paramLabel = "FILE",
      arity = "1..*",
      description = "Files, and directories with everything below them.")
  private List<Path> paths = List.of();

  @Override
  public Integer call() {
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    long files = 0;
    long bytes = 0;
    long failed = 0;
    long partly = 0;
    for (Path path : paths) {
      MountedPath found = MountedPath.of(path);
      host = HostNames.of(host, found.node(), EMPTIEST);
      String target = host.equals(EMPTIEST) ? "" : host;
      FileMover mover = new FileMover(found.node().control(), err);
      if (Files.isDirectory(found.path())) {
        found.tree().forEach(one -> mover.move(one, target, 0));
      } else {
        mover.move(found.path().toString(), found.inode(), target);
      }
      mover.finish();
      mover.printFailures();
      files += mover.files();
      bytes += mover.bytes();
      failed += mover.failed();
      partly += mover.partlyMoved();
    }
    PrintWriter out = spec.commandLine().getOut();
    out.println(
        FileMover.summary(files, bytes)
            + (host.equals(EMPTIEST) ? " moved" : (files == 1 ? " is at " : " are at ") + host)
            + (partly == 0
                ? ""
                : ", but only the first part of "
                    + (partly == 1 ? "1 file that has" : partly + " files that have")
                    + " several: see 'regionfs region'"));
    out.flush();
    if (failed > 0) {
      throw new CommandException(failed + (failed == 1 ? " file" : " files") + " did not move");
    }
    return Main.DONE;
  }
}
