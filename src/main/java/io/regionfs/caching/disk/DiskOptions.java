package io.regionfs.caching.disk;

import java.nio.file.Path;

/**
 * Where a host keeps pieces on its disk.
 *
 * @param directory absolute, as the user has named it
 * @param mostBytes 0: half of the space and inodes that other files leave
 */
public record DiskOptions(Path directory, long mostBytes) {}
