package io.regionfs.fs.inodes;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.Metadata;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files that have lost stores of which no program was told. A job may have computed with such a
 * file and removed it, so the record must outlive the file, its mark and the host that found the
 * loss. Each record is a hidden attribute of the root directory, which any host can remove.
 *
 * <p>Thread-safe.
 */
public record UnreportedLosses(Metadata metadata) {
  private static final Logger LOG = LoggerFactory.getLogger(UnreportedLosses.class);
  private static final String PREFIX = "regionfs.unreported_loss.";

  /** Further files share one record, which stays. Programs need room for attributes, too. */
  private static final int MOST_RECORDS = 256;

  private static final String FURTHER = "more";

  /** Throws if the outcome is not known. */
  void add(InodeId file) {
    try {
      String key = files().size() < MOST_RECORDS ? Long.toString(file.value()) : FURTHER;
      onOwnBehalf(() -> metadata.setXattr(InodeId.ROOT, name(key), new byte[0], 0));
    } catch (FsException e) {
      if (e.isOutcomeUnknown()) {
        throw e;
      }
      LOG.warn("The loss in inode {} is forgotten with the file: {}", file, e.getMessage());
    }
  }

  /** The record stays if the metadata service cannot be told. */
  void remove(InodeId file) {
    String key = Long.toString(file.value());
    try {
      if (files().contains(key)) {
        onOwnBehalf(() -> metadata.removeXattr(InodeId.ROOT, name(key)));
      }
    } catch (FsException e) {
      LOG.debug("The loss in inode {} may still count as unreported: {}", file, e.getMessage());
    }
  }

  /** The inode numbers, separated by blanks. ENODATA if there are none. */
  public byte[] describe() {
    List<String> files = files();
    if (files.isEmpty()) {
      throw new FsException(Errno.ENODATA, "all lost writes were reported");
    }
    return String.join(" ", files).getBytes(UTF_8);
  }

  private List<String> files() {
    return metadata.xattrNames(InodeId.ROOT).stream()
        .map(name -> new String(name, UTF_8))
        .filter(name -> name.startsWith(PREFIX))
        .map(name -> name.substring(PREFIX.length()))
        .toList();
  }

  private void onOwnBehalf(Runnable call) {
    boolean _ =
        metadata.onOwnBehalf(() -> {
          call.run();
          return true;
        });
  }

  private static byte[] name(String key) {
    return (PREFIX + key).getBytes(UTF_8);
  }
}
