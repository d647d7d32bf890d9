package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Turns a second job away from a target. Each writer has a key there, and objects to the keys of
 * newcomers. A dead one does not object. This only chooses the winner: the commit of a manifest
 * still fences a writer that was taken for dead.
 */
public final class Claim implements AutoCloseable {
  public static final Duration PATIENCE = Duration.ofSeconds(12);
  private static final String PREFIX = TargetKeys.PLANS + "writer-";
  private static final String OBJECTION = ".refused";
  private static final Pattern KEY = Pattern.compile(PREFIX + "\\d+-\\p{XDigit}{16}");

  private final PersistTarget target;
  private final Path directory;
  private final Duration patience;
  private final String own = PREFIX + System.currentTimeMillis() + "-" + TargetKeys.random();
  private final ScheduledExecutorService timer = DaemonThreads.timer("persist-claim");
  private volatile boolean isAnnounced;

  /** Writers of the same directory share the target. It need not exist yet. */
  public Claim(PersistTarget target, Path directory, Duration patience) {
    this.target = target;
    this.directory = directory;
    this.patience = patience;
  }

  /** Returns when no writer of another directory has objected in time. */
  public void requireFree(Consumer<String> notes) throws IOException, InterruptedException {
    if (others(keys()).isEmpty()
        || Generation.newest(target)
            .flatMap(Generation::manifest)
            .filter(newest -> isOwn(newest.header().source()))
            .isPresent()) {
      return; // the writer of the newest generation is no newcomer
    }
    notes.accept(
        "asking for up to %d s whether the last writer of %s is alive"
            .formatted(patience.toSeconds(), target));
    announce();
    long deadline = System.nanoTime() + patience.toNanos();
    for (Set<String> keys = keys(); !others(keys).isEmpty(); keys = keys()) {
      if (keys.contains(own + OBJECTION)) {
        String[] holder =
            new String(target.read(own + OBJECTION).orElse(new byte[0]), UTF_8).split("\n", -1);
        if (isOwn(holder[0])) {
          return;
        }
        throw new RefusedException(
            "another job persists to %s (%s): stop it first, choose another target, or only read with 'regionfs load'",
            target, holder[holder.length - 1].replaceAll("\\p{Cc}", "?"));
      }
      if (System.nanoTime() - deadline > 0) {
        others(keys).forEach(this::remove);
        return;
      }
      object(keys, own); // of two that start together, the earlier wins
      Thread.sleep(patience.toMillis() / 24);
    }
  }

  /** Newcomers will wait for an objection. A full target must not keep a pass from making room. */
  public void announce() throws IOException {
    try {
      target.create(own, new byte[0]);
      isAnnounced = true;
    } catch (IOException e) {
      if (!PersistTarget.isFull(e)) {
        throw e;
      }
    }
  }

  /** Objects to all newcomers until this is closed. */
  public void hold() {
    long millis = patience.toMillis() / 6;
    var _ = timer.scheduleWithFixedDelay(this::answer, millis, millis, TimeUnit.MILLISECONDS);
  }

  private void answer() {
    try {
      Set<String> keys = keys();
      if (!keys.isEmpty() && !keys.contains(own) && !timer.isShutdown()) {
        announce(); // a newcomer has taken this process for dead
      }
      object(keys, "");
    } catch (IOException e) {
      return; // the passes report a target that fails
    }
  }

  private void object(Set<String> keys, String after) throws IOException {
    for (String other : others(keys)) {
      if (other.compareTo(after) > 0 && !keys.contains(other + OBJECTION)) {
        String host = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        String text = "%s\nprocess %d on %s".formatted(id(), ProcessHandle.current().pid(), host);
        target.create(other + OBJECTION, text.getBytes(UTF_8));
      }
    }
  }

  private boolean isOwn(String id) {
    return !id.isEmpty() && id.equals(id());
  }

  private String id() {
    try (Lineage lineage = new Lineage(directory)) {
      return lineage.id();
    } catch (IOException e) {
      return ""; // nobody shares a directory that is not there
    }
  }

  private Set<String> keys() throws IOException {
    return target.list(TargetKeys.PLANS).keySet();
  }

  private List<String> others(Set<String> keys) {
    return keys.stream().filter(key -> !key.equals(own) && KEY.matcher(key).matches()).toList();
  }

  private void remove(String key) {
    try {
      target.delete(key);
      target.delete(key + OBJECTION);
    } catch (IOException e) {
      return; // the next job waits a little longer
    }
  }

  @Override
  public void close() {
    timer.shutdown();
    if (isAnnounced) {
      isAnnounced = false;
      remove(own);
    }
  }
}
