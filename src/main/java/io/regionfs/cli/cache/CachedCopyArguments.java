package io.regionfs.cli.cache;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.lookup.UnavailablePathCheck;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.JsonOption;
import io.regionfs.daemon.admin.CachedCopyMessages;
import io.regionfs.daemon.admin.CachedCopyRun;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.ProgressLine;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.metadata.Metadata;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The arguments and the output that {@code prefetch} and {@code evict} share. */
final class CachedCopyArguments {
  private static final String ALL = "all";
  private static final int MOST_CAUSES = 5;

  @Spec(Spec.Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(
      names = "--hosts",
      paramLabel = "HOST",
      split = ",",
      description = "Host names, or 'all' for all hosts that lend memory. Default: this host.")
  private List<String> names = List.of();

  @Mixin private JsonOption json = new JsonOption();

  /** The output of {@code --json}. */
  record Results(List<CachedCopyRun.Result> hosts, List<UnavailablePath> blocked)
      implements UnavailablePath.Report {}

  /**
   * @param done what has happened to the files that count, such as "evicted"
   */
  int run(
      ControlCommand<CachedCopyMessages.Request, CachedCopyMessages.Reports> command,
      List<Path> paths,
      String done) {
    List<UnavailablePath> blocked = new ArrayList<>();
    List<Path> usable = UnavailablePathCheck.usable(paths, blocked::add);
    // If all are blocked, the first is refused with its cause.
    List<MountedPath> found =
        (usable.isEmpty() ? paths : usable).stream().map(MountedPath::of).toList();
    RunningMounts.Entry node = found.get(0).node();
    if (!found.stream().allMatch(path -> path.node().equals(node))) {
      throw new CommandException("the paths are in several mounts: give those of one at a time");
    }
    HostMessages.Hosts cluster = node.control().ask(ControlCommand.HOSTS);
    List<HostMessages.Host> hosts = hosts(node, cluster);
    List<String> denied = new ArrayList<>();
    LinkedFiles links = new LinkedFiles();
    List<CachedCopyRun.File> files =
        files(found, links, cluster.self() != null, denied::add, blocked::add);
    long total = files.stream().mapToLong(CachedCopyRun.File::size).sum();
    PrintWriter err = Objects.requireNonNull(spec).commandLine().getErr();
    List<CachedCopyRun.Result> results;
    try (ProgressLine line = new ProgressLine(err)) {
      results =
          new CachedCopyRun(node.control(), command, hosts, files)
              .run(now -> line.show(() -> progress(now, total, hosts.size(), done)));
    }
    json.print(
        new Results(results, blocked), out -> results.forEach(one -> out.println(line(one, done))));
    denied.forEach(path -> err.println(TerminalText.escape(path + ": permission denied")));
    UnavailablePath.print(blocked, err);
    checkFailures(results, err, done);
    if (!denied.isEmpty()) {
      throw new CommandException(
          "left out "
              + CountFormat.of(denied.size(), "directory", "directories")
              + " that you may not read");
    }
    UnavailablePath.requireNone(blocked);
    if (files.isEmpty() && command.equals(ControlCommand.PREFETCH)) {
      links.requireSealedTarget();
      if (MountTable.now().contains(found.get(0).path())) {
        throw new CommandException(
            found.get(0).path() + " has no sealed or cached files: run regionfs seal first");
      }
    }
    return ExitCodes.DONE;
  }

  private List<HostMessages.Host> hosts(RunningMounts.Entry node, HostMessages.Hosts cluster) {
    List<HostMessages.Host> all = cluster.hosts().stream().filter(host -> !host.program()).toList();
    List<String> known =
        Stream.concat(Stream.of(ALL), all.stream().map(HostMessages.Host::name)).toList();
    List<String> wanted =
        names.isEmpty()
            ? List.of(
                Objects.requireNonNullElseGet(
                    cluster.self(), () -> node.control().ask(ControlCommand.STATUS).node().name()))
            : names.stream().map(name -> UserInput.hostName(name, known)).toList();
    for (String name : wanted) {
      if (!known.contains(name)) {
        throw new CommandException(
            "the cluster has no host " + name + ": see 'regionfs host list'");
      }
    }
    // A host that has ended may have the name of one that is up.
    Map<String, HostMessages.Host> chosen = new LinkedHashMap<>();
    for (HostMessages.Host host : all) {
      if (wanted.contains(host.name())
          || (wanted.contains(ALL) && host.alive() && !host.readOnly())) {
        chosen.merge(host.name(), host, (one, other) -> one.alive() ? one : other);
      }
    }
    return List.copyOf(chosen.values());
  }

  /**
   * Follows links within the mount. No directory is walked twice, so links in a circle end.
   *
   * @param checked whether the node checks this user's rights, by the paths
   * @param denied is told of each directory that is left out for these rights
   */
  private static List<CachedCopyRun.File> files(
      List<MountedPath> paths,
      LinkedFiles links,
      boolean checked,
      Consumer<String> denied,
      Consumer<UnavailablePath> blocked) {
    Map<Long, CachedCopyRun.File> files = new LinkedHashMap<>();
    Consumer<CachedCopyRun.File> add = file -> files.putIfAbsent(file.inode(), file);
    Deque<MountedPath> left = new ArrayDeque<>(paths);
    Set<Path> walked = new HashSet<>();
    while (!left.isEmpty()) {
      MountedPath path = left.remove();
      String top = checked ? path.node().control().pathInMount(path.path()) : "";
      int prefix = RawNames.of(path.path().toString()).length();
      if (!Files.isDirectory(path.path())) {
        add.accept(file(path, checked));
      } else if (Stream.iterate(path.path(), Objects::nonNull, Path::getParent)
          .noneMatch(walked::contains)) {
        walked.add(path.path());
        boolean mixed = isMixed(path.path());
        path.tree()
            .forEachInode(
                found -> {
                  FileMessages.Entry entry = found.entry();
                  if (entry.isFile() && !(mixed && isUnsealed(entry, found.shownPath()))) {
                    String inMount = checked ? top + found.path().substring(prefix) : "";
                    add.accept(
                        new CachedCopyRun.File(
                            found.shownPath(), inMount, entry.inode(), entry.size()));
                  } else if (entry.isSymlink()) {
                    links
                        .sealedTarget(found.shownPath())
                        .ifPresent(
                            real -> add.accept(file(new MountedPath(path.node(), real), checked)));
                    links
                        .directoryTarget(found.shownPath())
                        .ifPresent(real -> left.add(new MountedPath(path.node(), real)));
                  }
                },
                denied)
            .forEach(blocked);
      }
    }
    return List.copyOf(files.values());
  }

  /** Whether a tree is expected to have files that are not sealed, which are then left out. */
  private static boolean isMixed(Path directory) {
    MountTable mounts = MountTable.now();
    return mounts.contains(directory)
        || MountedPath.cacheAbove(directory, mounts).filter(CacheDirectory::isWritable).isPresent();
  }

  /** The files of an origin have no home, and no attribute of a seal. */
  private static boolean isUnsealed(FileMessages.Entry file, String path) {
    return file.home() != 0 && !"1".equals(MountedPath.attribute(Path.of(path), Metadata.SEALED));
  }

  private static CachedCopyRun.File file(MountedPath file, boolean checked) {
    Path path = file.path();
    String inMount = checked ? file.node().control().pathInMount(path) : "";
    return new CachedCopyRun.File(path.toString(), inMount, file.inode(), path.toFile().length());
  }

  /**
   * @param total the bytes of the files
   */
  private static String progress(CachedCopyRun.Progress now, long total, int hosts, String done) {
    String memory =
        SizeFormat.format(now.memoryBytes()) + " of " + SizeFormat.format(hosts * total);
    return now.diskBytes() == 0
        ? memory + " " + done
        : "%s in memory, %s of %s on disks"
            .formatted(memory, SizeFormat.format(now.diskBytes()), SizeFormat.format(total));
  }

  private static String line(CachedCopyRun.Result result, String done) {
    String rest =
        result.filesElsewhere() == 0
            ? ""
            : "; "
                + CountFormat.files(result.filesElsewhere())
                + " on other hosts, for lack of room";
    if (result.diskFiles() > 0) {
      rest +=
          "; %s with %s on the hosts' disks"
              .formatted(
                  CountFormat.files(result.diskFiles()), SizeFormat.format(result.diskBytes()));
    }
    if (result.filesOnlyOnDisks() > 0) {
      rest += ", " + CountFormat.format(result.filesOnlyOnDisks()) + " of them only there";
    }
    return "%s: %s with %s %s%s"
        .formatted(
            result.host(),
            CountFormat.files(result.files()),
            SizeFormat.format(result.bytes()),
            done,
            rest);
  }

  private static void checkFailures(
      List<CachedCopyRun.Result> results, PrintWriter err, String done) {
    long hosts = 0;
    for (CachedCopyRun.Result result : results) {
      for (CachedCopyRun.Failure failure : result.failures().stream().limit(MOST_CAUSES).toList()) {
        String more =
            failure.files() == 1 ? "" : " and " + CountFormat.format(failure.files() - 1) + " more";
        err.println(
            TerminalText.escape(
                result.host() + ": " + failure.path() + more + ": " + failure.cause()));
      }
      hosts += result.failures().isEmpty() ? 0 : 1;
    }
    err.flush();
    if (hosts > 0) {
      throw new CommandException(
          "not all files were " + done + " on " + CountFormat.of(hosts, "host"));
    }
  }
}
