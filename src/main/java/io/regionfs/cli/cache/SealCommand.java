package io.regionfs.cli.cache;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.lookup.UnavailablePathCheck;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ProgressLine;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.metadata.Metadata;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Seals files by their attribute, so with the rights of the user. */
@Command(
    name = "seal",
    sortOptions = false,
    description = {
      "Make files immutable, so that every host can cache them.",
      "%nA sealed file cannot be opened for writing, and the seal cannot be removed. The file can"
          + " be renamed, replaced and removed. A file that is being written is sealed at its last"
          + " close.",
      "%nSealing a directory seals all files below it, and each new file at its last close."
          + " To stop sealing new files: setfattr -x user.regionfs.sealed DIRECTORY%n"
    },
    footerHeading = "%nExamples:%n",
    footer = {
      "  regionfs seal /mnt/regions/model.safetensors",
      "  regionfs seal /mnt/regions/models"
    })
public final class SealCommand implements Callable<Integer> {
  /** Without its prefix "user.", which Java adds. */
  private static final String ATTRIBUTE = Metadata.SEALED;

  @Spec private @Nullable CommandSpec spec;

  @Mixin private JsonOption json = new JsonOption();

  @Parameters(
      paramLabel = "PATH",
      arity = "1..*",
      description = "Files, and directories with everything below them.")
  private List<Path> paths = List.of();

  private final List<Failure> failures = new ArrayList<>();
  private final List<UnavailablePath> blocked = new ArrayList<>();
  private final Set<Path> caches = new LinkedHashSet<>();
  private final LinkedFiles links = new LinkedFiles();
  private long sealed;
  private long pending;
  private long directories;

  record Failure(String path, String cause) {}

  /**
   * The output of {@code --json}.
   *
   * @param pending files that are sealed at their last close
   */
  record Result(
      long sealed,
      long pending,
      long directories,
      List<Failure> failures,
      List<UnavailablePath> blocked)
      implements UnavailablePath.Report {}

  @Override
  public Integer call() throws IOException {
    MountTable mounts = MountTable.now();
    List<Path> tops =
        UnavailablePathCheck.usable(paths, blocked::add).stream()
            .map(path -> inRegionFs(path, mounts))
            .toList();
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    try (ProgressLine line = new ProgressLine(err)) {
      for (Path top : tops) {
        if (!isInCache(top, mounts)) {
          Files.walkFileTree(top, new Sealing(top, mounts, line));
        }
      }
    }
    json.print(new Result(sealed, pending, directories, failures, blocked), this::print);
    failures.forEach(one -> err.println(TerminalText.escape(one.path + ": " + one.cause)));
    UnavailablePath.print(blocked, err);
    if (!failures.isEmpty()) {
      throw new CommandException(
          CountFormat.of(failures.size(), "path was", "paths were")
              + " not sealed: that needs permission to read and write them, and an upgraded mount");
    }
    UnavailablePath.requireNone(blocked);
    if (sealed + pending == 0 && caches.isEmpty()) {
      links.requireSealedTarget();
    }
    return ExitCodes.DONE;
  }

  private static Path inRegionFs(Path given, MountTable mounts) {
    try {
      Path real = given.toRealPath();
      if (mounts.above(real).filter(MountTable.Mount::isRegionFs).isEmpty()) {
        throw new CommandException(real + " is not in a RegionFS mount");
      }
      if (!Files.isRegularFile(real) && !Files.isDirectory(real)) {
        throw new CommandException(real + " is neither a file nor a directory");
      }
      return real;
    } catch (IOException e) {
      throw new CommandException(given + ": " + DefaultDirectories.reason(e), e);
    }
  }

  private boolean isInCache(Path path, MountTable mounts) {
    Optional<Path> cache = MountedPath.cacheAbove(path, mounts);
    return cache.isPresent() && passesOver(cache.get());
  }

  /**
   * Whether the directory is the top of a cache, which is then noted, and has only the origin's
   * files. Those are sealed already.
   */
  private boolean passesOver(Path directory) {
    boolean is = MountedPath.attribute(directory, Metadata.CACHE) != null;
    if (is) {
      caches.add(directory);
    }
    return is && !CacheDirectory.isWritable(directory);
  }

  private boolean isOfOrigin(Path path) {
    return !caches.isEmpty() && MountedPath.attribute(path, Metadata.ORIGIN) != null;
  }

  private void print(PrintWriter out) {
    caches.forEach(top ->
        out.println(
            TerminalText.escape(top + " is a cache: the files of its origin are sealed already")));
    out.println(CountFormat.files(sealed) + " sealed");
    if (pending > 0) {
      out.println(
          CountFormat.files(pending) + " still being written, and sealed at the last close");
    }
    if (directories > 0) {
      out.println(
          CountFormat.of(directories, "directory seals its", "directories seal their")
              + " new files");
    }
  }

  /** Follows no symbolic link, and enters no other mount. */
  private final class Sealing extends SimpleFileVisitor<Path> {
    private final Path top;
    private final MountTable mounts;
    private final ProgressLine line;

    Sealing(Path top, MountTable mounts, ProgressLine line) {
      this.top = top;
      this.mounts = mounts;
      this.line = line;
    }

    @Override
    public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
      if (isOtherMount(directory) || passesOver(directory)) {
        return FileVisitResult.SKIP_SUBTREE;
      }
      int known = blocked.size();
      seal(directory, true);
      return blocked.size() > known ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
      if (attributes.isRegularFile() && !isOtherMount(file)) {
        seal(file, false);
        line.show(() -> CountFormat.files(sealed) + " sealed");
      } else if (attributes.isSymbolicLink() && sealed + pending == 0) {
        var _ = links.sealedTarget(file);
      }
      return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFileFailed(Path file, IOException e) {
      if (!(e instanceof NoSuchFileException)) { // else it was removed meanwhile
        UnavailablePathCheck.causeOf(file, e)
            .ifPresentOrElse(
                blocked::add,
                () -> failures.add(new Failure(file.toString(), DefaultDirectories.reason(e))));
      }
      return FileVisitResult.CONTINUE;
    }

    private boolean isOtherMount(Path path) {
      return !path.equals(top) && mounts.contains(path);
    }

    private void seal(Path path, boolean isDirectory) {
      if (isOfOrigin(path)) {
        return;
      }
      UserDefinedFileAttributeView view =
          Files.getFileAttributeView(
              path, UserDefinedFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
      try {
        view.write(ATTRIBUTE, ByteBuffer.wrap(new byte[] {'1'}));
        if (isDirectory) {
          directories++;
        } else if (view.size(ATTRIBUTE) == 1) { // "1", and not "pending"
          sealed++;
        } else {
          pending++;
        }
      } catch (IOException e) {
        var _ = visitFileFailed(path, e);
      }
    }
  }
}
