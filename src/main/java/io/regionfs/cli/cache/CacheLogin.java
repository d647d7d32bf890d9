package io.regionfs.cli.cache;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.cli.process.ThisProgram;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.BucketException;
import io.regionfs.net.s3.UserProfile;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives the user's keys to the cache of a bucket. A process of the user then renews them, so that
 * no node reads a profile or runs a {@code credential_process}. That process also gives them to a
 * node that has restarted. It ends with the cache or the mount, or at the next login.
 *
 * @param profile of the option
 * @param unsigned whether there are no keys, but only the password of a proxy
 */
public record CacheLogin(@Nullable String profile, boolean unsigned) {
  static final String UNSIGNED = "--no-sign-request";

  /** Has the values DIRECTORY:ID:SESSION of a {@link CacheMessages.Login}. */
  public static final String RENEW = "--renew";

  private static final Logger LOG = LoggerFactory.getLogger(CacheLogin.class);
  private static final Duration PAUSE = Duration.ofSeconds(2);
  private static final Duration LONGEST_REST = Duration.ofSeconds(6);
  private static final List<String> PATH_VARIABLES =
      List.of("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE");

  AccessKeys.Source keys() throws BucketException {
    UserProfile user = new UserProfile(profile);
    return unsigned ? user.unsigned() : user;
  }

  /** Returns the value for {@link #RENEW}. */
  private static String logIn(MountedPath top, AccessKeys keys) {
    long inode = top.inode();
    CacheMessages.LoggedIn login =
        top.node()
            .control()
            .ask(ControlCommand.CACHE_LOGIN, new CacheMessages.Login(inode, null, 0L, keys));
    return inode + ":" + login.id() + ":" + login.session();
  }

  /** For a process that lives as long as the mount: a thread renews the keys. */
  void beginInThisProcess(MountedPath top, AccessKeys keys) throws IOException {
    String values = logIn(top, keys);
    AccessKeys.Source user = keys();
    DaemonThreads.start(
        () -> {
          try {
            renew(top.node().mountPoint(), values, user);
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the process ends
          }
        },
        "cache-login");
  }

  void begin(MountedPath top, AccessKeys keys) throws IOException {
    List<String> words = new ArrayList<>(ThisProgram.words());
    words.addAll(List.of("cache", "login", RENEW + "=" + logIn(top, keys)));
    words.add(BackgroundProcess.OPTION); // so 'run' does not take it for a leftover of its command
    if (unsigned) {
      words.add(UNSIGNED);
    }
    if (profile != null) {
      words.add("--profile=" + profile);
    }
    words.add(top.node().mountPoint().toString());
    ProcessBuilder builder =
        new ProcessBuilder(words)
            .directory(new File("/"))
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    for (String name : PATH_VARIABLES) {
      builder
          .environment()
          .computeIfPresent(
              name,
              (key, path) ->
                  path.isEmpty() || path.startsWith("~") ? path : new File(path).getAbsolutePath());
    }
    try (InputStream untilReady =
        builder.redirectInput(new File("/dev/null")).start().getInputStream()) {
      if (untilReady.readAllBytes().length == 0) {
        throw new CommandException(
            "the process that renews the keys has not started: check REGIONFS_JAVA_OPTS and your limits");
      }
    }
  }

  /** The work of the process in the background. */
  void renew(Path mountPoint, String values) throws IOException, InterruptedException {
    AccessKeys.Source user = keys();
    BackgroundProcess.ready("");
    renew(mountPoint, values, user);
  }

  private static void renew(Path mountPoint, String values, AccessKeys.Source user)
      throws InterruptedException {
    String[] parts = values.split(":", 3);
    long session = Long.parseLong(parts[2]);
    for (Thread.sleep(PAUSE.toMillis());
        MountTable.now().isRegionFs(mountPoint);
        Thread.sleep(PAUSE.toMillis())) {
      long start = System.nanoTime();
      try {
        CacheMessages.Login login =
            new CacheMessages.Login(Long.parseLong(parts[0]), parts[1], session, user.current());
        if (MountedPath.nodeAbove(mountPoint)
                .control()
                .ask(ControlCommand.CACHE_LOGIN, login)
                .session()
            != session) {
          return;
        }
      } catch (BucketException | CommandException e) {
        // When the former keys expire, the nodes ask for 'cache login', which shows the cause.
        LOG.debug("The keys are not renewed: {}", e.getMessage());
        // An attempt may have run 'aws', which takes a processor for a second.
        TimeUnit.NANOSECONDS.sleep(
            Math.min(LONGEST_REST.toNanos(), 10 * (System.nanoTime() - start)));
      }
    }
  }
}
