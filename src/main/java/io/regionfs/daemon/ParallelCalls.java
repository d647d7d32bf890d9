package io.regionfs.daemon;

import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.daemon.admin.CommandException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Makes the calls of a command to several hosts at the same time. */
final class ParallelCalls {
  private ParallelCalls() {}

  /**
   * Returns the results in the order of the calls.
   *
   * @param most how many calls are under way at a time
   */
  static <T> List<T> run(Environment environment, int most, List<Supplier<T>> calls) {
    try (Workers threads = new Workers(environment, "command-calls", most)) {
      List<CompletableFuture<T>> results =
          calls.stream().map(call -> CompletableFuture.supplyAsync(call, threads)).toList();
      environment.await(CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new)));
      return results.stream().map(CompletableFuture::join).toList();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException("the mount is ending", e);
    }
  }
}
