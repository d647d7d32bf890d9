package io.regionfs.cli.process;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.LayoutBase;
import io.regionfs.base.posix.TerminalText;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * The lines of the log. An event is one line, and the lines of its stack trace are indented. So no
 * name or attribute value in a message can forge an event, or reach a terminal as a command.
 */
public final class LogLayout extends LayoutBase<ILoggingEvent> {
  private final DateTimeFormatter time =
      DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", Locale.ROOT)
          .withZone(ZoneId.systemDefault());

  @Override
  public String doLayout(ILoggingEvent event) {
    String logger = event.getLoggerName();
    String line =
        "%s %-5s [%s] %s: %s"
            .formatted(
                time.format(event.getInstant()),
                event.getLevel(),
                event.getThreadName(),
                logger.substring(logger.lastIndexOf('.') + 1),
                event.getFormattedMessage());
    return TerminalText.escape(line)
        + "\n"
        + indented(ThrowableProxyUtil.asString(event.getThrowableProxy()));
  }

  /** The lines of a stack trace, escaped, each with its line end. */
  public static String indented(String trace) {
    return trace
        .lines()
        .map(line -> "  " + TerminalText.escape(line.replace("\t", "  ")) + "\n")
        .collect(Collectors.joining());
  }
}
