package io.regionfs.copy.staging;

import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.Attributes;
import io.regionfs.copy.archive.EffectiveAccess;
import java.io.IOException;
import java.util.List;

/**
 * The state of one worker of a {@link ParallelCopy}, and the step that all its policies share: one
 * file goes from the source to the sink. For one thread.
 */
final class CopyWorker implements AutoCloseable {
  static final String CHANGED = "it has changed while it was copied";

  final StagingMessages.Copy request;
  final CopyNotes notes;
  final TargetTree target;
  final TargetRights rights;
  final Attributes attributes = new Attributes();
  private final int source;
  private final SourceFile.Meter meter;

  /** What a stage-in or a stage-out does with the names that it gets. For one thread. */
  interface Policy extends AutoCloseable {
    /**
     * After a failure the policy is closed, and a new one may get the same names.
     *
     * @param names a file, and then the journals that must not be parted from it
     * @param links the same for all names of an item
     */
    void copy(List<String> names, HardLinks links) throws IOException;

    /** Removes what is unfinished. */
    @Override
    default void close() {}
  }

  /**
   * @param source the directory; the caller closes it
   */
  CopyWorker(StagingMessages.Copy request, int source, SourceFile.Meter meter, CopyNotes notes)
      throws SystemCallException {
    this.request = request;
    this.source = source;
    this.meter = meter;
    this.notes = notes;
    this.target = new TargetTree(request.to(), !request.lastCopy());
    this.rights = new TargetRights(request, target);
  }

  /** The caller closes the result. */
  SourceFile open(String name) throws UnreadableException {
    try {
      boolean follows = request.input().follows(name);
      String path = follows ? MountLinks.realPath(rights.source(name)) : name;
      return SourceFile.open(source, name, path, meter, e -> notes.onUnreadableXattr(name, e));
    } catch (SystemCallException e) {
      throw new UnreadableException(name, e);
    }
  }

  /**
   * Makes the copy of a file that is no directory, with its attributes.
   *
   * @param directory of the target, in which the last part of the name is free
   */
  void make(SourceFile file, String name, int directory, HardLinks links) throws IOException {
    String last = ArchivePaths.last(name);
    ArchivedFile described = file.described();
    boolean isSymlink = described.type() == FileStat.SYMLINK;
    if (isSymlink && request.lastCopy()) {
      // Each name of a symlink may lead elsewhere.
      described = described.withLink(request.input().links().getOrDefault(name, described.link()));
    } else if (links.tryLink(file.stat(), target.sink(), directory, last)) {
      return;
    }
    target.sink().make(described, file, directory, last);
    notes.onAttributes(
        name, attributes.apply(described, EffectiveAccess.EVERYBODY, directory, last));
  }

  /** Whether another program has put something there that cannot be copied in place of a file. */
  static boolean isNoFile(SourceFile file) {
    return file.stat().isDirectory() || file.stat().type() == FileStat.SOCKET;
  }

  @Override
  public void close() {
    target.close();
    target.leftovers().forEach(notes::remark);
  }
}
