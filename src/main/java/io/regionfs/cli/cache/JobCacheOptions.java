package io.regionfs.cli.cache;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.jobs.Staging;
import io.regionfs.net.s3.BucketAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code run} for caches. They are those of {@code cache add}, with a prefix. */
public final class JobCacheOptions {
  @Option(
      names = "--cache",
      paramLabel = "SUBDIR=ORIGIN",
      description =
          "Cache ORIGIN, which is a directory or s3://BUCKET/PREFIX, in the directory SUBDIR of"
              + " the filesystem. Files are loaded when the command reads them: see 'regionfs cache"
              + " add'. Can be repeated.")
  private List<String> pairs = new ArrayList<>();

  @Option(
      names = "--cache-exclude",
      paramLabel = "GLOB",
      description = "Leave out these names or paths of the origins. Can be repeated.")
  private List<String> excluded = new ArrayList<>();

  @Option(
      names = "--cache-writable",
      description =
          "Let the command change the caches like private copies. The origins never change, but --persist and --stage-out copy the new and changed files.")
  private boolean writable;

  @Option(
      names = "--cache-immutable",
      description =
          "Promise that the contents of the origins' files never change. Later jobs can then"
              + " reuse the disk cache, even if an origin cannot distinguish two files with the same"
              + " size and times.")
  private boolean immutable;

  @Option(
      names = "--cache-keep-links",
      description =
          "Keep symbolic links that lead out of an origin, even if other users can access the"
              + " mount.")
  private boolean keepLinks;

  @Option(
      names = "--cache-share",
      description = "Let other users read the caches: see --share in 'regionfs cache add'.")
  private boolean share;

  @Option(
      names = "--cache-user",
      paramLabel = "NAME|UID",
      description = "For root: read the origins with the permissions of this user.")
  private @Nullable String user;

  /** Whether a cache needs the options of buckets. */
  public boolean hasBucket() {
    return origins().anyMatch(BucketAddress::isOne);
  }

  private Stream<String> origins() {
    return pairs.stream().map(pair -> pair.replaceFirst("[^=]*=", ""));
  }

  /**
   * Returns the origins by directory: addresses of buckets, and real paths.
   *
   * @param persisted the directories of {@code --persist}
   * @throws IllegalArgumentException for what is wrong, before any host is asked
   */
  Map<Path, String> plan(String mountPoint, List<Path> persisted) throws IOException {
    if (pairs.isEmpty()
        && (writable || immutable || share || keepLinks || user != null || !excluded.isEmpty())) {
      throw new IllegalArgumentException("the options for caches need --cache SUBDIR=ORIGIN");
    }
    if (user != null && hasBucket()) {
      throw new IllegalArgumentException(
          "a bucket is read with the keys of whoever adds it: run this as that user, without --cache-user");
    }
    if (keepLinks && origins().allMatch(BucketAddress::isOne)) {
      throw new IllegalArgumentException("a bucket has no links: leave out --cache-keep-links");
    }
    var unusedPatterns = new Exclusions(excluded);
    var unusedUser = userNumber();
    Map<Path, String> origins = new LinkedHashMap<>();
    for (String pair : pairs) {
      String[] parts = pair.split("=", 2);
      Path directory = Path.of(mountPoint).resolve(parts[0]).normalize();
      if (parts.length < 2
          || parts[1].isEmpty()
          || !directory.startsWith(mountPoint)
          || directory.equals(Path.of(mountPoint))) {
        throw new IllegalArgumentException(
            "--cache takes a directory in %s and an origin, such as inputs=/nfs/datasets/imagenet"
                .formatted(mountPoint));
      }
      Stream<Path> apart = writable ? Stream.of() : persisted.stream();
      for (Path other : Stream.concat(apart, origins.keySet().stream()).toList()) {
        if (overlap(directory, other)) {
          throw new IllegalArgumentException(
              "--cache %s overlaps %s of %s: give it a directory of its own"
                  .formatted(pair, other, origins.containsKey(other) ? "--cache" : "--persist"));
        }
      }
      origins.put(directory, origin(parts[1], mountPoint));
    }
    return origins;
  }

  static boolean overlap(Path one, Path other) {
    return one.startsWith(other) || other.startsWith(one);
  }

  private static String origin(String text, String mountPoint) throws IOException {
    if (BucketAddress.isOne(text)) {
      var _ = BucketAddress.parse(text);
      return text;
    }
    if (text.matches("\\w+://.*")) {
      throw new IllegalArgumentException(
          "an origin is a directory or s3://BUCKET/PREFIX: name the server with --endpoint-url");
    }
    Path given = UserInput.path(text);
    var _ = Staging.directory("--cache", given, mountPoint);
    Path real = given.toRealPath();
    if (!Files.isDirectory(real)) {
      throw new IllegalArgumentException("the origin of --cache is not a directory: " + text);
    }
    return real.toString();
  }

  private @Nullable Long userNumber() {
    return user == null ? null : CacheCommand.numberOf(user);
  }

  /** Makes one cache of the {@link #plan}, and returns when its origin is imported. */
  void add(Importer importer, Path directory, String origin, BucketOptions buckets)
      throws IOException {
    Path parent = Objects.requireNonNull(directory.getParent());
    if (!Files.isDirectory(parent)) {
      Files.createDirectories(parent);
    }
    CacheAdd add = new CacheAdd(importer, directory, share, excluded, writable, immutable);
    var _ =
        BucketAddress.isOne(origin)
            ? add.ofBucket(BucketAddress.parse(origin), buckets)
            : add.ofDirectory(Path.of(origin), userNumber(), keepLinks);
  }
}
