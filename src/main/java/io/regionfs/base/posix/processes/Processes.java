package io.regionfs.base.posix.processes;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.OptionalLong;

/**
 * What /proc says about processes. Short commands need nothing else from the system, and start in
 * half the time if they load neither {@link LibC} nor a logger.
 */
public final class Processes {
  private static final int STDIN = 0;
  private static final int STDOUT = 1;
  private static final int STDERR = 2;

  private Processes() {}

  /**
   * When the process started, in clock ticks since boot; 0 if there is none. A zombie counts as
   * ended.
   */
  public static long startOf(long pid) {
    try {
      String[] fields = statAfterName(Long.toString(pid));
      return fields[0].equals("Z") || fields[0].equals("X") ? 0 : Long.parseLong(fields[19]);
    } catch (IOException e) {
      return 0;
    }
  }

  /**
   * Whether this process is still running. A later process with the same number does not count.
   *
   * @param start as {@link #startOf} gave it
   */
  public static boolean isRunning(long pid, long start) {
    return start != 0 && startOf(pid) == start;
  }

  /** False for a zombie, which counts as alive for Java. */
  public static boolean isRunning(ProcessHandle process) {
    return process.isAlive() && startOf(process.pid()) != 0;
  }

  /**
   * @param thread 0 for one that this process does not see
   */
  public static ThreadState stateOf(int thread) {
    try {
      String stat = read(thread + "/task/" + thread, "stat");
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", 13);
      return new ThreadState(fields[0].charAt(0), Long.parseLong(fields[11]));
    } catch (IOException endedOrHidden) {
      return thread == 0 || LibC.INSTANCE.kill(thread, 0) == 0 || LibC.errno() != Errno.ESRCH.code()
          ? ThreadState.HIDDEN
          : ThreadState.ENDED;
    }
  }

  /** As {@link #stateOf}, without the processor time. This never waits for an exec(2). */
  public static ThreadState stateWithoutWaitOf(int thread) {
    String label = "\nState:\t";
    try {
      String status = read(Integer.toString(thread), "status");
      return new ThreadState(status.charAt(status.indexOf(label) + label.length()), 0);
    } catch (IOException endedOrHidden) {
      return ThreadState.HIDDEN;
    }
  }

  /** The process of a thread; 0 if there is none. */
  public static int processOf(int thread) {
    return status(Integer.toString(thread), "Tgid:").orElse(0);
  }

  /** The parent of a process; 0 if there is none. */
  public static int parentOf(int process) {
    return status(Integer.toString(process), "PPid:").orElse(0);
  }

  /** False if the process is certainly younger. The kernel counts in ticks of 10 ms. */
  public static boolean mayHaveRunFor(int process, Duration time) {
    try {
      String seconds = Files.readString(Path.of("/proc/uptime")).split(" ", -1)[0];
      long nowTicks = Long.parseLong(seconds.replace(".", ""));
      return (nowTicks + 1 - startOf(process)) * 10 >= time.toMillis();
    } catch (IOException | NumberFormatException e) {
      return true;
    }
  }

  /** The bytes of files that are present in a process's mappings. Any user may read this. */
  public static OptionalLong mappedFileBytes(int thread) {
    try {
      return read(Integer.toString(thread), "status")
          .lines()
          .filter(line -> line.startsWith("RssFile:"))
          .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
          .findFirst();
    } catch (IOException e) {
      return OptionalLong.empty();
    }
  }

  /** As getuid(2). */
  public static int ownUser() {
    return status("self", "Uid:").orElseGet(() -> LibC.INSTANCE.getuid());
  }

  /** Whether this process reads from a terminal. */
  public static boolean isInputTerminal() {
    return isTerminal(STDIN);
  }

  /** Whether this process prints its errors on a terminal. */
  public static boolean isErrorTerminal() {
    return isTerminal(STDERR);
  }

  /** Whether this process prints its results on a terminal. */
  public static boolean isOutputTerminal() {
    return isTerminal(STDOUT);
  }

  /** Whether this process is in the group that gets the signals of its terminal's keys. */
  public static boolean isInForeground() {
    try {
      String[] fields = statAfterName("self");
      return fields[2].equals(fields[5]); // pgrp and tpgid
    } catch (IOException e) {
      return false;
    }
  }

  /** The program's name is in parentheses, and may itself contain blanks and parentheses. */
  private static String[] statAfterName(String process) throws IOException {
    String stat = read(process, "stat");
    return stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
  }

  private static boolean isTerminal(int descriptor) {
    try {
      String file = Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
      return file.startsWith("/dev/pts/")
          || file.startsWith("/dev/tty")
          || file.startsWith("/dev/hvc")
          || file.equals("/dev/console");
    } catch (IOException e) {
      return false;
    }
  }

  /** The first number in a line of a process's status. */
  private static OptionalInt status(String process, String label) {
    try {
      for (String line : read(process, "status").split("\n", -1)) {
        if (line.startsWith(label)) {
          return OptionalInt.of(Integer.parseUnsignedInt(line.split("\t", -1)[1]));
        }
      }
      return OptionalInt.empty();
    } catch (IOException e) {
      return OptionalInt.empty();
    }
  }

  /** The name of a program may be any bytes. */
  private static String read(String process, String file) throws IOException {
    return Files.readString(Path.of("/proc", process, file), StandardCharsets.ISO_8859_1);
  }
}
