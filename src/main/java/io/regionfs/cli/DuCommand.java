package io.regionfs.cli;

import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.FileMessages;
import io.regionfs.admin.HostMessages;
import io.regionfs.admin.Json;
import io.regionfs.admin.TreeWalk;
import io.regionfs.model.Sizes;
import io.regionfs.posix.Users;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Shows who uses how much memory. */
@Command(
    name = "du",
    sortOptions = false,
    description = {
      "Show how much memory the files below a directory use, by user, host or directory.",
      "%nFiles with several names count once. What is being written counts when it is closed.%n"
    })
final class DuCommand implements Callable<Integer> {
  /** What the files are added up by. */
  private enum Subject {
    USER,
    HOST,
    DIRECTORY
  }

  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--by",
      paramLabel = "user|host|directory",
      description =
          "The owner, the host whose memory has the bytes, or the directory directly below DIR."
              + " Default: directory.")
  private Subject by = Subject.DIRECTORY;

  @Option(names = "--json", description = "Print one JSON object.")
  private boolean json;

  @Parameters(
      paramLabel = "DIR",
      arity = "0..1",
      description = "What to add up. Default: the only mount.")
  private @Nullable Path directory;

  private record Use(long files, long bytes) {
    Use plus(Use other) {
      return new Use(files + other.files, bytes + other.bytes);
    }
  }

  @Override
  public Integer call() {
    MountedPath root = MountedPath.ofDirectory(directory);
    Map<Long, String> hosts = by == Subject.HOST ? hosts(root) : Map.of();
    int prefix = root.tree().root().length() + 1;
    Map<String, Use> uses = new HashMap<>();
    Set<Long> linked = new HashSet<>();
    root.tree()
        .forEach(
            found -> {
              FileMessages.Entry entry = found.entry();
              if (!entry.isDirectory() && (entry.links() < 2 || linked.add(entry.inode()))) {
                uses.merge(subject(found, prefix, hosts), new Use(1, entry.bytes()), Use::plus);
              }
            });
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      print(uses, out);
      out.flush();
    }
    return Main.DONE;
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
          entry.isFile()
              ? hosts.getOrDefault(entry.home(), "host number " + entry.home())
              : "(none: symlinks and other names)";
      case DIRECTORY -> {
        int end = found.path().indexOf('/', prefix);
        String name = end < 0 ? "." : found.path().substring(prefix, end);
        yield new String(name.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
      }
    };
  }

  private void print(Map<String, Use> uses, PrintWriter out) {
    List<Map.Entry<String, Use>> sorted =
        uses.entrySet().stream()
            .sorted(
                Comparator.comparingLong((Map.Entry<String, Use> one) -> -one.getValue().bytes)
                    .thenComparing(Map.Entry::getKey))
            .toList();
    if (json) {
      List<Map<String, Object>> list =
          sorted.stream()
              .map(
                  one ->
                      Map.<String, Object>of(
                          "name", one.getKey(),
                          "bytes", one.getValue().bytes,
                          "files", one.getValue().files))
              .toList();
      out.println(Json.write(Map.of("uses", list)));
      return;
    }
    out.printf("%10s %10s%n", "memory", "files");
    for (Map.Entry<String, Use> one : sorted) {
      Use use = one.getValue();
      out.printf("%10s %10d  %s%n", Sizes.format(use.bytes), use.files, one.getKey());
    }
  }
}
