package io.regionfs.daemon.options;

import java.util.Locale;

/** Whether lent memory consists of huge pages. */
public enum HugePageUse {
  /**
   * Small pages. A background thread turns densely used ranges into huge pages, if this process may
   * do that.
   */
  AUTO,
  /** Huge pages only: even the first byte of a sparse file takes a whole one. */
  ALWAYS,
  /** Small pages only. */
  NEVER;

  /**
   * The huge-page policy for the node's own tmpfs. Source: tmpfs(5), option huge.
   *
   * @param found the policy of the filesystem that the user chose
   */
  public String policy(String found) {
    return switch (this) {
      // With "advise", the kernel makes huge pages only where the node asks for them.
      case AUTO -> found.equals("never") ? "advise" : found;
      case ALWAYS -> "always";
      case NEVER -> "never";
    };
  }

  String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
