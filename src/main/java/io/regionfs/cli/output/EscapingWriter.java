package io.regionfs.cli.output;

import io.regionfs.base.posix.TerminalText;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The stderr of every command, and its stdout if that is a terminal. The line of {@code println}
 * and the arguments of {@code printf} pass through {@link TerminalText}, so no command has to
 * remember that a name is the text of a stranger.
 *
 * <p>{@code print} and the format of {@code printf} are written as they are. They are for the
 * program's own text: help, and lines of progress.
 */
public final class EscapingWriter extends PrintWriter {
  public EscapingWriter(Writer target) {
    super(target, true);
  }

  @Override
  public void println(@Nullable String line) {
    super.println(TerminalText.escape(line));
  }

  @Override
  public void println(@Nullable Object line) {
    println(String.valueOf(line));
  }

  @Override
  public PrintWriter format(String format, @Nullable Object... arguments) {
    return super.format(format, escaped(arguments));
  }

  @Override
  public PrintWriter format(Locale locale, String format, @Nullable Object... arguments) {
    return super.format(locale, format, escaped(arguments));
  }

  private static Object[] escaped(@Nullable Object[] arguments) {
    return Arrays.stream(arguments)
        .map(one -> one instanceof Number ? one : TerminalText.escape(one))
        .toArray();
  }
}
