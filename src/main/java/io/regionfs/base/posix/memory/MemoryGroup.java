package io.regionfs.base.posix.memory;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A memory cgroup with a limit, version 1 or 2. Memory of a tmpfs is charged to the group of the
 * process that writes it, and stays charged. Beyond the limit, the kernel kills processes. Source:
 * the kernel's admin-guide/cgroup-v2 and cgroup-v1/memory.
 *
 * @param path the group's path in /proc/PID/cgroup
 * @param limitFile the file that sets the limit
 * @param usedBytes without memory that the kernel can drop, such as caches of files on disks
 */
public record MemoryGroup(String path, Path limitFile, long limitBytes, long usedBytes) {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryGroup.class);
  private static final String UNLIMITED = "max";

  /** The names of a version's files, below the directory where it is mounted. */
  private record Version(
      String directory, List<String> limits, String usage, List<String> droppable) {}

  private static final Version ONE =
      new Version(
          "sys/fs/cgroup/memory",
          List.of("memory.limit_in_bytes"),
          "memory.usage_in_bytes",
          List.of("total_inactive_file", "total_active_file"));
  private static final Version TWO =
      new Version(
          "sys/fs/cgroup",
          List.of("memory.max"),
          "memory.current",
          List.of("inactive_file", "active_file", "slab_reclaimable"));

  /**
   * The groups of a process that have a limit: its own group and every parent that is visible.
   *
   * @param root the directory to use as / (tests have their own)
   * @param process "self", or a number
   */
  public static List<MemoryGroup> of(Path root, String process) {
    return of(root, process, TWO);
  }

  private static List<MemoryGroup> of(Path root, String process, Version two) {
    List<MemoryGroup> groups = new ArrayList<>();
    try {
      List<String> own = Files.readAllLines(root.resolve("proc/self/cgroup"));
      for (String line : Files.readAllLines(root.resolve("proc/" + process + "/cgroup"))) {
        String[] fields = line.split(":", 3);
        if (fields.length == 3 && List.of(fields[1].split(",", -1)).contains("memory")) {
          return withParents(root.resolve(ONE.directory), fields[2], ONE, own.contains(line));
        }
        if (fields.length == 3 && fields[0].equals("0")) {
          groups.addAll(
              withParents(root.resolve(two.directory), fields[2], two, own.contains(line)));
        }
      }
    } catch (IOException e) {
      LOG.debug("nothing is known of memory cgroups", e);
    }
    return groups;
  }

  /** The host's memory, or the lowest limit of this process's groups. */
  public static long capacity(Path root) throws IOException {
    long bytes = MemoryInfo.read(root).getOrDefault("MemTotal", Long.MAX_VALUE);
    return of(root, "self").stream().mapToLong(MemoryGroup::limitBytes).reduce(bytes, Math::min);
  }

  /** This process's groups, with memory.high as a limit too: above it, the kernel stalls them. */
  static List<MemoryGroup> withSoftLimits(Path root) {
    return of(
        root,
        "self",
        new Version(TWO.directory, List.of("memory.max", "memory.high"), TWO.usage, TWO.droppable));
  }

  private static List<MemoryGroup> withParents(
      Path top, String path, Version version, boolean isOwn) {
    List<MemoryGroup> limited = new ArrayList<>();
    Path group = top.resolve(path.substring(1)).normalize();
    // A container may see its own group as the top one, although /proc has its name outside.
    // Another group that it cannot see is that of another container.
    Path at = group.startsWith(top) && Files.isDirectory(group) ? group : isOwn ? top : null;
    for (; at != null && at.startsWith(top); at = at.getParent()) {
      try {
        long lowest = Long.MAX_VALUE / 2;
        for (String file : version.limits) {
          long limit = number(at.resolve(file));
          if (limit < lowest) {
            lowest = limit;
            String name = at.equals(group) ? path : "/" + top.relativize(at);
            limited.add(new MemoryGroup(name, at.resolve(file), limit, used(at, version)));
          }
        }
      } catch (NoSuchFileException e) {
        LOG.debug("{} has no limit", at, e); // for example, the top group of version 2
      } catch (IOException | NumberFormatException e) {
        LOG.warn("The limit of memory cgroup {} cannot be read: {}", at, e.getMessage());
      }
    }
    return limited;
  }

  private static long used(Path group, Version version) throws IOException {
    long used = number(group.resolve(version.usage));
    for (String line : Files.readAllLines(group.resolve("memory.stat"))) {
      int blank = line.indexOf(' ');
      if (blank > 0 && version.droppable.contains(line.substring(0, blank))) {
        used -= Long.parseLong(line.substring(blank + 1).strip());
      }
    }
    return Math.max(0, used);
  }

  private static long number(Path file) throws IOException {
    String text = Files.readString(file, StandardCharsets.US_ASCII).strip();
    return text.equals(UNLIMITED) ? Long.MAX_VALUE : Long.parseLong(text);
  }

  /** What the user of a process with this environment can do for a higher limit. */
  public String cure(Map<String, String> environment) {
    return environment.containsKey("SLURM_JOB_ID")
        ? "ask Slurm for more memory, with --mem"
        : "raise " + limitFile;
  }

  public boolean isOfVersion1() {
    return ONE.limits.stream().anyMatch(limitFile::endsWith);
  }

  /** How many bytes can still be charged to the group. */
  public long freeBytes() {
    return Math.max(0, limitBytes - usedBytes);
  }
}
