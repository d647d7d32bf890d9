package io.regionfs.cli.cache;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import picocli.CommandLine.Model.CommandSpec;

/**
 * The caches of {@code run --cache}. A thread of its own imports each origin, so that the caller
 * can load checkpoints meanwhile. For one thread.
 */
public final class JobCaches implements AutoCloseable {
  private final JobCacheOptions options;
  private final Map<Path, String> origins;
  private final boolean overlapsPersisted;
  private final List<Future<?>> imports = new ArrayList<>();

  /**
   * @param persisted the directories of {@code --persist}
   * @throws IllegalArgumentException if the options are wrong
   * @throws IOException if an origin cannot be reached
   */
  public JobCaches(JobCacheOptions options, String mountPoint, List<Path> persisted)
      throws IOException {
    this.options = options;
    this.origins = options.plan(mountPoint, persisted);
    this.overlapsPersisted =
        origins.keySet().stream()
            .anyMatch(
                cache -> persisted.stream().anyMatch(one -> JobCacheOptions.overlap(cache, one)));
  }

  /** Waits for the imports if checkpoints are to be loaded into a cache. */
  public void awaitImportsBeforeLoad() throws InterruptedException {
    if (overlapsPersisted) {
      awaitImports();
    }
  }

  public boolean isEmpty() {
    return origins.isEmpty();
  }

  /** Returns at once. This host must have its mount. */
  public void beginImports(BucketOptions buckets, CommandSpec command) {
    Importer importer =
        new Importer(
            command.commandLine().getErr(), (done, line) -> Reporters.of(command).say(line), true);
    origins.forEach((directory, origin) -> {
      FutureTask<Boolean> task =
          new FutureTask<>(() -> {
            options.add(importer, directory, origin, buckets);
            return true;
          });
      imports.add(task);
      DaemonThreads.start(task, "cache-import");
    });
  }

  /**
   * @throws CommandException if the command must not start
   */
  public void awaitImports() throws InterruptedException {
    for (Future<?> one : imports) {
      try {
        one.get();
      } catch (ExecutionException e) {
        throw new CommandException("the command was not started: " + reason(e), e);
      }
    }
  }

  private static String reason(ExecutionException failure) {
    Throwable cause = Objects.requireNonNull(failure.getCause());
    if (cause instanceof IOException io) {
      return DefaultDirectories.explain(io);
    }
    return cause instanceof CommandException ? "" + cause.getMessage() : "internal error: " + cause;
  }

  @Override
  public void close() {
    imports.forEach(one -> one.cancel(true));
  }
}
