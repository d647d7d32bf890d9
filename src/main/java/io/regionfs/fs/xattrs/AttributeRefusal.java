package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refuses a change of an attribute that this filesystem gives a meaning. Programs only see the
 * number of the error, so the log has the reason.
 */
final class AttributeRefusal {
  private static final Logger LOG = LoggerFactory.getLogger(AttributeRefusal.class);

  private AttributeRefusal() {}

  static FsException of(String attribute, Errno errno, String reason) {
    LOG.warn("{} was not changed: {}", attribute, reason);
    return new FsException(errno, reason);
  }

  /**
   * @param instead what to do for a file
   * @throws FsException EPERM if the inode is no directory
   */
  static void unlessDirectory(Attributes inode, String attribute, String instead) {
    if (inode.type() != FileType.DIRECTORY) {
      throw of(attribute, Errno.EPERM, "only a directory's can be set: " + instead);
    }
  }
}
