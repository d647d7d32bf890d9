package io.regionfs.cli;

import io.regionfs.admin.CommandException;
import io.regionfs.archive.ArchiveSource;
import io.regionfs.archive.Progress;
import io.regionfs.archive.TreeLoader;
import io.regionfs.daemon.state.Directories;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.NativeText;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Loads a tar archive into a directory. */
@Command(
    name = "load",
    sortOptions = false,
    description = {
      "Load a tar archive into a directory.",
      "%nReads archives of 'save' and of GNU tar. Only root restores owners, by number."
          + " Files that cannot be created, or whose names lead out of DIR, are listed at the"
          + " end, and the exit code is then 1.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs load /backup/regions.tar /mnt/regions",
      "  zstd -dc /backup/regions.tar.zst | regionfs load - /mnt/regions"
    })
final class LoadCommand implements Callable<Integer> {
  private static final int MOST_SHOWN = 10;
  private static final Path STDIN = Path.of("/proc/self/fd/0");

  @Spec private @Nullable CommandSpec spec;

  @Option(names = "--overwrite", description = "Replace existing files.")
  private boolean overwrite;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(index = "0", paramLabel = "ARCHIVE", description = "The archive. '-': read stdin.")
  private Path archive = Path.of("");

  @Parameters(index = "1", paramLabel = "DIR", description = "The directory to load into.")
  private Path directory = Path.of("");

  @Override
  public Integer call() {
    if (spec == null) {
      throw new IllegalStateException("not called by picocli");
    }
    Progress progress = new Progress();
    try (ArchiveReport report = new ArchiveReport(progress, spec.commandLine().getErr(), json)) {
      try (TreeLoader loader = new TreeLoader(NativeText.of(directory), overwrite, progress)) {
        if (archive.toString().equals("-")) {
          loader.load(new FileInputStream(FileDescriptor.in).getChannel(), sourceOf(STDIN));
        } else {
          load(loader);
        }
      } catch (IOException e) {
        report.printProblems();
        throw new CommandException(
            "%s was not loaded completely: %s (loaded: %s)"
                .formatted(archive, Directories.explain(e), report.amount()),
            e);
      }
      report.print("Loaded " + archive, spec.commandLine().getOut(), json);
    }
    return Main.DONE;
  }

  private void load(TreeLoader loader) throws IOException {
    try (FileChannel file = FileChannel.open(archive, StandardOpenOption.READ)) {
      ArchiveSource source = sourceOf(archive);
      if (source == ArchiveSource.FILE && !overwrite && !loader.isEmpty()) {
        requireAbsent(loader.present(file));
        file.position(0);
      }
      loader.load(file, source);
    }
  }

  private static ArchiveSource sourceOf(Path path) throws IOException {
    return switch ((int) Files.getAttribute(path, "unix:mode") & FileStat.TYPE) {
      case FileStat.FILE -> ArchiveSource.FILE;
      case FileStat.BLOCK_DEVICE, FileStat.CHARACTER_DEVICE -> ArchiveSource.DEVICE;
      default -> ArchiveSource.PIPE;
    };
  }

  private void requireAbsent(List<String> present) {
    if (!present.isEmpty()) {
      String some =
          present.stream()
              .limit(MOST_SHOWN)
              .map(NativeText::shown)
              .collect(Collectors.joining(", "));
      throw new CommandException(
          "%s has %,d files of the archive already, and nothing was loaded: %s%s: --overwrite replaces"
                  .formatted(
                      directory, present.size(), some, present.size() > MOST_SHOWN ? ", …" : "")
              + " them");
    }
  }
}
