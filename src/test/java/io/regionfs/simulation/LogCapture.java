package io.regionfs.simulation;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.turbo.TurboFilter;
import ch.qos.logback.core.spi.FilterReply;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.Marker;
import org.slf4j.helpers.FormattingTuple;
import org.slf4j.helpers.MessageFormatter;

/** Puts the warnings of a simulation's processes into its story. An error fails it. */
final class LogCapture extends TurboFilter implements AutoCloseable {
  private final LoggerContext logs = (LoggerContext) LoggerFactory.getILoggerFactory();
  private final Thread main = Thread.currentThread();
  private final Scheduler scheduler;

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
    Thread thread = Thread.currentThread();
    if (!level.isGreaterOrEqual(Level.WARN) || !(thread.equals(main) || scheduler.owns(thread))) {
      return FilterReply.NEUTRAL;
    }
    if (scheduler.isUnwinding()) {
      return FilterReply.DENY;
    }
    FormattingTuple message = MessageFormatter.arrayFormat(format, arguments);
    scheduler.story.tell("", "  log: " + message.getMessage());
    Throwable thrown = cause != null ? cause : message.getThrowable();
    if (level.equals(Level.ERROR)) {
      scheduler.story.fail(thrown != null ? thrown : new AssertionError(message.getMessage()));
    }
    return FilterReply.DENY;
  }

  @Override
  public void close() {
    logs.getTurboFilterList().remove(this);
  }
}
