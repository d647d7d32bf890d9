package io.regionfs.cli.files;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.Users;
import io.regionfs.cli.lookup.ImpliedMount;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.TreeWalk;
import io.regionfs.daemon.admin.UnavailablePath;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Shows who uses how much memory. */
@Command(
    name = "du",
    sortOptions = false,
    description = {
      "Show memory use by directory, user or host.",
      "%nThe number of files includes directories and symlinks, and hard links count once."
          + " Additional replicas and cached copies are not included. A file that is being"
          + " written counts when it is closed. The exit code is 1 if you may not read a"
          + " directory.%n"
    },
    footer = {"%nExamples:", "  regionfs du /mnt/regions/projects", "  regionfs du --by user"})
public final class DuCommand implements Callable<Integer> {
  /** What the files are added up by. */
  private enum Subject {
    USER,
    HOST,
    DIRECTORY
  }

  @Option(
      names = "--by",
      paramLabel = "user|host|directory",
      description = "Group by owner, by home host, or by subdirectory of DIR. Default: directory.")
  private Subject by = Subject.DIRECTORY;

  @Spec private @Nullable CommandSpec spec;

  @Mixin private final JsonOption json = new JsonOption();

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "The directory to add up." + ImpliedMount.DEFAULT)
  private @Nullable Path directory;

  /**
   * @param inodes what the table shows as files, and a quota counts
   * @param files without directories
   */
  private record Use(String name, long bytes, long files, long inodes) {
    Use plus(Use other) {
      return new Use(name, bytes + other.bytes, files + other.files, inodes + other.inodes);
    }
  }

  private record Report(List<Use> uses, List<String> denied, List<UnavailablePath> blocked)
      implements UnavailablePath.Report {}

  @Override
  public Integer call() {
    MountedPath root = MountedPath.ofDirectory(directory);
    Map<Long, String> hosts = by == Subject.HOST ? hosts(root) : Map.of();
    int prefix = root.tree().root().length() + 1;
    Map<String, Use> uses = new HashMap<>();
    List<String> denied = new ArrayList<>();
    List<UnavailablePath> blocked =
        root.tree()
            .forEachInode(
                found -> {
                  FileMessages.Entry entry = found.entry();
                  String name = subject(found, prefix, hosts);
                  uses.merge(
                      name,
                      entry.isDirectory()
                          ? new Use(name, 0, 0, 1)
                          : new Use(name, entry.bytes(), 1, 1),
                      Use::plus);
                },
                denied::add);
    denied.removeIf(DuCommand::isGone);
    List<Use> sorted =
        uses.values().stream()
            .sorted(Comparator.comparingLong((Use use) -> -use.bytes).thenComparing(Use::name))
            .toList();
    json.print(new Report(sorted, denied, blocked), out -> print(sorted, out));
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    UnavailablePath.print(blocked, err);
    if (!denied.isEmpty()) {
      denied.forEach(path -> err.println(path + ": permission denied"));
      throw new CommandException(
          "the sums leave out "
              + CountFormat.of(denied.size(), "directory", "directories")
              + " that you may not read");
    }
    UnavailablePath.requireNone(blocked);
    return ExitCodes.DONE;
  }

  /** The node refuses a user also a directory that was removed during the walk. */
  private static boolean isGone(String path) {
    boolean wasUtf8 = path.indexOf('\ufffd') < 0;
    return wasUtf8 && Files.notExists(Path.of(path), LinkOption.NOFOLLOW_LINKS);
  }

  private static Map<Long, String> hosts(MountedPath root) {
    return root.node().control().ask(ControlCommand.HOSTS).hosts().stream()
        .collect(Collectors.toMap(HostMessages.Host::id, HostMessages.Host::name));
  }

  private String subject(TreeWalk.Found found, int prefix, Map<Long, String> hosts) {
    FileMessages.Entry entry = found.entry();
    return switch (by) {
      case USER -> {
        String name = Users.nameOf((int) entry.user());
        yield name == null ? Long.toString(entry.user()) : name;
      }
      case HOST ->
          entry.hasHome()
              ? hosts.getOrDefault(entry.home(), "host number " + entry.home())
              : entry.isFile() ? "(none: files of caches)" : "(none: symlinks and other names)";
      case DIRECTORY -> {
        int end = found.path().indexOf('/', prefix);
        String name = end < 0 ? "." : found.path().substring(prefix, end);
        yield RawNames.shown(name);
      }
    };
  }

  private void print(List<Use> uses, PrintWriter out) {
    Table table =
        new Table(number("memory"), number("files"), text(by.name().toLowerCase(Locale.ROOT)));
    Use total = uses.stream().reduce(new Use("(total)", 0, 0, 0), Use::plus);
    Stream.concat(uses.stream(), Stream.of(total))
        .forEach(use ->
            table.row(SizeFormat.format(use.bytes), CountFormat.format(use.inodes), use.name));
    table.lines(OutputWidth.ofOutput()).forEach(out::println);
  }
}
