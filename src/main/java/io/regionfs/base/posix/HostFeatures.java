package io.regionfs.base.posix;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * What this kernel offers to a process with these privileges. The kernel's release gives the first
 * answer. A mount corrects that by what the kernel says in INIT: {@link #withOffer}.
 *
 * <p>Tests and benchmarks take features away with the variable {@value #WITHOUT}. It is a list with
 * commas of {@linkplain HostFeature#text names}, in which {@code after-5.15} stands for all that
 * Linux 5.15 lacks.
 *
 * @param offered by the kernel
 * @param forbidden for lack of privileges
 * @param withheld by {@value #WITHOUT}
 */
public record HostFeatures(
    Set<HostFeature> offered, Set<HostFeature> forbidden, Set<HostFeature> withheld) {
  public static final String WITHOUT = "REGIONFS_WITHOUT";
  public static final HostFeatures ALL =
      new HostFeatures(EnumSet.allOf(HostFeature.class), Set.of(), Set.of());

  private static final String AFTER = "after-";

  private static final class Own {
    static final HostFeatures PROBED = probe(Path.of("/"), System.getenv());
  }

  public HostFeatures {
    offered = Set.copyOf(offered);
    forbidden = Set.copyOf(forbidden);
    withheld = Set.copyOf(withheld);
  }

  /** Probes at the first call. Code that serves a mount asks the mount's value instead. */
  public static HostFeatures ofThisProcess() {
    return Own.PROBED;
  }

  /**
   * @param root the directory to use as / (tests have their own)
   * @throws IllegalArgumentException if {@value #WITHOUT} has an unknown name
   */
  public static HostFeatures probe(Path root, Map<String, String> environment) {
    Optional<KernelRelease> release = KernelRelease.of(root);
    Capabilities capabilities = Capabilities.of(root);
    return new HostFeatures(
            where(feature -> release.filter(feature::isIn).isPresent()),
            where(feature -> !isAllowed(feature, capabilities, root)),
            Set.of())
        .without(environment.getOrDefault(WITHOUT, ""));
  }

  /**
   * @throws IllegalArgumentException if {@value #WITHOUT} has an unknown name
   */
  public static void checkEnvironment() {
    var _ = ALL.without(System.getenv().getOrDefault(WITHOUT, ""));
  }

  private static boolean isAllowed(HostFeature feature, Capabilities capabilities, Path root) {
    return switch (feature) {
      case PASSTHROUGH -> capabilities.has(Capabilities.SYS_ADMIN);
      case FILE_HANDLES -> capabilities.has(Capabilities.DAC_READ_SEARCH);
      case TRACING -> ptraceScope(root) <= (capabilities.has(Capabilities.SYS_PTRACE) ? 2 : 0);
      default -> true;
    };
  }

  /** Source: ptrace(2). */
  private static int ptraceScope(Path root) {
    Path setting = root.resolve("proc/sys/kernel/yama/ptrace_scope");
    try {
      return Integer.parseInt(Files.readString(setting).strip());
    } catch (IOException | NumberFormatException e) {
      return 0; // a kernel without Yama
    }
  }

  public boolean has(HostFeature feature) {
    return offered.contains(feature) && !forbidden.contains(feature) && !withheld.contains(feature);
  }

  /** In the order of their declaration. */
  public List<HostFeature> missing() {
    return List.copyOf(where(feature -> !has(feature)));
  }

  /** The kernel has said whether it has a feature. */
  public HostFeatures withOffer(HostFeature feature, boolean present) {
    return new HostFeatures(
        where(one -> one == feature ? present : offered.contains(one)), forbidden, withheld);
  }

  /**
   * @param names as in {@value #WITHOUT}
   */
  public HostFeatures without(String names) {
    Set<HostFeature> taken = where(withheld::contains);
    for (String name : names.split(",", -1)) {
      if (!name.isBlank()) {
        taken.addAll(named(name.strip()));
      }
    }
    return new HostFeatures(offered, forbidden, taken);
  }

  private static Set<HostFeature> named(String name) {
    if (name.startsWith(AFTER)) {
      Optional<KernelRelease> release = KernelRelease.parse(name.substring(AFTER.length()));
      if (release.isPresent()) {
        return where(feature -> !feature.isIn(release.get()));
      }
    }
    Set<HostFeature> found = where(feature -> feature.text().equals(name));
    if (found.isEmpty()) {
      List<String> known = Stream.of(HostFeature.values()).map(HostFeature::text).toList();
      throw new IllegalArgumentException(
          "%s has the unknown feature '%s' (known: %s, %sRELEASE)"
              .formatted(WITHOUT, name, String.join(", ", known), AFTER));
    }
    return found;
  }

  private static Set<HostFeature> where(Predicate<HostFeature> test) {
    Set<HostFeature> features = EnumSet.allOf(HostFeature.class);
    features.removeIf(test.negate());
    return features;
  }
}
