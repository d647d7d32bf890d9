package io.regionfs.metadata;

/**
 * Revisions of the rules by which the state machine applies commands. Each command in the log names
 * its revision, so an old log leads to the state that it always led to.
 *
 * <p>A command gets the latest revision that its caller knows and {@link VersionGate} allows. So no
 * replica meets a revision that it does not know.
 */
public final class CommandRevision {
  /** A file that a node makes in a delegated directory is delegated, too. */
  public static final int DELEGATES_NEW_FILES = 1;

  /** Times follow a clock that was set back: see {@link io.regionfs.base.model.ChangeTimes}. */
  public static final int FOLLOWS_CLOCK = 1;

  /** The inodes of a cache keep their write bits, and its files their numbers across versions. */
  public static final int CACHES_KEEP_IDENTITY = 3;

  /** Eviction also removes emptied directories and dangling symbolic links. */
  public static final int EVICTS_LEFTOVERS = 3;

  /** A node that has ended is not forgotten while directories are delegated to it. */
  public static final int KEEPS_HOLDERS = 1;

  /** The caller chooses again when the leader refuses a drained host for a new file. */
  public static final int AVOIDS_DRAINED_HOSTS = 3;

  /** Files that are being written count with their present memory when they enter a quota. */
  public static final int MEASURES_MOVED_FILES = 3;

  /** A file stays unsettled while a node that has lost its lease may still write to it. */
  public static final int KEEPS_LAPSED_WRITES = 4;

  /** A command carries the opens that the leader makes on behalf of nodes. */
  public static final int CARRIES_OPENS = 4;

  /** The reply to a removal names the hosts of further parts. */
  public static final int NAMES_FREED_PARTS = 4;

  /** A file that is made or written gets a version of its bytes. */
  public static final int VERSIONS_DATA = 5;

  /** Programs can remove and replace the origin's names in a writable cache. */
  public static final int CHANGES_CACHES = 6;

  /** What a cache imports shows its change time at the origin. */
  public static final int CACHES_SHOW_ORIGIN_TIMES = 6;

  /** A lapsed write ends only after a fence, and not when its node opens the file again. */
  public static final int FENCES_LAPSED_WRITES = 6;

  /** An origin's file in a writable cache can be opened for writing, and is copied in place. */
  public static final int COPIES_UP_IN_PLACE = 7;

  /** A file that was last reported as empty is unsettled when its holder's journal is given up. */
  public static final int DOUBTS_EMPTY_FILES = 7;

  /** The service remembers whether a host has ended without leaving. */
  public static final int NOTES_SILENT_HOSTS = 7;

  public static final int LATEST = 7;

  private CommandRevision() {}
}
