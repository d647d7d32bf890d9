package io.regionfs.daemon.admin;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import java.util.ArrayList;
import java.util.List;

/**
 * A feature that a host lacks, as {@code doctor} and {@code status} show it.
 *
 * @param cost what users lose without it
 * @param cure what an administrator can do
 */
public record MissingFeature(String name, String cost, String cure) {
  public static List<MissingFeature> allOf(HostFeatures features) {
    return features.missing().stream().map(feature -> of(feature, features)).toList();
  }

  public static MissingFeature of(HostFeature feature, HostFeatures features) {
    List<String> cures = new ArrayList<>();
    if (features.withheld().contains(feature)) {
      cures.add("unset " + HostFeatures.WITHOUT);
    } else if (!features.offered().contains(feature)) {
      cures.add("boot Linux " + feature.since() + " or later");
    }
    if (features.forbidden().contains(feature)) {
      cures.add(permission(feature));
    }
    return new MissingFeature(feature.text(), cost(feature), String.join(", and ", cures));
  }

  private static String cost(HostFeature feature) {
    return switch (feature) {
      case NO_FLUSH -> "closing a sealed file costs one more request";
      case EXPIRE_ONLY -> "each use of a file's name costs a request";
      case DROP_ABSENT_NAMES -> "each lookup of a missing name costs a request";
      case DIRECT_MMAP -> "files that can be mapped always use the page cache";
      case PASSTHROUGH -> "local files are slower, and are cached a second time";
      case RESEND -> "a mount ends with its daemon";
      case MAPS_QUERY -> "a file lock may drop the file's cached pages";
      case LARGE_REQUESTS -> "an append from more than 256 pages may be split";
      case AWAITS_WRITEBACK -> "no io_uring, and dropping cached pages takes longer";
      case FILE_HANDLES -> "other hosts' changes of directories cost more requests";
      case TRACING -> "a few races and sendfile have weaker guarantees";
    };
  }

  private static String permission(HostFeature feature) {
    return switch (feature) {
      case TRACING -> "set kernel.yama.ptrace_scope=0";
      case FILE_HANDLES -> "mount as root with CAP_DAC_READ_SEARCH";
      default -> "mount as root";
    };
  }
}
