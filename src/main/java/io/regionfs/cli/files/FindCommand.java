package io.regionfs.cli.files;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.FileHealth;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.lookup.UnavailablePathCheck;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.TreeWalk;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.admin.UnreadableFiles;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Finds files by what only RegionFS knows of them. */
@Command(
    name = "find",
    sortOptions = false,
    description = {
      "Find files that are lost, or on a host that is down.",
      "%nA file is away while its host is down, and can be read again when the host"
          + " returns with its memory. It is lost if the host has lost that memory, as after a"
          + " reboot. A file with a replica on a live host is not listed.",
      "%nA directory is blocked while it is delegated to a host that is down, which means"
          + " that this host was changing it locally. Its files may be intact, so the directory"
          + " and the host are only reported on standard error, and the exit code is 1.%n"
    },
    footer = {
      "%nExample, to remove them:",
      "  regionfs find --lost -0 /mnt/regions | xargs -0r rm --"
    })
public final class FindCommand implements Callable<Integer> {

  @Spec private @Nullable CommandSpec spec;

  @Mixin private final JsonOption json = new JsonOption();

  @Option(names = "--lost", description = "List files whose data is lost.")
  private boolean lost;

  @Option(names = "--away", description = "List files whose data is on hosts that do not answer.")
  private boolean away;

  @Option(
      names = "--empty-part",
      description =
          "List files that can be read but cannot grow: empty files of hosts that do not answer, and files with an empty part that is lost or away.")
  private boolean emptyPart;

  @Option(
      names = {"-0", "--null"},
      description = "End each path with NUL instead of a newline.")
  private boolean nul;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "Where to look." + ImpliedMount.DEFAULT)
  private @Nullable Path directory;

  private final boolean terminal = Processes.isOutputTerminal();

  /** The number of files by the names of hosts that are away. */
  private final Map<String, Integer> notListed = new TreeMap<>();

  private int wholeNotListed;

  private final List<Listed> listed = new ArrayList<>();

  /**
   * @param health away or lost
   * @param host the host that is away; null if the file is lost
   */
  private record Listed(
      String path, long inode, String health, @Nullable String host, boolean emptyPart) {}

  private record Report(List<Listed> files, List<UnavailablePath> blocked)
      implements UnavailablePath.Report {}

  @Override
  public Integer call() throws IOException {
    if (!lost && !away && !emptyPart && spec != null) {
      throw new ParameterException(spec.commandLine(), "give --lost, --away or --empty-part");
    }
    if (nul && json.wanted() && spec != null) {
      throw new ParameterException(spec.commandLine(), "give -0 or --json, not both");
    }
    List<UnavailablePath> blocked = new ArrayList<>();
    List<Path> start = List.of(MountedPath.orOnlyMount(directory));
    // Names are bytes, so a pipe gets them as they are.
    try (OutputStream out = new BufferedOutputStream(new FileOutputStream(FileDescriptor.out))) {
      for (Path path : UnavailablePathCheck.usable(start, blocked::add)) {
        blocked.addAll(search(MountedPath.ofDirectory(path), out));
      }
      // Without --json the paths are printed already.
      json.print(new Report(listed, blocked), _ -> {});
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    if (spec != null) {
      PrintWriter err = spec.commandLine().getErr();
      notListed.forEach((host, files) ->
          err.println(host + " is away with " + CountFormat.files(files) + ": see --away"));
      if (wholeNotListed > 0) {
        err.println(
            CountFormat.files(wholeNotListed)
                + " can be read but not grow (empty, or with an empty part, at a failed host):"
                + " see --empty-part");
      }
      UnavailablePath.print(blocked, err); // not on standard output, which people pipe to rm
    }
    UnavailablePath.requireNone(blocked);
    return ExitCodes.DONE;
  }

  private List<UnavailablePath> search(MountedPath root, OutputStream out) {
    UnreadableFiles files =
        new UnreadableFiles(
            request -> root.node().control().ask(ControlCommand.MISSING, request),
            root.node().control().usesMount() ? root.tree().pathsInMount() : null,
            one -> found(one, out));
    List<UnavailablePath> blocked = root.tree().forEach(files::consider);
    files.finish();
    return blocked;
  }

  private void found(UnreadableFiles.Unreadable one, OutputStream out) {
    boolean isLost = one.health() == FileHealth.LOST;
    if (one.whole() ? emptyPart : (isLost ? lost : away)) {
      if (json.wanted()) {
        TreeWalk.Found file = one.file();
        listed.add(
            new Listed(
                file.shownPath(),
                file.entry().inode(),
                isLost ? "lost" : "away",
                isLost ? null : one.host(),
                one.whole()));
      } else {
        print(one.file(), out);
      }
    } else if (one.whole()) {
      wholeNotListed++;
    } else if (!isLost) {
      notListed.merge(one.host(), 1, Integer::sum);
    }
  }

  private void print(TreeWalk.Found file, OutputStream out) {
    byte[] path = file.path().getBytes(StandardCharsets.ISO_8859_1);
    try {
      out.write(terminal ? TerminalText.escapeBytes(path).getBytes(StandardCharsets.UTF_8) : path);
      out.write(nul ? 0 : '\n');
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
