package io.regionfs.cli;

import io.regionfs.daemon.ControlClient;
import io.regionfs.daemon.RunningMounts;
import io.regionfs.posix.Processes;
import io.regionfs.posix.TerminalText;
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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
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
      "Find files whose bytes cannot be read.",
      "%nThe bytes of a file are in the memory of one host. They are lost when that host loses its"
          + " memory. While its mount has ended, they are away: they can be read again when it is back"
          + " with its memory.%n"
    },
    footer = {
      "%nExample, to remove them:",
      "  regionfs find --lost -0 /mnt/regions | xargs -0 rm --"
    })
final class FindCommand implements Callable<Integer> {
  private static final int TOGETHER = 5000;

  @Spec private @Nullable CommandSpec spec;

  @Option(names = "--lost", description = "Files that their host does not have any more.")
  private boolean lost;

  @Option(names = "--away", description = "Files of hosts that do not answer.")
  private boolean away;

  @Option(
      names = {"-0", "--null"},
      description = "End each path with a NUL byte instead of a line end.")
  private boolean nul;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "Where to look. Default: the only mount.")
  private @Nullable Path directory;

  private final boolean terminal = Processes.isOutputTerminal();

  /** Files that their home has not been asked for yet. */
  private final Map<Long, List<TreeWalk.Found>> byHome = new TreeMap<>();

  /** The number of files by the names of hosts that are away. */
  private final Map<String, Integer> notListed = new TreeMap<>();

  @Override
  public Integer call() throws IOException {
    if (!lost && !away && spec != null) {
      throw new ParameterException(spec.commandLine(), "say what to find: --lost or --away");
    }
    MountedPath root = MountedPath.ofDirectory(directory);
    // Names are bytes, so a pipe gets them as they are.
    try (OutputStream out = new BufferedOutputStream(new FileOutputStream(FileDescriptor.out))) {
      TreeWalk.below(root, found -> consider(root.node(), found, out));
      for (long home : List.copyOf(byHome.keySet())) {
        printMissing(root.node(), home, out);
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
    if (!notListed.isEmpty() && spec != null) {
      PrintWriter err = spec.commandLine().getErr();
      notListed.forEach(
          (host, files) ->
              err.println(host + " is away with " + files + " files: --away lists them"));
      err.flush();
    }
    return Main.DONE;
  }

  private void consider(RunningMounts.Entry node, TreeWalk.Found found, OutputStream out) {
    if (found.isFile() && found.size() > 0) {
      List<TreeWalk.Found> files = byHome.computeIfAbsent(found.home(), home -> new ArrayList<>());
      files.add(found);
      if (files.size() == TOGETHER) {
        printMissing(node, found.home(), out);
      }
    }
  }

  private void printMissing(RunningMounts.Entry node, long home, OutputStream out) {
    List<TreeWalk.Found> files = byHome.remove(home);
    if (files == null) {
      return;
    }
    List<Long> inodes = files.stream().map(TreeWalk.Found::inode).toList();
    Map<String, @Nullable Object> answer =
        ControlClient.ask(
            node,
            Map.of("command", "missing", "home", home, "inodes", inodes),
            StatusCommand.DEADLINE);
    try {
      if (answer.get("away") instanceof String host) {
        if (away) {
          print(files, out);
        } else {
          notListed.merge(host, files.size(), Integer::sum);
        }
      } else if (lost && answer.get("missing") instanceof List<?> missing) {
        Set<Object> gone = new HashSet<>(missing);
        print(files.stream().filter(file -> gone.contains(file.inode())).toList(), out);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void print(List<TreeWalk.Found> files, OutputStream out) throws IOException {
    for (TreeWalk.Found file : files) {
      byte[] path = file.path().getBytes(StandardCharsets.ISO_8859_1);
      out.write(terminal ? TerminalText.escapeBytes(path).getBytes(StandardCharsets.UTF_8) : path);
      out.write(nul ? 0 : '\n');
    }
  }
}
