package io.regionfs.origin;

import io.regionfs.data.ReadSink;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.time.Duration;

/** A mounted directory as an origin. */
final class DirectoryOrigin implements Origin {
  /** For so long, an origin that was found counts as mounted. Each file is checked besides. */
  private static final long CHECKED_NANOS = Duration.ofSeconds(5).toNanos();

  private final Environment environment;
  private final OriginIdentity identity;
  private final Samples samples;
  private volatile long checkedUntil;
  private volatile Filesystems filesystems = new Filesystems();

  DirectoryOrigin(Environment environment, OriginIdentity identity, Samples samples) {
    this.environment = environment;
    this.identity = identity;
    this.samples = samples;
    this.checkedUntil = environment.nanos();
  }

  @Override
  public void check(CacheRecord cache) {
    try {
      identity.check(cache);
      filesystems = new Filesystems();
      checkedUntil = environment.nanos() + CHECKED_NANOS;
    } catch (IOException e) {
      checkedUntil = environment.nanos();
      throw new FsException(Errno.ENXIO, String.valueOf(e.getMessage()), e);
    }
  }

  @Override
  public OriginTree tree(CacheRecord cache) {
    return new OriginDirectory(cache);
  }

  @Override
  public boolean read(CacheRecord cache, Origin.File file, OriginRead range, ReadSink sink) {
    if (environment.nanos() - checkedUntil >= 0) {
      check(cache);
    }
    OriginDirectory origin = new OriginDirectory(cache, filesystems);
    Samples.OfFile earlier = new Samples.OfFile(samples, file.inode(), new NodeId(cache.getHost()));
    try {
      if (origin.read(file.path(), file.version(), earlier, range, sink)) {
        return true;
      }
    } catch (IOException e) {
      if (!OriginDirectory.isGone(e) && !OriginDirectory.is(e, Errno.ESTALE)) {
        check(cache);
        Errno errno = OriginDirectory.is(e, Errno.EACCES) ? Errno.EACCES : Errno.ENXIO;
        throw new FsException(errno, origin.shown(file.path()) + ": " + e.getMessage(), e);
      }
    }
    check(cache);
    return false;
  }
}
