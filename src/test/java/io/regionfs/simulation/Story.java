package io.regionfs.simulation;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What has happened in a simulation, and the first thing that went wrong. */
final class Story {
  /** The subject of warnings. The last ones are told with any failure. */
  static final String LOG = "log";

  private static final int LINES_TOLD = 50;

  /** Whether all events, messages and logs are printed as they happen. */
  static final boolean VERBOSE = Boolean.getBoolean("regionfs.verbose");

  /**
   * @param subject the file or directory; empty: the line concerns all
   */
  private record Line(long at, String subject, String text) {
    @Override
    public String toString() {
      return String.format(Locale.ROOT, "%10.6f s  %s", at / 1e9, text);
    }
  }

  private final LongSupplier clock;
  private final List<Line> lines = new ArrayList<>();
  private long trace;
  private @Nullable Line failure;

  Story(LongSupplier clock) {
    this.clock = clock;
  }

  void tell(String subject, String text) {
    if (failure == null) {
      lines.add(new Line(clock.getAsLong(), subject, text));
      detail(() -> text);
    }
  }

  void detail(Supplier<String> text) {
    if (VERBOSE && failure == null) {
      System.out.println(new Line(clock.getAsLong(), "", text.get()));
    }
  }

  /** Adds a message, with its time, to the {@link #trace}. */
  void record(String from, String to, Message message) {
    detail(() ->
        from
            + " > "
            + to
            + ": "
            + TextFormat.printer().emittingSingleLine(true).printToString(message));
    record(Arrays.hashCode(message.toByteArray()));
  }

  void record(long number) {
    trace = (trace * 1_000_003 + clock.getAsLong()) * 31 + number;
  }

  /** A hash of all messages and transfers. Two runs of a seed have the same. */
  long trace() {
    return trace;
  }

  void fail(Throwable cause) {
    fail("", cause);
  }

  void fail(String subject, Throwable thrown) {
    StringBuilder text = new StringBuilder();
    for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
      text.append(text.isEmpty() ? "" : "\ncaused by ").append(cause);
      Stream.of(cause.getStackTrace()).forEach(at -> text.append("\n  at ").append(at));
    }
    fail(subject, text.toString());
  }

  void fail(String subject, String text) {
    fail(clock.getAsLong(), subject, text);
  }

  void fail(String text) {
    fail("", text);
  }

  void fail(long at, String subject, String text) {
    if (failure == null) {
      failure = new Line(at, subject, text);
    }
  }

  boolean hasFailed() {
    return failure != null;
  }

  /** The failure, after the last events that concern it. */
  Optional<String> failure() {
    return Optional.ofNullable(failure).map(this::upTo);
  }

  private String upTo(Line end) {
    List<Line> before =
        lines.stream()
            .filter(line -> line.at <= end.at)
            .filter(line -> List.of("", LOG, end.subject).contains(line.subject))
            .toList();
    // Faults are few, and may be long ago.
    long from = before.isEmpty() ? 0 : before.get(Math.max(0, before.size() - LINES_TOLD)).at;
    return Stream.concat(
            before.stream().filter(line -> line.at >= from || line.subject.isEmpty()),
            Stream.of(new Line(end.at, end.subject, "WRONG: " + end.text)))
        .map(Line::toString)
        .collect(Collectors.joining("\n"));
  }
}
