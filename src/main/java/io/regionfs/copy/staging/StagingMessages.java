package io.regionfs.copy.staging;

import io.regionfs.base.JsonTuple;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The requests and replies of the steps of staging. A file's name begins with {@code ./}, and is
 * bytes: a string in ISO 8859-1.
 */
public final class StagingMessages {
  private StagingMessages() {}

  /**
   * A file with all its hard links. A name is relative, and each of its characters is one byte.
   *
   * @param stamp differs in a later listing if the file was written or replaced
   */
  public record Item(long bytes, List<String> names, String stamp) implements JsonTuple {}

  /**
   * Asks for a tree.
   *
   * @param mountPoint empty unless the tree is the cluster's. Lost files are then left out, and so
   *     are the origins' files in caches
   * @param origin empty unless the tree is copied back to this directory, from which it came
   */
  public record Source(String directory, String mountPoint, String origin) {
    public static Source outside(String directory) {
      return new Source(directory, "", "");
    }

    boolean lastCopy() {
      return !mountPoint.isEmpty();
    }
  }

  /**
   * All below a directory. Parents come before their subdirectories.
   *
   * @param failures why parts of the tree are missing
   * @param links see {@link MountLinks#changes}
   * @param remarks for the user, each about one link or cache
   * @param vanished the names that were removed while they were listed
   */
  public record Tree(
      List<Item> files,
      List<String> directories,
      List<String> failures,
      Map<String, String> links,
      List<String> remarks,
      List<String> vanished) {
    public List<String> names() {
      return Stream.concat(Shares.names(files).stream(), directories.stream()).toList();
    }
  }

  /**
   * Asks to copy files.
   *
   * @param lastCopy whether the source is deleted afterwards. The copy must then be on disk, and no
   *     file may change meanwhile
   * @param directories whether the items are directories
   */
  public record Copy(
      String from,
      String to,
      List<Item> items,
      boolean lastCopy,
      boolean directories,
      Input input) {}

  /**
   * What a stage-out knows about the items of a {@link Copy}.
   *
   * @param versions of those that were staged in, and of their journals and directories
   * @param isTarget whether they came from the directory to which they are copied
   * @param links see {@link MountLinks#changes}
   * @param journals the names of {@link Journals} that the target has
   * @param mountPoint of the cluster; empty in a stage-in
   */
  public record Input(
      Map<String, StagedInput.Version> versions,
      boolean isTarget,
      Map<String, String> links,
      List<String> journals,
      String mountPoint) {
    public static final Input NONE = new Input(Map.of(), false, Map.of(), List.of(), "");

    boolean follows(String name) {
      return MountLinks.FOLLOWED.equals(links.get(name));
    }
  }

  /**
   * A copy that has succeeded.
   *
   * @param warning about the first attribute that was refused or file that has changed, or empty
   * @param remarks for the user, each about one file
   * @param vanished the names that a stage-in has skipped, because they were removed meanwhile
   */
  public record Copied(String warning, List<String> remarks, List<String> vanished) {}

  /**
   * Asks to give directories their attributes.
   *
   * @param copy its items are directories, parents first
   * @param made those that the target did not have before
   */
  public record Directories(Copy copy, List<String> made) {}

  /** Some of the files below a directory. */
  public record Share(String directory, List<Item> items) {}

  /**
   * What has to be copied.
   *
   * @param newer names that are left out because the target has newer files
   */
  public record Selected(List<Item> items, List<String> newer) {}

  /** Asks for directories of a source below a target. */
  public record Prepare(String source, String target, List<String> directories) {}

  /**
   * Directories that are ready for their files.
   *
   * @param made those that are new
   * @param unlocked those that were read-only, with their modes
   * @param journals the names of {@link Journals} in them
   */
  public record Prepared(
      List<String> made,
      List<Mode> unlocked,
      List<String> remarks,
      List<String> failures,
      List<String> journals) {}

  /** Asks which of these staged-in files the target has, now that the cluster lacks them. */
  public record Removal(
      String from, String to, Map<String, StagedInput.Version> versions, boolean deletes) {}

  /** The files of a {@link Removal} that the target had. */
  public record Removed(List<String> deleted, List<String> kept, List<String> failures) {}

  /** The mode of a directory. */
  public record Mode(String name, int mode) implements JsonTuple {}

  /** Asks to make directories below a target read-only again. */
  public record Restore(String target, List<Mode> modes) {}
}
