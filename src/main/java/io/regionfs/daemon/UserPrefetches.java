package io.regionfs.daemon;

import io.regionfs.daemon.admin.CachedCopyMessages.Files;
import io.regionfs.daemon.admin.CachedCopyMessages.Outcome;
import io.regionfs.daemon.admin.CachedCopyMessages.Report;
import io.regionfs.daemon.admin.CachedCopyMessages.Reports;
import io.regionfs.daemon.admin.CachedCopyMessages.Request;
import io.regionfs.daemon.admin.CommandException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Passes on the {@code prefetch} of an ordinary user or a container, for the files that it could
 * also load by reading them.
 */
record UserPrefetches(CachedCopyControl control, UserPaths paths) {
  private static final Outcome DENIED =
      new Outcome(true, 0, "you may not read it, or it has been replaced");

  Reports prefetch(Request request) {
    return passOn(request, control::prefetch);
  }

  /** For a container, of the files that it sees writable. */
  Reports evict(Request request) {
    if (request.hosts().stream()
        .flatMap(host -> host.paths().stream())
        .allMatch(paths.view()::mayChangeFile)) {
      return passOn(request, control::evict);
    }
    throw paths.view().refusal("sees these files read-only or not at all");
  }

  private Reports passOn(Request request, Function<Request, Reports> command) {
    List<Files> permitted = request.hosts().stream().map(this::permitted).toList();
    List<Report> reports = command.apply(new Request(request.ticket(), permitted)).hosts();
    return new Reports(
        IntStream.range(0, reports.size())
            .mapToObj(i -> withDenied(reports.get(i), permitted.get(i), request.hosts().get(i)))
            .toList());
  }

  private Files permitted(Files asked) {
    if (asked.paths() == null || asked.paths().size() != asked.inodes().size()) {
      throw new CommandException("permission denied: the request has no path for each file");
    }
    List<Long> inodes =
        IntStream.range(0, asked.inodes().size())
            .filter(i -> paths.mayRead(asked.paths().get(i), asked.inodes().get(i)))
            .mapToObj(asked.inodes()::get)
            .toList();
    return new Files(asked.host(), inodes, asked.bytesLeft(), List.of());
  }

  private static Report withDenied(Report report, Files permitted, Files asked) {
    if (!report.error().isEmpty()) {
      return report;
    }
    Map<Long, Outcome> outcomes = new HashMap<>();
    for (int i = 0; i < report.files().size(); i++) {
      outcomes.put(permitted.inodes().get(i), report.files().get(i));
    }
    return new Report(
        "", asked.inodes().stream().map(inode -> outcomes.getOrDefault(inode, DENIED)).toList());
  }
}
