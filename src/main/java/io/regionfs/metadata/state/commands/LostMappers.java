package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FileHealth;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.metadata.state.records.Xattrs;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets {@link Metadata#LOST_STORES} for nodes that cannot do so, because they were lost while they
 * had a writable mapping. The value is {@link FileHealth#HOST_LOST_MARK} and their incarnations, so
 * that each can take back its part: a process that returns still has its stores. A mark of a failed
 * write-back stays as it is.
 */
final class LostMappers {
  private static final Logger LOG = LoggerFactory.getLogger(LostMappers.class);
  private static final ByteString NAME = ByteString.copyFromUtf8(Metadata.LOST_STORES);

  private final Inodes inodes;

  LostMappers(Inodes inodes) {
    this.inodes = inodes;
  }

  void add(Inode file, long incarnation) {
    Set<String> words = words(file);
    if (words.contains(FileHealth.HOST_LOST_MARK) && words.add(Long.toHexString(incarnation))) {
      store(file, words);
    }
  }

  void remove(Inode file, long incarnation) {
    Set<String> words = words(file);
    if (words.remove(Long.toHexString(incarnation))) {
      store(file, words);
    }
  }

  private static Set<String> words(Inode file) {
    ByteString value = xattrs(file).get(NAME);
    String text = value == null ? FileHealth.HOST_LOST_MARK : value.toStringUtf8();
    return new LinkedHashSet<>(List.of(text.split(" ")));
  }

  private void store(Inode file, Set<String> words) {
    ByteString value = ByteString.copyFromUtf8(String.join(" ", words));
    try {
      inodes.setXattrs(
          file,
          words.size() == 1
              ? xattrs(file).without(NAME)
              : xattrs(file).with(NAME, value, 0, Xattrs.MAX_TOTAL_BYTES));
    } catch (RefusedException e) { // the end of a lease must not fail
      LOG.warn("Inode {} may have lost writes, and cannot be marked: {}", file.id, e.getMessage());
    }
  }

  private static Xattrs xattrs(Inode file) {
    return Objects.requireNonNullElse(file.xattrs, Xattrs.NONE);
  }
}
