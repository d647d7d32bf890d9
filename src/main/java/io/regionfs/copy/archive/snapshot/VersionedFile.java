package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.posix.FileStat;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A closed file of a mount. It is read at most once: the same version afterwards proves the bytes.
 */
public final class VersionedFile extends HeldFile {
  private final FileStatus status;
  private @Nullable Digest digest;

  /**
   * @param before from before the file was described. A later comparison shows that both agree
   */
  VersionedFile(int root, SavedFile file, FileStatus before, @Nullable Digest digest) {
    super(root, file);
    this.status = new FileStatus(before.name(), file.stat(), before.version(), false);
    this.digest = digest;
  }

  /** Another process has read this version. */
  public void onReadElsewhere(Digest found) {
    digest = found;
  }

  @Override
  public FileStatus status() {
    return status;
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
  Change compare(FileStat now) throws IOException {
    boolean isSame =
        isSameInode(now)
            && now.size() == size()
            && status.version().equals(MountAttributes.version(root, name()));
    return isSame ? Change.NONE : Change.OTHER;
  }

  @Override
  void verify(Digest read) throws IOException {
    if (!use(open -> open.hasVersion(status.version()))) {
      throw overwritten();
    }
    digest = read;
  }
}
