package io.regionfs.memory;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.time.Duration;
import java.time.Instant;

/** A file of a cache, as its origin has it. It shows no holes. */
public final class OriginRegion extends ReadOnlyRegion {
  private final Attributes file;
  private final Origins origins;
  private final boolean exact;

  /**
   * @param exact whether it reads by {@link Origins#readExactly}
   */
  public OriginRegion(Attributes file, Origins origins, boolean exact) {
    super(file);
    this.file = file;
    this.origins = origins;
    this.exact = exact;
  }

  @Override
  public void prepare(boolean paged) {
    origins.prepare(file.inode(), Duration.ZERO);
  }

  @Override
  public void read(long offset, int length, TransferBuffer staging, ReadSink sink) {
    int count = readable(offset, length, staging);
    Origins.Range range = new Origins.Range(offset, count);
    if (exact) {
      origins.readExactly(file.inode(), range, staging.address());
    } else {
      origins.read(file.inode(), range, staging.address(), Duration.ZERO);
    }
    sink.accept(staging.address(), count);
  }

  @Override
  public long seek(long offset, boolean hole) {
    if (offset >= file.size()) {
      throw new FsException(Errno.ENXIO, "nothing to be found from " + offset);
    }
    return hole ? file.size() : offset;
  }

  @Override
  public void setModified(Instant mtime) {
    throw new FsException(Errno.EROFS, "file " + file.inode() + " is in a cache");
  }

  @Override
  public void close() {}
}
