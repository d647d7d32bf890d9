package io.regionfs.cli.persist;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.copy.archive.ArchiveSource;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.TreeLoader;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Restore;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Loads a tar archive or a generation into a directory. */
@Command(
    name = "load",
    sortOptions = false,
    description = {
      "Load a tar archive or a persisted generation into a directory.",
      "%nReads archives of 'save' and of GNU tar, and verifies the generations of 'persist'."
          + " Only root restores owners, by number."
          + " Files that cannot be created, or whose names lead out of DIR, are listed at the"
          + " end, and the exit code is then 1.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs load /backup/regions.tar /mnt/regions",
      "  zstd -dc /backup/regions.tar.zst | regionfs load - /mnt/regions",
      "  regionfs load /backup/run7 /mnt/regions/restored"
    })
public final class LoadCommand implements Callable<Integer> {
  private static final int MOST_SHOWN = 10;
  private static final Path STDIN = Path.of("/proc/self/fd/0");

  @Spec private @Nullable CommandSpec spec;

  @Option(names = "--overwrite", description = "Replace existing files.")
  private boolean overwrite;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Option(
      names = "--generation",
      paramLabel = "N",
      description = "Load this generation of TARGET. Default: the newest.")
  private @Nullable Long generation;

  @Mixin private final BucketOptions buckets = new BucketOptions();

  @Parameters(
      index = "0",
      paramLabel = "ARCHIVE|TARGET",
      description =
          "An archive, '-' for stdin, or a target of 'persist': a directory or"
              + " s3://BUCKET/PREFIX.")
  private String source = "";

  @Parameters(index = "1", paramLabel = "DIR", description = "The directory to load into.")
  private Path directory = Path.of("");

  @Override
  public Integer call() {
    CommandLine command = Objects.requireNonNull(spec).commandLine();
    Optional<Path> archive = archive(command);
    Progress progress = new Progress();
    // The number must be the one that 'save' or 'persist' has printed.
    LongSupplier files = archive.isPresent() ? progress::inodes : progress::regularFiles;
    try (ArchiveReport report = new ArchiveReport(progress, files, command.getErr(), json)) {
      try {
        if (archive.isPresent()) {
          loadArchive(archive.get(), progress);
          report.print("Loaded " + archive.get(), command.getOut(), json);
        } else {
          long loaded = loadGeneration(command.getCommandSpec(), progress);
          String done = "Loaded generation %d of %s".formatted(loaded, source);
          Map<String, Long> fields =
              Map.of("generation", loaded, "regularFiles", files.getAsLong());
          report.print(done, fields, command.getOut(), json);
        }
      } catch (IOException e) {
        report.printProblems();
        throw new CommandException(
            "%s was not loaded completely: %s (loaded: %s)"
                .formatted(source, DefaultDirectories.explain(e), report.amount()),
            e);
      }
    }
    return ExitCodes.DONE;
  }

  /** Empty if the source is a target. */
  private Optional<Path> archive(CommandLine command) {
    if (generation != null || PersistTargets.isUrl(source)) {
      return Optional.empty();
    }
    try {
      return Optional.of(UserInput.path(source))
          .filter(path -> source.equals("-") || !Files.isDirectory(path));
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command, e.getMessage(), e);
    }
  }

  private long loadGeneration(CommandSpec command, Progress progress) throws IOException {
    try (PersistTarget target = PersistTargets.open(source, buckets, command)) {
      Optional<Restore> restore =
          Restore.of(
              target, generation == null ? OptionalLong.empty() : OptionalLong.of(generation));
      if (restore.isEmpty()) {
        throw new CommandException(
            target + " has no generations: give a target of 'regionfs persist', or a tar archive");
      }
      if (!overwrite) {
        requireAbsent(restore.get().presentIn(directory), "generation");
      }
      restore.get().load(directory, overwrite, progress);
      return restore.get().manifest().generation();
    }
  }

  private void loadArchive(Path archive, Progress progress) throws IOException {
    try (TreeLoader loader = new TreeLoader(RawNames.of(directory), overwrite, progress)) {
      if (archive.toString().equals("-")) {
        loader.load(new FileInputStream(FileDescriptor.in).getChannel(), sourceOf(STDIN));
      } else {
        load(archive, loader);
      }
    }
  }

  private void load(Path archive, TreeLoader loader) throws IOException {
    try (FileChannel file = FileChannel.open(archive, StandardOpenOption.READ)) {
      ArchiveSource kind = sourceOf(archive);
      if (kind == ArchiveSource.FILE && !overwrite && !loader.isEmpty()) {
        requireAbsent(loader.present(file), "archive");
        file.position(0);
      }
      loader.load(file, kind);
    }
  }

  private static ArchiveSource sourceOf(Path path) throws IOException {
    return switch ((int) Files.getAttribute(path, "unix:mode") & FileStat.TYPE) {
      case FileStat.FILE -> ArchiveSource.FILE;
      case FileStat.BLOCK_DEVICE, FileStat.CHARACTER_DEVICE -> ArchiveSource.DEVICE;
      default -> ArchiveSource.PIPE;
    };
  }

  private void requireAbsent(List<String> present, String whole) {
    if (!present.isEmpty()) {
      String some =
          present.stream().limit(MOST_SHOWN).map(RawNames::shown).collect(Collectors.joining(", "));
      throw new CommandException(
          "%s has %s of the %s already, and nothing was loaded: %s%s: --overwrite replaces"
                  .formatted(
                      directory,
                      CountFormat.files(present.size()),
                      whole,
                      some,
                      present.size() > MOST_SHOWN ? ", …" : "")
              + (present.size() == 1 ? " it" : " them"));
    }
  }
}
