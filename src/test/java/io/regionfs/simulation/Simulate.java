package io.regionfs.simulation;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

/** Called by scripts/simulate. */
public final class Simulate {
  /** A signal lets the present run end, which frees its memory. */
  private static final Lock RUN = new ReentrantLock(true);

  private Simulate() {}

  /** The first seed, then how many seeds or else for how many minutes; the other is 0. */
  public static void main(String[] arguments) throws IOException {
    Runtime.getRuntime().addShutdownHook(new Thread(RUN::lock));
    long first = Long.parseLong(arguments[0]);
    long most = Long.parseLong(arguments[1]);
    Duration time = Duration.ofMinutes(Long.parseLong(arguments[2]));
    long start = System.nanoTime();
    long told = start;
    long done = 0;
    long trace = 0;
    Duration simulated = Duration.ZERO;
    do {
      long seed = first + done++;
      Simulation.Outcome outcome;
      RUN.lock();
      try {
        outcome = Simulation.run(seed);
      } finally {
        RUN.unlock();
      }
      if (outcome.failure().isPresent()) {
        System.out.println(outcome.failure().get());
        System.out.println("To repeat it: scripts/simulate --seed " + seed);
        System.exit(1);
      }
      trace = 31 * trace + outcome.trace();
      simulated = simulated.plus(outcome.simulated());
      if (System.nanoTime() - told > Duration.ofSeconds(30).toNanos()) {
        told = System.nanoTime();
        System.err.println(done + " seeds so far");
      }
    } while (done < most || System.nanoTime() - start < time.toNanos());
    System.out.printf(
        "All is well: seeds %d to %d, %d s of the cluster's time in %d s, trace %x%n",
        first,
        first + done - 1,
        simulated.toSeconds(),
        Duration.ofNanos(System.nanoTime() - start).toSeconds(),
        trace);
  }
}
