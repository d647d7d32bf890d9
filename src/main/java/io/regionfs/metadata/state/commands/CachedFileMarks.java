package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Xattrs;
import io.regionfs.proto.FileType;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the mark of lost stores with a cache's file when the origin has a new version of it. That
 * is another inode, but the same file for programs, which would read it without their stores.
 */
record CachedFileMarks(Inodes inodes) {
  private static final ByteString MARK = ByteString.copyFromUtf8(Metadata.LOST_STORES);

  /** Gives the later version the mark of the earlier one, or none if that has none. */
  void passOn(Inode earlier, Inode later) {
    ByteString mark = xattrs(earlier).get(MARK);
    if (later.type() != FileType.FILE_TYPE_FILE || Objects.equals(mark, xattrs(later).get(MARK))) {
      return;
    }
    inodes.setXattrs(
        later,
        mark == null
            ? xattrs(later).without(MARK)
            : xattrs(later).with(MARK, mark, 0, Integer.MAX_VALUE));
  }

  /** An attribute was set or removed. A mapping can outlast the version that it shows. */
  void onChanged(Inode file, ByteString attribute) {
    if (attribute.equals(MARK)
        && CachedInodes.isCached(file)
        && CachedInodes.placeOf(file).getSuperseded()) {
      Inode later = inPlaceOf(file);
      if (later != null && !inodes.delegations().isDelegated(later.id)) {
        passOn(file, later);
      }
    }
  }

  /** The version that has the file's path now. Null if that leads to another file, or to none. */
  private @Nullable Inode inPlaceOf(Inode file) {
    var place = CachedInodes.placeOf(file);
    Inode at = inodes.find(place.getCache());
    for (String name : place.getPath().toString(StandardCharsets.ISO_8859_1).split("/", -1)) {
      Entry entry =
          at instanceof Directory directory
              ? directory.find(ByteString.copyFrom(name, StandardCharsets.ISO_8859_1))
              : null;
      at = entry == null ? null : inodes.of(entry);
    }
    return at != null && CachedInodes.firstVersionOf(at) == CachedInodes.firstVersionOf(file)
        ? at
        : null;
  }

  private static Xattrs xattrs(Inode file) {
    return Objects.requireNonNullElse(file.xattrs, Xattrs.NONE);
  }
}
