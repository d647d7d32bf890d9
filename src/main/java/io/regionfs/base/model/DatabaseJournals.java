package io.regionfs.base.model;

import java.util.List;
import java.util.Optional;

/**
 * The names of the files that databases keep beside themselves. A database replays whichever
 * journal it finds, so it must never meet one of another version.
 */
public final class DatabaseJournals {
  /** Those of SQLite, and of DuckDB. */
  public static final List<String> SUFFIXES = List.of("-journal", "-wal", "-shm", ".wal");

  private DatabaseJournals() {}

  /** Empty unless this is the path of a journal. */
  public static Optional<String> databaseOf(String path) {
    for (String suffix : SUFFIXES) {
      if (path.endsWith(suffix) && !path.endsWith("/" + suffix)) {
        return Optional.of(path.substring(0, path.length() - suffix.length()));
      }
    }
    return Optional.empty();
  }
}
