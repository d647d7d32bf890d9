package io.regionfs.copy.archive;

import io.regionfs.base.posix.RawNames;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** What has been saved or loaded, and what could not be. Safe for use by many threads. */
public final class Progress {
  private final LongAdder files = new LongAdder();
  private final LongAdder inodes = new LongAdder();
  private final LongAdder regularFiles = new LongAdder();
  private final LongAdder bytes = new LongAdder();
  private final ConcurrentLinkedQueue<Problem> problems = new ConcurrentLinkedQueue<>();

  private volatile @Nullable Progress whole;

  /** By their reason, so that there is one line for an archive whose files all have it. */
  private final Map<String, Warning> warnings = Collections.synchronizedMap(new LinkedHashMap<>());

  /**
   * Something odd that has lost nothing.
   *
   * @param file the first one of which it is true
   * @param files of how many it is true
   */
  public record Warning(String file, String reason, long files) {
    /** One line for the user. */
    public String text() {
      String others = files == 1 ? "" : " (and %,d more)".formatted(files - 1);
      return "warning: " + file + others + ": " + reason;
    }
  }

  /** Why a file is missing, or is not as it was. */
  public record Problem(String file, String reason) {}

  /**
   * @param counts false for a further name of a file, and for the top directory
   */
  public void file(boolean counts) {
    files.increment();
    inodes.add(counts ? 1 : 0);
  }

  /** Counts a loaded name that is no directory. */
  void onLoaded(ArchivedFile file) {
    file(file.sameAs() == null);
    regularFiles.add(file.isFile() ? 1 : 0);
  }

  public void bytes(long more) {
    bytes.add(more);
    if (whole != null) {
      whole.bytes(more);
    }
  }

  /** A progress whose bytes count here too. */
  public Progress part() {
    Progress part = new Progress();
    part.whole = this;
    return part;
  }

  /**
   * @param name its bytes as ISO 8859-1; empty: the directory itself
   */
  void problem(String name, String reason) {
    problems.add(new Problem(name.isEmpty() ? "." : RawNames.shown(name), reason));
  }

  /**
   * @param name as for {@link #problem}
   */
  public void warning(String name, String reason) {
    warnings.merge(
        reason,
        new Warning(name.isEmpty() ? "." : RawNames.shown(name), reason, 1),
        (first, next) -> new Warning(first.file, reason, first.files + 1));
  }

  /** The number of files, directories and other names. */
  public long files() {
    return files.sum();
  }

  /** The number of inodes below the top directory, as a quota counts them. */
  public long inodes() {
    return inodes.sum();
  }

  /** The number of loaded regular files, each once: the count of a generation. */
  public long regularFiles() {
    return regularFiles.sum();
  }

  /** The bytes of files, without holes. */
  public long bytes() {
    return bytes.sum();
  }

  public List<Warning> warnings() {
    return List.copyOf(warnings.values());
  }

  public List<Problem> problems() {
    return List.copyOf(problems);
  }
}
