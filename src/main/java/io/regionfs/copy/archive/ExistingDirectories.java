package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.util.HashMap;
import java.util.Map;

/**
 * The directories that a disk had before a load. They keep their owners, groups, modes and ACLs,
 * and their new entries follow the rule of {@link EffectiveAccess}. For one thread.
 */
final class ExistingDirectories {

  private final Progress progress;
  private final Map<String, Existing> byPath = new HashMap<>();

  /**
   * @param mode before the load
   * @param mayClose false if that would shut out the owner of the entries
   */
  private record Existing(int mode, EffectiveAccess reach, boolean mayClose) {}

  ExistingDirectories(Progress progress) {
    this.progress = progress;
  }

  /** To be called before the load changes the directory, and after its parent's call. */
  void add(String path, ArchivedFile member, int parent, String name) throws SystemCallException {
    FileStat stat = AtSyscalls.stat(parent, name);
    int user = LibC.INSTANCE.getuid();
    EffectiveAccess reach =
        reachOf(path)
            .through(EffectiveAccess.ofSource(member))
            .behind(EffectiveAccess.ofCopy(parent, name));
    int mode = byPath.containsKey(path) ? byPath.get(path).mode : stat.mode();
    byPath.put(path, new Existing(mode, reach, stat.uid() == (user == 0 ? member.uid() : user)));
  }

  boolean has(String path) {
    return byPath.containsKey(path);
  }

  /** The users whom the member with this path may admit. */
  EffectiveAccess reachOf(String path) {
    Existing directory = path.isEmpty() ? null : byPath.get(ArchivePaths.parent(path));
    return directory == null ? EffectiveAccess.EVERYBODY : directory.reach;
  }

  /** Closes the directory of a member that relies on it, before the member is made. */
  void prepareFor(String path, ArchivedFile member, int parent) {
    String above = ArchivePaths.parent(path);
    Existing directory = byPath.get(above);
    if (directory == null
        || !directory.mayClose
        || reachOf(path).equals(EffectiveAccess.EVERYBODY)
        || !EffectiveAccess.reliesOnDirectory(member.type(), member.mode())) {
      return;
    }
    try {
      directory.reach.close(parent, ".");
      EffectiveAccess closed = EffectiveAccess.ofCopy(parent, ".");
      byPath.put(above, new Existing(directory.mode, directory.reach.behind(closed), false));
      progress.warning(
          above,
          "it now has mode %o, because it gets files that were private".formatted(closed.mode()));
    } catch (SystemCallException e) {
      byPath.put(
          above, new Existing(directory.mode, directory.reach, false)); // its entries are closed
    }
  }

  /** Takes back the rights that the load has given the owner. */
  void restoreMode(String path, int parent, String name) throws SystemCallException {
    Existing directory = byPath.get(path);
    if (directory != null) {
      DirectorySink.relock(directory.mode, parent, name);
    }
  }
}
