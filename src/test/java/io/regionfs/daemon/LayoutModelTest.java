package io.regionfs.daemon;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.TimedOut;
import io.regionfs.threads.DaemonThreads;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random operations on files of all layouts, one at a time and from all hosts, while files move and
 * hosts end. The files are compared with arrays of bytes, and all memory is counted.
 *
 * <p>A seed chooses the {@link LayoutModel.Setting} and the steps. The nodes' own threads, and
 * their choice among equally empty hosts, may differ from run to run. {@code -Dregionfs.seed=7,39}
 * repeats these seeds; {@code -Dregionfs.seeds=320} runs each setting ten times.
 */
class LayoutModelTest {
  private static final int STEPS = Integer.getInteger("regionfs.steps", 60);
  private static final Duration TICK = Duration.ofMillis(50);
  private static final Duration STEP_DEADLINE = Duration.ofSeconds(45);

  static LongStream seeds() {
    String chosen = System.getProperty("regionfs.seed");
    if (chosen != null) {
      return Arrays.stream(chosen.split(",")).mapToLong(Long::parseLong);
    }
    long count = Long.getLong("regionfs.seeds", Rounds.of(0, 128));
    return count > 0 ? LongStream.range(0, count) : LongStream.of(3, 8, 13, 17, 22, 28);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  @Timeout(300)
  void filesAgreeWithTheModel(long seed, @TempDir Path directory) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster()) {
      LayoutModel model = new LayoutModel(cluster, directory, seed);
      runAll(cluster, seed, model::step, model::finish, model.steps());
    }
  }

  /** The settings of copies, stripes and the quota count. */
  static LongStream seedsOfEviction() {
    boolean chosen =
        System.getProperty("regionfs.seed") != null
            || Long.getLong("regionfs.seeds", Rounds.of(0, 1)) > 0;
    return chosen ? seeds() : LongStream.of(3, 4);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seedsOfEviction")
  @Timeout(300)
  void onlyFilesThatMayGoAreEvicted(long seed, @TempDir Path directory) throws Exception {
    try (InProcessCluster cluster = new InProcessCluster()) {
      EvictionModel model = new EvictionModel(cluster, directory, seed);
      runAll(cluster, seed, model::step, model::finish, model.steps());
    }
  }

  private static void runAll(
      InProcessCluster cluster, long seed, Step step, Step finish, List<String> steps)
      throws InterruptedException {
    try {
      for (int i = 0; i < STEPS; i++) {
        run(cluster, step);
      }
      run(cluster, finish);
    } catch (ExecutionException e) {
      Throwable cause = Objects.requireNonNull(e.getCause());
      String report = report(seed, steps, cause);
      AssertionError failure =
          cause instanceof TimedOut ? new TimedOut(report) : new AssertionError(report);
      failure.addSuppressed(cause);
      throw failure;
    }
  }

  private interface Step {
    void run() throws Exception;
  }

  /** Moves the clock while a step waits, as it may wait for a lease to end. */
  private static void run(InProcessCluster cluster, Step step)
      throws ExecutionException, InterruptedException {
    FutureTask<Boolean> task =
        new FutureTask<>(
            () -> {
              step.run();
              return true;
            });
    Thread thread = DaemonThreads.named("model-step").newThread(task);
    thread.start();
    for (long tick = 0; tick < STEP_DEADLINE.dividedBy(TICK); tick++) {
      try {
        task.get(TICK.toMillis(), TimeUnit.MILLISECONDS);
        return;
      } catch (TimeoutException e) {
        cluster.advanceClock(TICK);
      }
    }
    TimedOut late = new TimedOut("the step still waits");
    late.setStackTrace(thread.getStackTrace());
    thread.interrupt();
    try {
      task.get(1, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      late.addSuppressed(e); // says for what it has waited
    }
    throw new ExecutionException(late);
  }

  private static String report(long seed, List<String> steps, Throwable failure) {
    return "-Dregionfs.seed=%d, %s: %s%nafter these steps:%n  %s"
        .formatted(seed, LayoutModel.Setting.of(seed), failure, String.join("\n  ", steps));
  }
}
