package io.regionfs.daemon.admin;

import io.regionfs.base.posix.KernelPage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/** Has hosts fetch or evict the cached copies of files. Each host goes on at its own pace. */
public final class CachedCopyRun {
  /** Limits of how many files a host is asked for at a time. Each answer lists them all. */
  private static final int FEWEST_TOGETHER = 128;

  private static final int MOST_TOGETHER = 1_000;

  /** A request to the socket for all users has a limit. Its paths take at most half of that. */
  private static final int MOST_PATH_CHARS = 2 << 20;

  private final ControlClient node;
  private final ControlCommand<CachedCopyMessages.Request, CachedCopyMessages.Reports> command;
  private final long ticket = ThreadLocalRandom.current().nextLong() | 1;
  private final List<File> files;
  private final List<Host> hosts;

  /**
   * @param path for people
   * @param pathInMount as in {@link CachedCopyMessages.Files#paths}; empty for the mount's owner
   */
  public record File(String path, String pathInMount, long inode, long size) {
    private long memory() {
      return (size + KernelPage.BYTES - 1) & -KernelPage.BYTES;
    }
  }

  /** Files that have failed for the same cause, and the first of them. */
  public record Failure(String cause, long files, String path) {}

  /**
   * The files and bytes that a host has got, or has freed.
   *
   * @param filesElsewhere of a cache, which other hosts have loaded because this one has no room
   * @param diskFiles that the disk caches of the cluster have, with {@code diskBytes}
   * @param filesOnlyOnDisks those of them for which no host has memory
   */
  public record Result(
      String host,
      long files,
      long bytes,
      long filesElsewhere,
      long diskFiles,
      long diskBytes,
      long filesOnlyOnDisks,
      List<Failure> failures) {}

  /**
   * @param memoryBytes of all hosts together
   * @param diskBytes that the disk caches of the cluster have
   */
  public record Progress(long memoryBytes, long diskBytes) {}

  public CachedCopyRun(
      ControlClient node,
      ControlCommand<CachedCopyMessages.Request, CachedCopyMessages.Reports> command,
      List<HostMessages.Host> hosts,
      List<File> files) {
    this.node = node;
    this.command = command;
    this.files = files;
    this.hosts = hosts.stream().map(Host::new).toList();
  }

  /**
   * Returns when all files are finished at all hosts.
   *
   * @param progress gets the bytes so far, at least twice a second
   */
  public List<Result> run(Consumer<Progress> progress) {
    for (List<Host> busy = busy(); !busy.isEmpty(); busy = busy()) {
      var request =
          new CachedCopyMessages.Request(ticket, busy.stream().map(Host::request).toList());
      List<CachedCopyMessages.Report> reports = node.ask(command, request).hosts();
      for (int i = 0; i < busy.size(); i++) {
        busy.get(i).take(reports.get(i));
      }
      progress.accept(
          new Progress(
              hosts.stream()
                  .mapToLong(host -> host.bytes + host.partialBytes + host.elsewhereBytes)
                  .sum(),
              hosts.stream()
                  .mapToLong(host -> host.diskBytes + host.partialDiskBytes)
                  .max()
                  .orElse(0)));
    }
    return hosts.stream().map(Host::result).toList();
  }

  private static long memoryOf(List<File> some) {
    return some.stream().mapToLong(File::memory).sum();
  }

  private List<Host> busy() {
    return hosts.stream()
        .filter(host -> !host.asked.isEmpty() || host.next < files.size())
        .toList();
  }

  private final class Host {
    private final HostMessages.Host host;
    private final Map<String, Failure> failures = new LinkedHashMap<>();
    private List<File> asked = new ArrayList<>();
    private int next;
    private int together = FEWEST_TOGETHER;
    private long laterBytes = memoryOf(files);
    private long done;
    private long bytes;
    private long partialBytes;
    private long elsewhere;
    private long elsewhereBytes;
    private long diskFiles;
    private long diskBytes;
    private long partialDiskBytes;
    private long onlyOnDisks;

    Host(HostMessages.Host host) {
      this.host = host;
    }

    CachedCopyMessages.Files request() {
      long chars = asked.stream().mapToLong(file -> file.pathInMount.length()).sum();
      while (asked.size() < together
          && next < files.size()
          && chars < MOST_PATH_CHARS / hosts.size()) {
        laterBytes -= files.get(next).memory();
        chars += files.get(next).pathInMount.length();
        asked.add(files.get(next++));
      }
      return new CachedCopyMessages.Files(
          host.id(),
          asked.stream().map(File::inode).toList(),
          laterBytes + memoryOf(asked),
          chars == 0 ? List.of() : asked.stream().map(File::pathInMount).toList());
    }

    void take(CachedCopyMessages.Report report) {
      List<File> answered = asked;
      asked = new ArrayList<>();
      partialBytes = 0;
      partialDiskBytes = 0;
      if (report.error().isEmpty()) {
        for (int i = 0; i < answered.size(); i++) {
          take(answered.get(i), report.files().get(i));
        }
        int finished = answered.size() - asked.size();
        together = Math.max(FEWEST_TOGETHER, Math.min(MOST_TOGETHER, 2 * finished));
        return;
      }
      answered.forEach(file -> failed(file, report.error()));
      while (next < files.size()) {
        failed(files.get(next++), report.error());
      }
    }

    private void take(File file, CachedCopyMessages.Outcome outcome) {
      boolean prefetches = command.equals(ControlCommand.PREFETCH);
      if (outcome.finished() && outcome.diskBytes() > 0) {
        diskFiles++;
        diskBytes += outcome.diskBytes();
      }
      if (!outcome.finished()) {
        asked.add(file);
        partialBytes += outcome.bytes();
        partialDiskBytes += outcome.diskBytes();
      } else if (outcome.onlyOnDisks()) {
        onlyOnDisks++;
      } else if (!outcome.error().isEmpty()) {
        failed(file, outcome.error());
      } else if (outcome.bytes() > 0 || (prefetches && file.size == 0)) {
        done++;
        bytes += outcome.bytes();
      } else if (prefetches) {
        elsewhere++;
        elsewhereBytes += file.size;
      }
    }

    private void failed(File file, String cause) {
      failures.merge(
          cause,
          new Failure(cause, 1, file.path),
          (first, more) -> new Failure(cause, first.files + 1, first.path));
    }

    Result result() {
      return new Result(
          host.name(),
          done,
          bytes,
          elsewhere,
          diskFiles,
          diskBytes,
          onlyOnDisks,
          List.copyOf(failures.values()));
    }
  }
}
