package io.regionfs.base.posix.mounts;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Which parts of which filesystems a process reaches by paths. A container may have only a
 * subdirectory, may have it read-only, and may have other mounts over parts of it. Unlike {@link
 * MountTable}, this follows the tree of mounts, so a mount beneath a later one does not count.
 *
 * <p>A path is the list of its names, which are bytes as ISO 8859-1. Immutable. Source: proc(5),
 * /proc/PID/mountinfo.
 */
public final class MountView {
  /** Reaches nothing. */
  public static final MountView NONE = parse("");

  /** The parent of the mounts whose real parents are outside of the process's root. */
  private static final String OUTSIDE = "";

  private final List<Mount> mounts;
  private final Map<String, List<Mount>> children;

  /**
   * A mount of one filesystem. The paths begin at the root of that filesystem.
   *
   * @param root the kernel's last name for the directory that is mounted
   * @param unlinked whether the kernel has dropped that name, which may be another directory's now
   * @param hidden where other mounts show something else
   * @param readOnly where other mounts show the same, but read-only
   */
  public record Window(
      List<String> root,
      boolean unlinked,
      boolean writable,
      List<List<String>> hidden,
      List<List<String>> readOnly) {
    public boolean shows(List<String> path) {
      return isWithin(path, root) && hidden.stream().noneMatch(one -> isWithin(path, one));
    }
  }

  private record Mount(
      String id,
      String parent,
      Location root,
      boolean unlinked,
      List<String> mountPoint,
      boolean writable) {
    static Mount of(MountInfo info) {
      return new Mount(
          info.id(),
          info.parent(),
          new Location(info.device(), names(info.root())),
          info.unlinked(),
          names(info.mountPoint()),
          info.writable());
    }

    Location locate(List<String> path) {
      List<String> below = path.subList(mountPoint.size(), path.size());
      return new Location(root.device, Stream.concat(root.path.stream(), below.stream()).toList());
    }
  }

  /** A path from the root of a filesystem. It means the same in all mount namespaces. */
  private record Location(String device, List<String> path) {}

  private MountView(List<MountInfo> table) {
    Set<String> ids = table.stream().map(MountInfo::id).collect(Collectors.toSet());
    this.mounts = table.stream().map(Mount::of).toList();
    this.children =
        mounts.stream()
            .collect(
                Collectors.groupingBy(one ->
                    ids.contains(one.parent) && !one.parent.equals(one.id) ? one.parent : OUTSIDE));
  }

  /** Empty if there is no such thread. */
  public static MountView of(long thread) {
    return new MountView(MountInfo.of(thread));
  }

  public static MountView parse(String mountinfo) {
    return new MountView(MountInfo.parse(mountinfo));
  }

  public static List<String> names(String path) {
    return Arrays.stream(path.split("/", -1)).filter(name -> !name.isEmpty()).toList();
  }

  /** Whether a path is this directory, or is below it. */
  public static boolean isWithin(List<String> path, List<String> directory) {
    return path.size() >= directory.size() && path.subList(0, directory.size()).equals(directory);
  }

  public boolean isEmpty() {
    return mounts.isEmpty();
  }

  /**
   * The mounts of a filesystem that the process can reach.
   *
   * @param device as in {@link MountTable.Mount}
   */
  public List<Window> windows(String device) {
    return mounts.stream()
        .filter(one -> one.root.device.equals(device) && one.equals(mountOf(one.mountPoint)))
        .map(this::window)
        .toList();
  }

  private Window window(Mount mount) {
    List<List<String>> hidden = new ArrayList<>();
    List<List<String>> readOnly = new ArrayList<>();
    for (List<String> path : mountPointsWithin(mount.mountPoint).toList()) {
      Location beneath = mount.locate(path);
      Mount cover = mountOf(path);
      if (cover == null || !cover.locate(path).equals(beneath)) {
        hidden.add(beneath.path);
      } else if (mount.writable && !cover.writable) {
        readOnly.add(beneath.path);
      }
    }
    return new Window(mount.root.path, mount.unlinked, mount.writable, hidden, readOnly);
  }

  /** Whether both processes find the same files at this path and everywhere below it. */
  public boolean hasSameTree(MountView other, List<String> path) {
    return Stream.of(Stream.of(path), mountPointsWithin(path), other.mountPointsWithin(path))
        .flatMap(paths -> paths)
        .allMatch(one -> {
          Mount here = mountOf(one);
          Mount there = other.mountOf(one);
          return here != null
              && there != null
              && here.unlinked == there.unlinked
              && here.locate(one).equals(there.locate(one));
        });
  }

  private Stream<List<String>> mountPointsWithin(List<String> directory) {
    return mounts.stream().map(Mount::mountPoint).filter(one -> isWithin(one, directory));
  }

  /** Crosses mounts as a lookup does: at each step, the first one on the way. */
  private @Nullable Mount mountOf(List<String> path) {
    Mount reached = null;
    for (int steps = 0; steps < mounts.size(); steps++) {
      Mount next =
          children.getOrDefault(reached == null ? OUTSIDE : reached.id, List.of()).stream()
              .filter(one -> isWithin(path, one.mountPoint))
              .reduce(
                  (one, later) -> later.mountPoint.size() <= one.mountPoint.size() ? later : one)
              .orElse(null);
      if (next == null) {
        break;
      }
      reached = next;
    }
    return reached;
  }
}
