package io.regionfs.cli.cache;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.BucketAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/** Makes a cache and imports its origin. Leaves no cache that programs could not use. */
record CacheAdd(
    Importer importer,
    Path directory,
    boolean share,
    List<String> excluded,
    boolean writable,
    boolean immutable) {

  /**
   * @param origin a real path
   * @param keepLinks whether the user has asked for the links that lead out of the origin
   */
  int ofDirectory(Path origin, @Nullable Long user, boolean keepLinks) throws IOException {
    return amongEarlierFiles(() -> addDirectory(origin, user, keepLinks));
  }

  int ofBucket(BucketAddress address, BucketOptions options) throws IOException {
    return amongEarlierFiles(() -> addBucket(address, options));
  }

  private interface Adding {
    int run() throws IOException;
  }

  private int amongEarlierFiles(Adding adding) throws IOException {
    Optional<EarlierFiles> earlier =
        writable ? EarlierFiles.moveOutOf(directory, importer.err()) : Optional.empty();
    try {
      return adding.run();
    } finally {
      earlier.ifPresent(EarlierFiles::moveBack);
    }
  }

  private int addDirectory(Path origin, @Nullable Long user, boolean keepLinks) throws IOException {
    Long originInode = (Long) Files.getAttribute(origin, "unix:ino");
    Path inMount = Files.exists(directory) ? directory : directory.toAbsolutePath().getParent();
    boolean keeps =
        keepLinks || !CacheDirectory.admitsOtherUsers(MountedPath.ofDirectory(inMount).path());
    CacheDirectory cache =
        begin(
            origin.toString(),
            inode ->
                new CacheMessages.Add(
                    inode,
                    origin.toString(),
                    user,
                    share ? true : null,
                    null,
                    keeps ? true : null,
                    originInode));
    CacheRefresh refresh = new CacheRefresh(importer, cache.top());
    CacheMessages.Import done = refresh.await();
    String cure = done.commonParent() == null ? "" : ": " + cure(origin, done.commonParent());
    if (!cure.isEmpty() && !keepLinks && done.files() == 0 && done.failed() == 0) {
      throw undo(
          cache,
          "%s has only symbolic links that lead out of it, which %s would accept%s"
              .formatted(
                  origin, importer.ownsCluster() ? "--cache-keep-links" : "--keep-links", cure));
    }
    if (done.linksOut() != null) {
      warn(
          "%s out of %s, and %s%s"
              .formatted(
                  CountFormat.of(done.linksOut(), "symbolic link leads", "symbolic links lead"),
                  origin,
                  keeps ? "the targets are not cached" : "the cache lacks the targets",
                  cure));
    }
    return refresh.report(done, false);
  }

  private String cure(Path origin, String commonParent) {
    Path whole = Path.of(commonParent);
    if (whole.getNameCount() < 2) {
      return "to have the targets in memory, copy them with 'cp -rL'";
    }
    return "to cache the targets, and find the links in %s, add the directory above instead: %s"
        .formatted(
            directory.resolve(whole.relativize(origin)),
            importer.ownsCluster()
                ? CommandHints.command("run", "--cache", directory + "=" + whole)
                : CommandHints.command("cache", "add", whole, directory));
  }

  private int addBucket(BucketAddress address, BucketOptions options) throws IOException {
    BucketOptions.Access access = options.resolve();
    AccessKeys keys = access.keys().current();
    var bucket = new CacheMessages.BucketAccess(access.endpoint(), keys, access.anyRegion());
    CacheDirectory cache =
        begin(
            address + " at " + access.endpoint(),
            inode ->
                new CacheMessages.Add(
                    inode, address.toString(), null, share ? true : null, bucket));
    if (!keys.equals(AccessKeys.NONE)) {
      CacheLogin login = new CacheLogin(options.profile(), !keys.signs());
      if (importer.ownsCluster()) {
        login.beginInThisProcess(cache.top(), keys);
      } else {
        login.begin(cache.top(), keys);
      }
    }
    CacheRefresh refresh = new CacheRefresh(importer, cache.top());
    CacheMessages.Import done = refresh.await();
    if (done.failed() == 0 && done.listed() == null) {
      warn(
          "no key%s begins with %s/: check the prefix, which has to name a directory"
              .formatted(excluded.isEmpty() ? "" : " that --exclude leaves", address));
    }
    if (done.failed() > 0 && done.added() == 0) {
      throw undo(cache, done.remarks().get(done.remarks().size() - 1));
    }
    return refresh.report(done, false);
  }

  /** The daemon answers only when it has reached the origin, or has given up. */
  private CacheDirectory begin(String origin, LongFunction<CacheMessages.Add> request)
      throws IOException {
    CacheDirectory cache;
    long seconds = CacheRefresh.SILENCE.toSeconds();
    try (ScheduledThreadPoolExecutor timer = DaemonThreads.timer("origin-wait")) {
      Future<?> _ =
          timer.scheduleWithFixedDelay(
              () -> warn(TerminalText.escape("waiting for " + origin)),
              seconds,
              seconds,
              TimeUnit.SECONDS);
      cache = CacheDirectory.begin(directory, request);
    }
    try {
      cache.addOptions(excluded, writable, immutable);
    } catch (CommandException e) {
      throw undo(cache, String.valueOf(e.getMessage()));
    }
    return cache;
  }

  private CommandException undo(CacheDirectory cache, String why) throws IOException {
    var _ = cache.remove(importer.err());
    return new CommandException(TerminalText.escape(directory + " was not added: " + why));
  }

  private void warn(String text) {
    importer.err().println(text);
    importer.err().flush();
  }
}
