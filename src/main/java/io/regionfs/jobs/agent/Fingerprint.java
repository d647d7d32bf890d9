package io.regionfs.jobs.agent;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Tells whether hosts see the same directory under one path.
 *
 * @param names a hash of its entries
 * @param modified in nanoseconds since 1970
 */
public record Fingerprint(String names, long modified, long inode) {
  public static Fingerprint of(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) { // which refreshes the times of NFS, too
      String names = entries.map(Path::toString).sorted().collect(Collectors.joining("\0"));
      FileStat stat = AtSyscalls.stat(RawNames.of(directory) + "/.");
      return new Fingerprint(
          UUID.nameUUIDFromBytes(names.getBytes(StandardCharsets.UTF_8)).toString(),
          stat.modifiedNanos(),
          stat.inode());
    }
  }

  /**
   * Whether this is a look at the directory that another host has seen before and afterwards. One
   * that is busy has other entries at each look. Not all filesystems have the same inode numbers on
   * all hosts.
   */
  public boolean isBetween(Fingerprint before, Fingerprint after) {
    return isAlike(before)
        || isAlike(after)
        || (!before.isAlike(after)
            && inode == before.inode
            && before.modified <= modified
            && modified <= after.modified);
  }

  private boolean isAlike(Fingerprint other) {
    return names.equals(other.names) && modified == other.modified;
  }
}
