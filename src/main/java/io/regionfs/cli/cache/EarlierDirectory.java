package io.regionfs.cli.cache;

import io.regionfs.base.model.NewNamesPage;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.EffectiveAccess;
import io.regionfs.copy.archive.RemovalList;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/**
 * An ordinary directory whose entries are moved on top of an origin's. If it is the copy of a
 * cache's directory, its {@link RemovalList} has the effect that it has in a load.
 */
final class EarlierDirectory {
  private static final int OWNER_LISTS = 0500;

  private final ArchivedFile described;

  /** To be made before the directory changes. */
  EarlierDirectory(String path) throws SystemCallException {
    int mode = AtSyscalls.stat(path).mode() & ~FileStat.TYPE;
    boolean isClosed = (mode & OWNER_LISTS) != OWNER_LISTS;
    if (isClosed) {
      AtSyscalls.setMode(AtSyscalls.AT_FDCWD, path, mode | OWNER_LISTS);
    }
    try {
      described = describe(path).withMode(mode);
    } finally {
      if (isClosed) {
        AtSyscalls.setMode(AtSyscalls.AT_FDCWD, path, mode);
      }
    }
  }

  private static ArchivedFile describe(String path) throws SystemCallException {
    int directory = AtSyscalls.openDirectory(path);
    try (SavedFile file = SavedFile.open(directory, "", false)) {
      return file.described();
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /** To be called before the entries are moved into the cache's directory. */
  void hideNamesIn(String cached) throws SystemCallException {
    CacheCopyRules.hide(AtSyscalls.AT_FDCWD, cached, CacheCopyRules.hiddenBy(described.xattrs()));
  }

  /**
   * To be called after the entries are moved.
   *
   * @param reach the users whom the cache's directory may admit at most
   */
  void giveRightsTo(String cached, EffectiveAccess reach) throws IOException {
    if (CacheCopyRules.hiddenBy(described.xattrs()).contains(NewNamesPage.OWN_RIGHTS)) {
      Instant modified = AtSyscalls.stat(cached).modified();
      ArchivedFile rights = described.withContents(0, List.of(), modified);
      List<String> failures = CacheCopyRules.setAttributes(rights, reach, cached);
      if (!failures.isEmpty()) {
        throw new IOException(RawNames.shown(cached) + ": " + failures.getFirst());
      }
    }
  }
}
