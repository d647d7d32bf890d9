package io.regionfs.archive;

import io.regionfs.posix.FileStat;

/** What all names of one file have in common. */
record FileIdentity(long filesystem, long inode) {
  static FileIdentity of(FileStat stat) {
    return new FileIdentity(stat.filesystem(), stat.inode());
  }
}
