package io.regionfs.caching.origin;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.caching.origin.Fingerprints.Print;
import io.regionfs.memory.ReadSink;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * An open file of an origin that has another version than its cache. Any call may block for ever.
 *
 * @param path on this host
 */
record ChangedFile(
    int descriptor, String path, Origin.File file, FileIdentities identities, Fingerprints prints) {
  /**
   * Notes the change. Returns false if the new version has to wait, because this one is new too.
   */
  boolean isOutdated() throws IOException {
    if (hasJustGrown()) {
      return false;
    }
    FileStat now = stat();
    Print print = now.isFile() ? printAt(now, now.size()) : null;
    if (print != null) {
      prints.onChanged(path, file.version(), print, OriginFileVersion.of(now).ctime());
    }
    return true;
  }

  /** As {@link io.regionfs.memory.OriginReader#prepareGrowing}. */
  boolean hasJustGrown() throws IOException {
    FileStat now = stat();
    Print before =
        now.isFile() && now.size() > file.version().size()
            ? prints.findForerunner(path, file)
            : null;
    Print own = before == null ? null : printAt(now, file.version().size());
    return before != null
        && own != null
        && before.matches(printAt(now, before.size()))
        && prints.remember(file.inode(), own).matches(own);
  }

  /**
   * As {@link io.regionfs.memory.OriginReader#readTolerantly}. Returns false if the bytes may
   * differ.
   */
  boolean read(OriginRead range, ReadSink sink) throws IOException {
    Print before = mayHaveOldBytes(stat()) ? prints.find(file.inode()) : null;
    if (before == null) {
      return false;
    }
    int length = range.getLength();
    long bytes = RawMemory.allocate(Math.max(1, length));
    try {
      if (RangeRead.read(descriptor, bytes, range.getOffset(), length) < length) {
        return false;
      }
      FileStat after = stat();
      boolean same = mayHaveOldBytes(after) && before.matches(printAt(after, before.size()));
      if (same) {
        sink.accept(bytes, length);
      }
      return same;
    } finally {
      RawMemory.free(bytes);
    }
  }

  private boolean mayHaveOldBytes(FileStat now) {
    OriginFileVersion old = file.version();
    return now.isFile()
        && (now.size() > old.size()
            || (now.size() == old.size() && OriginFileVersion.of(now).mtime() == old.mtime()));
  }

  private FileStat stat() throws IOException {
    return AtSyscalls.stat(descriptor, "", true);
  }

  /** Null if the file is shorter. */
  private @Nullable Print printAt(FileStat now, long size) throws IOException {
    OptionalLong sample = RangeRead.sampleAt(descriptor, size, false);
    if (sample.isEmpty()) {
      return null;
    }
    long marks = identities.ofInode(descriptor, now, identities.of(descriptor, "", now));
    return new Print(now.inode(), marks, size, sample.getAsLong());
  }
}
