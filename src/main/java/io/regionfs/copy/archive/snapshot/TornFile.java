package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A file that never stops changing. It is read once, after the snapshot's moment. So each byte is
 * that of the moment or a later one, but the file may never have had them all at once.
 */
public final class TornFile extends HeldFile {
  private FileStat stat;
  private @Nullable Digest digest;

  TornFile(int root, SavedFile file) {
    super(root, file);
    this.stat = file.stat();
  }

  /** Takes the present size, as the bytes that are read now may refer to all of it. */
  public void catchUp() throws IOException {
    try {
      FileStat now = use(open -> AtSyscalls.stat(open.descriptor(), ""));
      if (now.size() < stat.size()) {
        throw overwritten();
      }
      stat = now;
    } catch (SystemCallException e) {
      throw TreeSnapshot.unreadable(root, name(), e);
    }
  }

  @Override
  public FileStatus status() {
    return new FileStatus(name(), stat, "", true);
  }

  @Override
  public Optional<Digest> digest() {
    return Optional.ofNullable(digest);
  }

  @Override
  public boolean isVerified() {
    return digest != null;
  }

  @Override
  public boolean isGrowing() {
    return false;
  }

  @Override
  Change compare(FileStat now) {
    return Change.OTHER;
  }

  @Override
  void verify(Digest read) {
    digest = read;
  }
}
