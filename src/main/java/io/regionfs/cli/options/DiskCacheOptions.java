package io.regionfs.cli.options;

import io.regionfs.base.model.UserInput;
import io.regionfs.caching.disk.DiskOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for the disk beneath caches. What is wrong is an IllegalArgumentException. */
public final class DiskCacheOptions {
  /** A piece with its header has to fit. */
  private static final long LEAST_BYTES = 4 << 20;

  @Option(
      names = "--disk-cache",
      paramLabel = "DIR",
      description =
          "A directory on the host's own disk. Data that caches load from their origins is also"
              + " kept there, for later epochs and jobs. Default: the data is cached only in memory.")
  private @Nullable Path directory;

  @Option(
      names = "--disk-cache-size",
      paramLabel = "SIZE",
      description =
          "The maximum size of the disk cache, such as 500G. Default: half of the disk space"
              + " that other files do not use.")
  private @Nullable String size;

  public boolean isGiven() {
    return directory != null;
  }

  /** Null if there is to be no disk. Does not touch it. */
  public @Nullable DiskOptions request(Path mountPoint) {
    if (directory == null) {
      if (size != null) {
        throw new IllegalArgumentException("--disk-cache-size needs --disk-cache DIR");
      }
      return null;
    }
    Path absolute = directory.toAbsolutePath().normalize();
    if (absolute.startsWith(mountPoint)) {
      throw new IllegalArgumentException(
          "--disk-cache is within the mount: name a directory on a local disk");
    }
    long bytes = size == null ? 0 : UserInput.size(size);
    if (size != null && bytes < LEAST_BYTES) {
      throw new IllegalArgumentException(
          "--disk-cache-size " + size + " is less than 4M: write a unit, as in 500G");
    }
    return new DiskOptions(absolute, bytes);
  }

  /** The same as words for {@code mount -o}. */
  public List<String> asMountOptions(Path mountPoint) {
    DiskOptions asked = request(mountPoint);
    List<String> words = new ArrayList<>();
    if (asked != null) {
      if (asked.directory().toString().contains("\"")) {
        throw new IllegalArgumentException("--disk-cache takes no path with a double quote");
      }
      words.add("disk-cache=\"" + asked.directory() + "\"");
      if (asked.mostBytes() != 0) {
        words.add("disk-cache-size=" + asked.mostBytes());
      }
    }
    return words;
  }
}
