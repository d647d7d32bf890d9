package io.regionfs.memory.store;

import io.regionfs.memory.store.keys.MappingBudget;
import java.nio.file.Path;

/** Options for lent memory that has the regions' bytes in its own directory, without huge pages. */
public final class TestMemory {
  private TestMemory() {}

  public static LentMemoryOptions options(
      Path directory, long budgetBytes, long pinBudgetBytes, int maxExposures, int maxMappings) {
    return new LentMemoryOptions(
        directory, directory, budgetBytes, false, pinBudgetBytes, maxExposures, maxMappings);
  }

  /** With the usual limits of exposures and mappings. */
  public static LentMemoryOptions options(Path directory, long budgetBytes, long pinBudgetBytes) {
    return options(
        directory,
        budgetBytes,
        pinBudgetBytes,
        MappingBudget.OF_PROCESS.softKeys(),
        MappingBudget.OF_PROCESS.chunks());
  }
}
