package io.regionfs.base.posix.mounts;

import io.regionfs.base.posix.KernelPage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/** Whether files of a directory are made of huge pages. Source: tmpfs(5), option huge. */
public final class HugePages {
  /** Size of a huge page where pages have 4 KiB. */
  public static final long BYTES = 2L << 20;

  /** With larger pages, a huge one has 32 or 512 MiB. The node asks for none of those. */
  public static final boolean ARE_USEFUL = KernelPage.BYTES == 4 << 10;

  private static final String OPTION = "huge=";

  private HugePages() {}

  /** The mount's policy: "always", "within_size", "advise", or "never" if it has none. */
  public static String policyOf(Path directory) throws IOException {
    return policyOf(directory.toRealPath(), MountTable.now());
  }

  static String policyOf(Path directory, MountTable mounts) {
    Optional<MountTable.Mount> mount = mounts.above(directory);
    if (mount.filter(one -> one.type().equals("hugetlbfs")).isPresent()) {
      return "always";
    }
    return mount.stream()
        .flatMap(one -> Arrays.stream(one.options().split(",", -1)))
        .filter(option -> option.startsWith(OPTION))
        .map(option -> option.substring(OPTION.length()))
        .findFirst()
        .orElse("never");
  }

  /**
   * Whether memory that is reserved before anybody maps it consists of huge pages. With the policy
   * "advise" it does not, because the advice comes too late.
   */
  public static boolean isHuge(String policy) {
    return policy.equals("always") || policy.equals("within_size");
  }
}
