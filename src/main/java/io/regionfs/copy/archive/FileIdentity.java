package io.regionfs.copy.archive;

import io.regionfs.base.posix.FileStat;

/** What all names of one file have in common. */
public record FileIdentity(long filesystem, long inode) {
  public static FileIdentity of(FileStat stat) {
    return new FileIdentity(stat.filesystem(), stat.inode());
  }
}
