package io.regionfs.cli.persist;

import io.regionfs.base.posix.RawNames;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.TreeSaver;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Saves a directory to a tar archive. */
@Command(
    name = "save",
    sortOptions = false,
    description = {
      "Save a directory tree to a tar archive.",
      "%nThe archive keeps holes, hard links, extended attributes and ACLs, and GNU tar"
          + " can read it. Unreadable files are listed at the end, and the exit code is then"
          + " 1.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs save /mnt/regions /backup/regions.tar",
      "  regionfs save /mnt/regions - | zstd > /backup/regions.tar.zst"
    })
public final class SaveCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--overwrite",
      description = "Replace ARCHIVE if it exists, unless files are missing or incomplete.")
  private boolean overwrite;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(index = "0", paramLabel = "DIR", description = "The directory to save.")
  private Path directory = Path.of("");

  @Parameters(
      index = "1",
      paramLabel = "ARCHIVE",
      description =
          "The file to create, with mode 600. With '-', the archive goes to stdout and the"
              + " summary to stderr.")
  private Path archive = Path.of("");

  @Override
  public Integer call() {
    if (spec == null) {
      throw new IllegalStateException("not called by picocli");
    }
    PrintWriter err = spec.commandLine().getErr();
    boolean piped = archive.toString().equals("-");
    Progress progress = new Progress();
    try (ArchiveReport report = new ArchiveReport(progress, progress::inodes, err, json)) {
      try (TreeSaver saver = new TreeSaver(RawNames.of(directory), progress)) {
        if (piped) {
          FileChannel out = new FileOutputStream(FileDescriptor.out).getChannel();
          saver.save(out, null);
          if (Files.isRegularFile(Path.of("/dev/stdout"))) {
            out.force(true); // NFS reports a full disk only now
          }
        } else {
          save(saver, progress);
        }
      } catch (IOException e) {
        report.printProblems();
        throw new CommandException(
            "%s was not saved: %s".formatted(directory, DefaultDirectories.explain(e)), e);
      }
      report.print("Saved " + directory, piped ? err : spec.commandLine().getOut(), json);
    }
    return ExitCodes.DONE;
  }

  private void save(TreeSaver saver, Progress progress) throws IOException {
    if (Files.exists(archive) && !Files.isRegularFile(archive) && !Files.isDirectory(archive)) {
      try (FileChannel device = FileChannel.open(archive, StandardOpenOption.WRITE)) {
        saver.save(device, null); // a tape or a pipe
      }
      return;
    }
    try (ArchiveFile file = ArchiveFile.create(archive, overwrite)) {
      saver.save(file.channel(), RawNames.of(file.part()));
      Path written = file.complete(saver.hasSavedAllBytes());
      if (!written.equals(file.target())) {
        progress.warning(
            RawNames.of(archive),
            "it stays as it was, because files are missing or incomplete: the new archive is "
                + written);
      }
    }
  }
}
