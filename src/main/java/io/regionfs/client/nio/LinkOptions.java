package io.regionfs.client.nio;

import java.nio.file.LinkOption;
import java.util.Objects;

/** Reads the options of methods that may follow a symbolic link at the end of a path. */
final class LinkOptions {
  private LinkOptions() {}

  static boolean noFollow(LinkOption... options) {
    boolean noFollow = false;
    for (LinkOption option : options) {
      noFollow |= Objects.requireNonNull(option) == LinkOption.NOFOLLOW_LINKS;
    }
    return noFollow;
  }
}
