package io.regionfs.copy.archive.snapshot;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.regionfs.base.model.DatabaseJournals;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.util.regex.Pattern;

/** Recognises the databases that have journals. A torn copy of one is damaged for good. */
public final class Databases {
  /** Sources: "Database File Format" of SQLite, and {@code MainHeader} of DuckDB. */
  private static final Pattern HEADER = Pattern.compile("(?s)SQLite format 3\0|.{8}DUCK");

  private static final int HEADER_BYTES = 16;
  private static final int MOST_NAME_BYTES = 255;

  private Databases() {}

  /** Whether the file is such a database, or a journal. */
  public static boolean isPart(int root, String name) throws IOException {
    return DatabaseJournals.databaseOf(name).isPresent()
        || hasJournal(root, name)
        || hasHeader(root, name);
  }

  private static boolean hasJournal(int root, String name) throws IOException {
    for (String suffix : DatabaseJournals.SUFFIXES) {
      String journal = name + suffix;
      if (journal.length() - (journal.lastIndexOf('/') + 1) <= MOST_NAME_BYTES
          && FileStatus.of(root, journal).isPresent()) {
        return true;
      }
    }
    return false;
  }

  /** A rollback journal exists only during a transaction. */
  private static boolean hasHeader(int root, String name) {
    try (SavedFile file = SavedFile.open(root, name)) {
      return HEADER.matcher(new String(file.read(0, HEADER_BYTES), ISO_8859_1)).lookingAt();
    } catch (SystemCallException e) {
      return false; // the file is gone or lost, which the next attempt finds
    }
  }
}
