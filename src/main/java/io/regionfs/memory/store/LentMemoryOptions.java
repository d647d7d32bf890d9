package io.regionfs.memory.store;

import io.regionfs.base.posix.KernelPage;
import java.nio.file.Path;

/**
 * How much memory a host lends, and where that memory is.
 *
 * @param directory on tmpfs, used by this node alone, created if missing; its regions outlive the
 *     process
 * @param files where the regions' bytes are: {@code directory}, or a directory below it that is a
 *     tmpfs of its own
 * @param budgetBytes most bytes of all regions; beyond that, allocation fails with ENOSPC
 * @param hugePages whether to make huge pages of ranges that hold memory throughout, if the tmpfs
 *     allows huge pages
 * @param pinBudgetBytes most bytes registered for other hosts at once
 * @param maxExposures most exposures at once
 * @param maxMappings most chunks mapped at once, unless more are exposed
 */
public record LentMemoryOptions(
    Path directory,
    Path files,
    long budgetBytes,
    boolean hugePages,
    long pinBudgetBytes,
    int maxExposures,
    int maxMappings) {

  public LentMemoryOptions {
    if (budgetBytes < 0) {
      throw new IllegalArgumentException("budgetBytes must not be negative: " + budgetBytes);
    }
    if (pinBudgetBytes < 2L * KernelPage.BYTES) {
      throw new IllegalArgumentException(
          "pinBudgetBytes must be at least two pages: " + pinBudgetBytes);
    }
    if (maxExposures < 2 || maxMappings < 1) {
      throw new IllegalArgumentException(
          "maxExposures must be at least 2 and maxMappings 1: "
              + maxExposures
              + ", "
              + maxMappings);
    }
  }
}
