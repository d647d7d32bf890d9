package io.regionfs.jobs;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.posix.processes.Inheritance;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.SpawnedProcess;
import io.regionfs.base.posix.processes.ThisProcess;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * All processes of a command. While it is open, this process adopts orphans, so it also finds those
 * that have left their parent or their session. For one thread.
 */
public final class CommandTree implements AutoCloseable {
  public static final Duration GRACE = Duration.ofSeconds(10);
  private static final long POLL_MILLIS = 50;

  /** The children that are not the command's. */
  private final List<ProcessHandle> others = ProcessHandle.current().children().toList();

  private long command;
  private Optional<ProcessHandle> started = Optional.empty();

  CommandTree() {
    ThisProcess.adoptOrphans(true);
  }

  SpawnedProcess start(List<String> words, Inheritance inherited, Path mountPoint)
      throws IOException {
    // A working directory that was entered before the mount existed lies beneath the mount.
    Optional<Path> covered =
        Optional.of(Path.of("").toAbsolutePath())
            .filter(DefaultDirectories.resolved(mountPoint)::equals);
    SpawnedProcess process = SpawnedProcess.start(words, inherited, covered);
    command = process.pid();
    started = ProcessHandle.of(command);
    return process;
  }

  /** The command and its orphans. Collects the orphans that have ended. */
  List<ProcessHandle> roots() {
    List<ProcessHandle> roots = new ArrayList<>();
    for (ProcessHandle child : children()) {
      if (others.contains(child)) {
        continue;
      }
      if (child.pid() != command) { // whose exit code its own thread collects
        ThisProcess.collectIfEnded(child.pid());
      }
      // After a crash of this host's node, its successor is an orphan too.
      if (Processes.isRunning(child)
          && !read(child, "cmdline").contains("\0" + LaunchSpec.IN_BACKGROUND + "\0")) {
        roots.add(child);
      }
    }
    return roots;
  }

  /**
   * Java would read all of /proc, which has thousands of processes on a large host. The kernel
   * gives orphans to a process's first thread, and lists them if it has CONFIG_PROC_CHILDREN.
   */
  private Set<ProcessHandle> children() {
    Set<ProcessHandle> children = new LinkedHashSet<>(started.stream().toList());
    Path adopted = Path.of("/proc/self/task", "" + ProcessHandle.current().pid(), "children");
    try {
      for (String pid : Files.readString(adopted).split(" ", -1)) {
        if (!pid.isEmpty()) {
          ProcessHandle.of(Long.parseLong(pid)).ifPresent(children::add);
        }
      }
    } catch (IOException e) {
      ProcessHandle.current().children().forEach(children::add);
    }
    return children;
  }

  /** The numbers for {@link #end(long[])}, with blanks between them. */
  static String text(List<ProcessHandle> processes) {
    return processes.stream()
        .map(process -> process.pid() + " " + Processes.startOf(process.pid()))
        .collect(Collectors.joining(" "));
  }

  /**
   * Sends SIGTERM to processes and their descendants, and SIGKILL to those that do not end.
   *
   * @param numbers of each process its id and its {@linkplain Processes#startOf start}
   */
  public static void end(long[] numbers) throws InterruptedException {
    List<ProcessHandle> roots = new ArrayList<>();
    for (int i = 0; i + 1 < numbers.length; i += 2) {
      if (Processes.isRunning(numbers[i], numbers[i + 1])) {
        ProcessHandle.of(numbers[i]).ifPresent(roots::add);
      }
    }
    Supplier<List<ProcessHandle>> all = withDescendants(() -> roots);
    all.get().forEach(ProcessHandle::destroy);
    await(all, GRACE);
    kill(all);
  }

  /** Also remembers the descendants whose parents have ended since. */
  static Supplier<List<ProcessHandle>> withDescendants(Supplier<List<ProcessHandle>> roots) {
    Set<ProcessHandle> seen = new LinkedHashSet<>();
    return () -> {
      seen.addAll(roots.get());
      seen.removeIf(process -> !Processes.isRunning(process));
      List.copyOf(seen).forEach(process -> process.descendants().forEach(seen::add));
      return List.copyOf(seen);
    };
  }

  static void kill(Supplier<List<ProcessHandle>> all) throws InterruptedException {
    // A process may fork just before it is killed.
    await(
        () -> {
          List<ProcessHandle> left = all.get();
          left.forEach(ProcessHandle::destroyForcibly);
          return left;
        },
        GRACE);
  }

  /** Returns those that have not ended in time. */
  @CanIgnoreReturnValue
  static List<ProcessHandle> await(Supplier<List<ProcessHandle>> processes, Duration time)
      throws InterruptedException {
    long end = System.nanoTime() + time.toNanos();
    List<ProcessHandle> left = processes.get();
    while (!left.isEmpty() && System.nanoTime() - end < 0) {
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
      left = processes.get();
    }
    return left;
  }

  static String nameOf(ProcessHandle process) {
    return read(process, "comm").strip();
  }

  private static String read(ProcessHandle process, String file) {
    try {
      return new String(
          Files.readAllBytes(Path.of("/proc/" + process.pid(), file)), StandardCharsets.UTF_8);
    } catch (IOException e) {
      return ""; // it has ended
    }
  }

  @Override
  public void close() {
    ThisProcess.adoptOrphans(false);
  }
}
