package io.regionfs.cli.options;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.caching.disk.DiskDirectory;
import io.regionfs.caching.disk.Medium;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.doctor.Finding;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Whether a directory suits {@code --disk-cache}. It changes nothing, and does not wait for a hung
 * disk.
 */
public final class DiskCacheCheck {
  private static final String NAME = "disk cache";
  private static final int PATIENCE_SECONDS = 3;

  private DiskCacheCheck() {}

  /** A wrong kind of filesystem fails. A disk that does not work only costs speed. */
  public static Finding examine(Path directory) throws InterruptedException {
    FutureTask<Finding> check = new FutureTask<>(() -> examineNow(directory));
    Thread thread = new Thread(check, "disk-check");
    thread.setDaemon(true);
    thread.start();
    try {
      return check.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      return unusable(directory, "it does not answer");
    } catch (ExecutionException e) {
      return unusable(directory, e.getCause() == null ? null : e.getCause().getMessage());
    }
  }

  private static Finding examineNow(Path directory) throws IOException {
    Optional<String> refusal = Medium.ofThisHost().refusal(directory);
    if (refusal.isPresent()) {
      return new Finding(
          NAME,
          Finding.Verdict.FAIL,
          directory + " " + refusal.get(),
          "give --disk-cache a directory on a disk of this host");
    }
    DiskDirectory.Examined examined = DiskDirectory.examine(directory);
    if (examined.exposed() != null) {
      return Finding.warn(
          NAME,
          "other users have access to " + examined.exposed(),
          "give it mode 700, as a mount does when it uses the directory");
    }
    return Finding.ok(NAME, directory + ", " + SizeFormat.format(examined.freeBytes()) + " free");
  }

  private static Finding unusable(Path directory, @Nullable String why) {
    return Finding.warn(
        NAME,
        "nothing can be kept in " + directory + " (" + why + ")",
        "give --disk-cache a directory of yours on a working disk");
  }

  /**
   * @throws CommandException if the directory is refused
   */
  public static void beforeMount(Path directory, Consumer<String> warn)
      throws InterruptedException {
    Finding finding = examine(directory);
    String text = finding.found() + ": " + finding.advice();
    if (finding.verdict() == Finding.Verdict.FAIL) {
      throw new CommandException(text);
    } else if (finding.verdict() == Finding.Verdict.WARN) {
      warn.accept(text);
    }
  }
}
