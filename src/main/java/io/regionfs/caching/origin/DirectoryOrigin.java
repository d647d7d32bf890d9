package io.regionfs.caching.origin;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.ReadSink;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.time.Duration;
import java.util.stream.Stream;

/** A mounted directory as an origin. */
final class DirectoryOrigin implements Origin {
  /** For so long, an origin that was found counts as mounted. Each file is checked besides. */
  private static final long CHECKED_NANOS = Duration.ofSeconds(5).toNanos();

  private final Environment environment;
  private final OriginIdentity identity;
  private final Samples samples;
  private final Fingerprints prints;
  private final Images images = new Images();
  private volatile long checkedUntil;
  private volatile Filesystems filesystems = new Filesystems();

  DirectoryOrigin(
      Environment environment, OriginIdentity identity, Samples samples, Fingerprints prints) {
    this.prints = prints;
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
    return new OriginDirectory(cache, new Filesystems(), images);
  }

  @Override
  public boolean read(CacheRecord cache, Origin.File file, OriginRead range, ReadSink sink) {
    if (environment.nanos() - checkedUntil >= 0) {
      check(cache);
    }
    if (!range.getTolerant()) {
      awaitSettled(file);
    }
    OriginDirectory origin = directoryOf(cache);
    try {
      if (origin.withFile(
          file.path(),
          open ->
              range.getTolerant()
                  ? readChanged(changed(origin, open, file), range, sink)
                  : readSame(cache, origin.identities(), open, file, range, sink))) {

        return true;
      }
    } catch (IOException e) {
      if (!OriginDirectory.isGone(e) && !OriginDirectory.is(e, Errno.ESTALE)) {
        check(cache);
        Errno errno =
            Stream.of(Errno.EACCES, Errno.EAGAIN)
                .filter(one -> OriginDirectory.is(e, one))
                .findAny()
                .orElse(Errno.ENXIO);
        throw new FsException(errno, origin.shown(file.path()) + ": " + e.getMessage(), e);
      }
    }
    check(cache);
    return false;
  }

  private OriginDirectory directoryOf(CacheRecord cache) {
    return new OriginDirectory(cache, filesystems, images);
  }

  private void awaitSettled(Origin.File file) {
    Duration pause = file.version().untilSettled(file.imported(), environment.timeOfDay());
    if (!pause.isZero()) {
      environment.sleep(
          pause, e -> new FsException(Errno.EAGAIN, "this host is being unmounted", e));
    }
  }

  /** Returns false if the file is not of its version, before or after it was read. */
  private boolean readSame(
      CacheRecord cache,
      FileIdentities identities,
      int open,
      Origin.File file,
      OriginRead range,
      ReadSink sink)
      throws IOException {
    Samples.OfFile earlier = new Samples.OfFile(samples, file.inode(), new NodeId(cache.getHost()));
    try (RangeRead read = new RangeRead(file, range, identities)) {
      if (range.getIdentifies()) {
        return read.identify(open, earlier, sink);
      }
      if (!read.from(open, earlier.isKnown(), prints.own(file.inode()) == null)
          || !read.sample().stream().allMatch(earlier::offer)) {
        return false;
      }
      Fingerprints.Print print = read.print();
      if (print != null) {
        var _ = prints.remember(file.inode(), print);
      }
      read.passTo(sink);
      return true;
    }
  }

  private static boolean readChanged(ChangedFile file, OriginRead range, ReadSink sink)
      throws IOException {
    return (!range.getOpens() || file.hasJustGrown()) && file.read(range, sink);
  }

  private ChangedFile changed(OriginDirectory origin, int open, Origin.File file)
      throws IOException {
    if (filesystems.isFuse(AtSyscalls.stat(open, ""))) { // its page cache may have the old ends
      var _ = RangeRead.setDirect(open, true);
    }
    return new ChangedFile(open, origin.absolute(file.path()), file, origin.identities(), prints);
  }

  @Override
  public void onTakenOver(CacheRecord cache, String path) {
    prints.onTakenOver(directoryOf(cache).absolute(path));
  }

  @Override
  public boolean onChanged(CacheRecord cache, Origin.File file) {
    OriginDirectory origin = directoryOf(cache);
    try {
      return origin.withFile(file.path(), open -> changed(origin, open, file).isOutdated());
    } catch (IOException e) {
      return true; // the import finds out what has become of the file
    }
  }
}
