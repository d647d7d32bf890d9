package io.regionfs.client.nio;

import io.regionfs.base.posix.LibC;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.StandardOpenOption;
import java.util.EnumSet;
import java.util.Objects;
import java.util.Set;

/** How a channel opens its file. SPARSE needs nothing, because all files are sparse. */
record OpenMode(Set<StandardOpenOption> options, boolean noFollow) {

  /** The rules for combinations are those of the JDK. */
  static OpenMode of(Set<? extends OpenOption> given) {
    EnumSet<StandardOpenOption> options = EnumSet.noneOf(StandardOpenOption.class);
    boolean noFollow = false;
    for (OpenOption option : given) {
      if (option instanceof StandardOpenOption standard) {
        options.add(standard);
      } else if (option == LinkOption.NOFOLLOW_LINKS) {
        noFollow = true;
      } else {
        Objects.requireNonNull(option);
        throw new UnsupportedOperationException(option + " not supported");
      }
    }
    boolean appends = options.contains(StandardOpenOption.APPEND);
    if (appends) {
      options.add(StandardOpenOption.WRITE);
    }
    if (!options.contains(StandardOpenOption.WRITE)) {
      options.add(StandardOpenOption.READ);
    }
    if (appends && options.contains(StandardOpenOption.READ)) {
      throw new IllegalArgumentException("READ + APPEND not allowed");
    }
    if (appends && options.contains(StandardOpenOption.TRUNCATE_EXISTING)) {
      throw new IllegalArgumentException("APPEND + TRUNCATE_EXISTING not allowed");
    }
    return new OpenMode(options, noFollow);
  }

  private boolean has(StandardOpenOption option) {
    return options.contains(option);
  }

  boolean reads() {
    return has(StandardOpenOption.READ);
  }

  boolean writes() {
    return has(StandardOpenOption.WRITE);
  }

  boolean appends() {
    return has(StandardOpenOption.APPEND);
  }

  boolean createsNew() {
    return writes() && has(StandardOpenOption.CREATE_NEW);
  }

  boolean creates() {
    return createsNew() || (writes() && has(StandardOpenOption.CREATE));
  }

  boolean truncates() {
    return writes() && has(StandardOpenOption.TRUNCATE_EXISTING);
  }

  boolean deletesOnClose() {
    return has(StandardOpenOption.DELETE_ON_CLOSE);
  }

  /** Whether a link at the end of the path is followed. */
  boolean follows() {
    return !noFollow && !createsNew() && !deletesOnClose();
  }

  boolean isSync() {
    return writes() && (has(StandardOpenOption.SYNC) || has(StandardOpenOption.DSYNC));
  }

  /** Of open(2). */
  int flags() {
    int access = !writes() ? 0 : reads() ? LibC.O_RDWR : LibC.O_WRONLY;
    return truncates() ? access | LibC.O_TRUNC : access;
  }
}
