package io.regionfs.jobs;

import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.posix.processes.Processes;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Tells the user on stderr what a command does. Progress is one line that is rewritten on a
 * terminal; in a log it is a line every few seconds. For one thread.
 */
public final class Reporter {
  private static final long FIRST_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final long NEXT_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final int WIDTH = 79;
  private static final int MOST_NAMED = 3;

  private final PrintWriter err;
  private final String prefix;
  private final boolean terminal = Processes.isErrorTerminal();
  private final Set<String> saidOfHosts = new HashSet<>();
  private boolean shown;
  private long next;

  public Reporter(String command, PrintWriter err) {
    this.err = err;
    this.prefix = command + ": ";
  }

  public void say(String text) {
    endStep();
    err.println(prefix + text);
    err.flush();
  }

  /** Says each text once, after the hosts that have it. Empty texts are left out. */
  public void say(Map<String, String> byHost) {
    saidOfHosts.addAll(byHost.values());
    lines(byHost).forEach(this::say);
  }

  /** The texts of {@link #say(Map)} so far. */
  List<String> saidOfHosts() {
    return List.copyOf(saidOfHosts);
  }

  static List<String> lines(Map<String, String> byHost) {
    Map<String, List<String>> hosts = new LinkedHashMap<>();
    byHost.forEach((host, text) -> hosts.computeIfAbsent(text, key -> new ArrayList<>()).add(host));
    hosts.remove("");
    return hosts.entrySet().stream()
        .map(entry -> String.join(", ", entry.getValue()) + ": " + entry.getKey())
        .toList();
  }

  void beginStep() {
    next = System.nanoTime() + FIRST_NANOS;
  }

  void progress(String text) {
    if (terminal) {
      String line = TerminalText.escape(text);
      err.print("\r" + line.substring(0, Math.min(WIDTH, line.length())) + "\033[K");
      err.flush();
      shown = true;
    } else if (System.nanoTime() - next >= 0) {
      next = System.nanoTime() + NEXT_NANOS;
      say(text);
    }
  }

  void endStep() {
    if (shown) {
      err.print("\r\033[K");
      err.flush();
      shown = false;
    }
  }

  /** The first few names. */
  public static String some(Collection<String> hosts) {
    return String.join(", ", hosts.stream().limit(MOST_NAMED).toList())
        + (hosts.size() > MOST_NAMED ? " and " + (hosts.size() - MOST_NAMED) + " more" : "");
  }
}
