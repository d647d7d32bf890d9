package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.posix.NativeText;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Describes a generation.
 *
 * @param entries sorted by name, beginning with the directory itself
 */
public record Manifest(Header header, List<Entry> entries) {
  /**
   * @param pass that has written it, see {@link Keys}
   * @param previous the pass of the generation before; empty if there is none
   * @param source the id of the directory, see {@link Lineage}
   * @param time at which the directory had this state
   * @param keep how many generations its writer keeps
   */
  public record Header(
      long generation, String pass, String previous, String source, Instant time, int keep) {}

  /**
   * @param key where the bytes of a regular file are; empty for other entries
   * @param checksum of those bytes
   * @param growing whether a program was still appending to the file
   */
  public record Entry(ArchivedFile file, String key, long checksum, boolean growing) {}

  public long generation() {
    return header.generation;
  }

  /** The entries that have bytes in the target. */
  public List<Entry> files() {
    return entries.stream().filter(entry -> entry.file.isFile()).toList();
  }

  public long bytes() {
    return entries.stream().mapToLong(entry -> entry.file.size()).sum();
  }

  /** The paths of the growing files, for people. */
  public List<String> growing() {
    return entries.stream()
        .filter(Entry::growing)
        .map(e -> NativeText.shown(e.file.name()))
        .toList();
  }

  /** The key of the manifest itself. */
  public String key() {
    return Keys.manifest(generation());
  }

  /** The directory of the target that has all regular files under their paths, if there is one. */
  public Optional<String> directory() {
    String directory = Keys.FILES + header.pass;
    boolean hasAll = files().stream().allMatch(entry -> entry.key.startsWith(directory + "/"));
    return hasAll && !files().isEmpty() ? Optional.of(directory) : Optional.empty();
  }
}
