package io.regionfs.cli.persist;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.daemon.admin.PersistStatus;
import java.time.Duration;

/** A persisted directory, as {@code status}, {@code top} and the summary of {@code run} show it. */
public final class PersistedText {
  private PersistedText() {}

  /**
   * @param now in milliseconds since 1970
   */
  public static String line(PersistStatus one, long now) {
    String generation =
        one.files() == 0
            ? "no files saved in " + one.target()
            : "generation %d of %s, %s old: %s, %s, %s"
                .formatted(
                    one.generation(),
                    one.target(),
                    Schedule.text(Duration.ofMillis(now - one.time())),
                    CountFormat.files(one.files()),
                    SizeFormat.format(one.bytes()),
                    one.state());
    return TerminalText.escape(
        one.directory()
            + " has "
            + generation
            + (one.failure() == null ? "" : "; newer changes are not persisted"));
  }
}
