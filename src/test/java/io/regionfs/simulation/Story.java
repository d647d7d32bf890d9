package io.regionfs.simulation;

import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What has happened in a simulation, and the first thing that went wrong. */
final class Story {
  private static final int LINES_TOLD = 50;

  /**
   * @param subject the file or directory; empty: the line concerns all
   */
  private record Line(long at, String subject, String text) {}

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
    }
  }

  /** Adds a message, with its time, to the {@link #trace}. */
  void record(MessageLite message) {
    trace = (trace * 1_000_003 + clock.getAsLong()) * 31 + Arrays.hashCode(message.toByteArray());
  }

  /** A hash of all messages. Two runs of a seed have the same. */
  long trace() {
    return trace;
  }

  void fail(Throwable cause) {
    fail(
        cause
            + Stream.of(cause.getStackTrace())
                .map(at -> "\n  at " + at)
                .collect(Collectors.joining()));
  }

  void fail(String text) {
    fail(clock.getAsLong(), "", text);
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
            .filter(line -> line.subject.isEmpty() || line.subject.equals(end.subject))
            .toList();
    // Faults are few, and may be long ago.
    long from = before.isEmpty() ? 0 : before.get(Math.max(0, before.size() - LINES_TOLD)).at;
    return Stream.concat(
            before.stream().filter(line -> line.at >= from || line.subject.isEmpty()),
            Stream.of(new Line(end.at, end.subject, "WRONG: " + end.text)))
        .map(line -> String.format(Locale.ROOT, "%10.6f s  %s", line.at / 1e9, line.text))
        .collect(Collectors.joining("\n"));
  }
}
