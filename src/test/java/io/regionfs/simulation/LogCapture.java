package io.regionfs.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import org.slf4j.helpers.FormattingTuple;
import org.slf4j.helpers.MessageFormatter;

/** Puts the warnings of a simulation's processes into its story. An error fails it. */
final class LogCapture extends TurboFilter implements AutoCloseable {
  private final LoggerContext logs = (LoggerContext) LoggerFactory.getILoggerFactory();
  private final Scheduler scheduler;

  /** Errors that contain one of these texts fail nothing. */
  final Set<String> allowed = new HashSet<>();

  LogCapture(Scheduler scheduler) {
    this.scheduler = scheduler;
    logs.addTurboFilter(this);
  }

  @Override
  public FilterReply decide(
      @Nullable Marker marker,
      Logger logger,
      Level level,
      @Nullable String format,
      Object @Nullable [] arguments,
      @Nullable Throwable cause) {
    if (!scheduler.owns(Thread.currentThread())) {
      return FilterReply.NEUTRAL;
    }
    if (scheduler.isClosing()
        || format == null
        || !level.isGreaterOrEqual(Story.VERBOSE ? Level.DEBUG : Level.WARN)) {
      return FilterReply.DENY;
    }
    FormattingTuple message = MessageFormatter.arrayFormat(format, arguments);
    if (level.isGreaterOrEqual(Level.WARN)) {
      scheduler.story.tell(Story.LOG, "  log: " + message.getMessage());
    } else {
      scheduler.story.detail(() -> "  log: " + message.getMessage());
    }
    Throwable thrown = cause != null ? cause : message.getThrowable();
    boolean ofDeadProcess = thrown instanceof Scheduler.Killed; // a real one would log nothing
    if (level.equals(Level.ERROR)
        && !ofDeadProcess
        && allowed.stream().noneMatch(message.getMessage()::contains)) {
      scheduler.story.fail(thrown != null ? thrown : new AssertionError(message.getMessage()));
    }
    return FilterReply.DENY;
  }

  @Override
  public void close() {
    logs.getTurboFilterList().remove(this);
  }
}
