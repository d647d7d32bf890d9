package io.regionfs.fs.options;

import io.regionfs.base.model.UserInput;
import java.util.Locale;

/** How long a file lives. */
public enum Lifetime {
  /** Until its last name and its last open are gone. */
  FILE,
  /** As long as the process that exports it, on its home. */
  OWNER;

  /** The value for {@code --lifetime} and of the attribute {@code regionfs.lifetime}. */
  public String text() {
    return name().toLowerCase(Locale.ROOT);
  }

  /**
   * @throws IllegalArgumentException whose message lists the valid values
   */
  public static Lifetime parse(String text) {
    return UserInput.choice(text, values())
        .orElseThrow(() ->
            new IllegalArgumentException("lifetime is 'file' or 'owner', not '" + text + "'"));
  }
}
