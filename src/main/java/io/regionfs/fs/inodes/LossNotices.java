package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.processes.ProcessInspector;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Tells each process of this host once that a file has lost stores while it was a writer. The mark
 * cannot do that, because the first sync removes it. Nor can a descriptor: forked workers share
 * one, and a process may map a file through one and release through another.
 *
 * <p>Nobody knows whose stores a page had. So a process counts as a writer if it ran at the loss,
 * and either uses a descriptor that was open then, or it or its parent has opened one.
 *
 * <p>Thread-safe. Only a file that has had a loss costs a look at /proc.
 */
final class LossNotices {
  /** Beyond so many files, the oldest loss is forgotten. */
  private static final int MOST_FILES = 10_000;

  private final Environment environment;
  private final AtomicLong count = new AtomicLong();
  private final Map<InodeId, Loss> losses = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private final SequencedMap<InodeId, Loss> byAge = new LinkedHashMap<>();

  /** An open for writing. Compared by identity. */
  static final class Writer {
    private final int opener;
    private final long earlierLosses;
    private volatile int process;

    private Writer(int opener, long earlierLosses) {
      this.opener = opener;
      this.earlierLosses = earlierLosses;
    }

    private int process() {
      if (process == 0) {
        process = processOf(opener);
      }
      return process;
    }
  }

  /**
   * The last loss of a file. A party is the id of a process or thread, or the {@link Writer} of a
   * caller that this node does not see.
   *
   * @param openers the processes that had opened the file for writing
   * @param settled the parties that were told, or need not be
   * @param refused the parties whose release has failed because of the mark
   */
  private record Loss(
      FsException error,
      long number,
      long nanos,
      Set<Integer> openers,
      Set<Object> settled,
      Set<Object> refused) {}

  LossNotices(Environment environment) {
    this.environment = environment;
  }

  Writer newWriter(int opener) {
    return new Writer(opener, count.get());
  }

  void add(InodeId file, FsException error, Collection<Writer> writers) {
    Set<Integer> openers = new HashSet<>();
    writers.forEach(writer -> openers.add(writer.process()));
    openers.remove(0);
    synchronized (this) {
      Loss last = byAge.remove(file);
      if (last != null) {
        last.openers.stream().filter(pid -> !last.settled.contains(pid)).forEach(openers::add);
      }
      Loss loss =
          new Loss(
              error,
              count.incrementAndGet(),
              environment.nanos(),
              openers,
              ConcurrentHashMap.newKeySet(),
              ConcurrentHashMap.newKeySet());
      byAge.put(file, loss);
      losses.put(file, loss);
      if (byAge.size() > MOST_FILES) {
        remove(byAge.firstEntry().getKey());
      }
    }
  }

  void remove(InodeId file) {
    if (losses.containsKey(file)) {
      synchronized (this) {
        byAge.remove(file);
        losses.remove(file);
      }
    }
  }

  /** The error that this thread's process has not got yet; null if there is none. */
  @Nullable FsException take(InodeId file, Writer through, int thread) {
    Loss loss = losses.get(file);
    if (loss == null || loss.settled.contains(thread)) {
      return null;
    }
    int process = processOf(thread);
    boolean isFirst = loss.settled.add(process == 0 ? through : process);
    if (process != 0) {
      loss.settled.add(thread);
    }
    return isFirst && wasWriter(loss, through, process) ? loss.error : null;
  }

  private boolean wasWriter(Loss loss, Writer through, int process) {
    boolean wasOpen = through.earlierLosses < loss.number;
    if (process == 0) {
      return wasOpen;
    }
    if (!wasOpen
        && !loss.openers.contains(process)
        && !loss.openers.contains(Processes.parentOf(process))) {
      return false;
    }
    Duration ago = Duration.ofNanos(environment.nanos() - loss.nanos);
    return ProcessInspector.BRIEF.of(process, () -> Processes.mayHaveRunFor(process, ago), true);
  }

  /** A release of this thread fails because of the mark. */
  void onRefused(InodeId file, Writer through, int thread) {
    Loss loss = losses.get(file);
    if (loss != null) {
      int process = processOf(thread);
      loss.refused.add(process == 0 ? through : process);
    }
  }

  /** A user has accepted the file as it is. Whoever knows of the loss need not hear of it again. */
  void onAccepted(InodeId file) {
    Loss loss = losses.get(file);
    if (loss != null) {
      loss.settled.addAll(loss.refused);
    }
  }

  private static int processOf(int thread) {
    return thread <= 0 ? 0 : Processes.processOf(thread);
  }
}
