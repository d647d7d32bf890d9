package io.regionfs.memory;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.time.Duration;
import java.time.Instant;

/** A file of a cache, as its origin has it. It shows no holes. */
public final class OriginRegion extends ReadOnlyRegion {
  private final Attributes file;
  private final OriginReader originReader;
  private final boolean exact;

  /**
   * @param exact whether it reads by {@link OriginReader#readExactly}
   */
  public OriginRegion(Attributes file, OriginReader originReader, boolean exact) {
    super(file);
    this.file = file;
    this.originReader = originReader;
    this.exact = exact;
  }

  @Override
  public void prepare(boolean paged) {
    originReader.prepare(file.inode(), Duration.ZERO);
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    int count = readable(offset, length, bounceBuffer);
    OriginReader.Range range = new OriginReader.Range(offset, count);
    if (exact) {
      originReader.readExactly(file.inode(), range, bounceBuffer.address());
    } else {
      originReader.read(file.inode(), range, bounceBuffer.address(), Duration.ZERO);
    }
    sink.accept(bounceBuffer.address(), count);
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
