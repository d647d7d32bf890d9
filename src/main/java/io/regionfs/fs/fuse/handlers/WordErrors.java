package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.fs.FileSystem;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Turns the failures of requests about words into the errors of regionfs.h. Thread-safe. */
final class WordErrors {
  private static final Logger LOG = LoggerFactory.getLogger(WordErrors.class);

  private final FileSystem fileSystem;

  /** An errno cannot name the reason of a refusal, so the log has each one once. */
  private final Set<String> loggedReasons = ConcurrentHashMap.newKeySet();

  WordErrors(FileSystem fileSystem) {
    this.fileSystem = fileSystem;
  }

  /** Programs repeat a call after EINTR and EAGAIN, and take ETIMEDOUT for their own deadline. */
  Errno forProgram(FsException failure, WordRequest request) {
    Errno errno = failure.errno();
    if (errno == Errno.ECONNRESET
        || (errno == Errno.EOPNOTSUPP && loggedReasons.add(failure.detail()))) {
      LOG.warn("An atomic operation or a wait fails: {}", failure.detail());
    } else {
      LOG.debug("An atomic operation or a wait fails: {}", failure.getMessage());
    }
    return switch (errno) {
      case ENXIO -> Errno.EINVAL;
      case ECONNRESET, ETIMEDOUT -> Errno.EIO;
      case EINTR, EAGAIN -> request.hasChanged() ? Errno.EIO : errno;
      case EDQUOT -> fileSystem.quotaError();
      default -> errno;
    };
  }
}
