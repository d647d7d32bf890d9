package io.regionfs.cli.cache;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.threads.Backoff;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.ProgressLine;
import java.io.PrintWriter;
import java.time.Duration;

/** Has a host import the tree of a cache, shows how far it is, and reports the result. */
record CacheRefresh(Importer importer, MountedPath top) {
  private static final Backoff BACKOFF = Backoff.ofMillis(10, 250);
  static final Duration SILENCE = Duration.ofSeconds(10);

  /**
   * @param changes whether to say what has changed
   * @throws CommandException if a part of the origin could not be examined
   */
  int run(boolean changes) {
    return report(await(), changes);
  }

  int report(CacheMessages.Import done, boolean changes) {
    PrintWriter err = importer.err();
    done.remarks().forEach(err::println);
    long untold = done.leftOut() + done.failed() - done.remarks().size();
    if (untold > 0) {
      err.println("and " + CountFormat.format(untold) + " more");
    }
    if (done.restricted() != null && !changes && CacheDirectory.admitsOtherUsers(top.path())) {
      err.println(
          "some users cannot reach "
              + done.restricted()
              + ", so the cache refuses them too. "
              + (importer.ownsCluster() ? "--cache-share" : "'cache add --share'")
              + " would admit them");
    }
    if (done.unidentified() != null) {
      err.println(unidentified(done.unidentified(), changes));
    }
    if (done.hiddenChanges() != null) {
      warnOf(done.hiddenChanges(), err);
    }
    err.flush();
    String shown =
        done.failed() > 0
            ? top.path() + " shows only a part of " + done.origin()
            : top.path() + " shows " + done.origin() + ": " + amount(done);
    String changed =
        "; %s added, %s replaced, %s removed"
            .formatted(
                CountFormat.format(done.added()),
                CountFormat.format(done.replaced()),
                CountFormat.format(done.removed()));
    importer.result().accept(done, changes ? shown + changed : shown);
    if (done.failed() > 0) {
      throw new CommandException(
          "a part of "
              + done.origin()
              + " was not imported: fix the cause above, "
              + (importer.ownsCluster()
                  ? "or leave that part out with --cache-exclude"
                  : "then run 'regionfs cache refresh'"));
    }
    return ExitCodes.DONE;
  }

  private static void warnOf(CacheMessages.HiddenChanges hidden, PrintWriter err) {
    err.println(
        ("warning: the cache hides the origin's changes to %s that a program had opened for"
                + " writing, locked, changed or removed. To get the new version, copy it from the"
                + " origin with 'cp -a':")
            .formatted(CountFormat.files(hidden.count())));
    hidden.paths().forEach(path -> err.println("  " + path));
    if (hidden.count() > hidden.paths().size()) {
      err.println("  and " + CountFormat.format(hidden.count() - hidden.paths().size()) + " more");
    }
  }

  private String unidentified(String file, boolean refreshes) {
    return ("the origin cannot tell %s from another file with the same size and times, so %s."
            + " If the origin never changes, %s")
        .formatted(
            file,
            refreshes
                ? "such files may be loaded again"
                : "the disk cache does not keep such files for later jobs",
            importer.ownsCluster() ? "give --cache-immutable" : "add the cache with --immutable");
  }

  private static String found(CacheMessages.Import state) {
    return state.files() == 0 && state.listed() != null
        ? CountFormat.format(state.listed()) + " keys listed"
        : amount(state) + " found";
  }

  private static String amount(CacheMessages.Import state) {
    return CountFormat.files(state.files()) + " with " + SizeFormat.format(state.bytes());
  }

  CacheMessages.Import await() {
    PrintWriter err = importer.err();
    long directory = top.inode();
    CacheMessages.Import state = ask(directory, 0);
    long advancedAt = System.nanoTime();
    try (ProgressLine progress = new ProgressLine(err)) {
      for (int polls = 1; !state.finished(); polls++) {
        sleep(BACKOFF.pause(polls).toMillis());
        CacheMessages.Import now = ask(directory, state.host());
        if (!now.equals(state)) {
          advancedAt = System.nanoTime();
          progress.show(() -> found(now));
        } else if (System.nanoTime() - advancedAt > SILENCE.toNanos()) {
          advancedAt = System.nanoTime();
          progress.note(
              "waiting for "
                  + now.origin()
                  + (importer.ownsCluster() ? "" : "; the import goes on if you interrupt this"));
        }
        state = now;
      }
    }
    return state;
  }

  private CacheMessages.Import ask(long directory, long host) {
    return top.node()
        .control()
        .ask(ControlCommand.CACHE_REFRESH, new CacheMessages.Refresh(directory, host));
  }

  private static void sleep(long millis) {
    try {
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      throw new CommandException("interrupted", e);
    }
  }
}
