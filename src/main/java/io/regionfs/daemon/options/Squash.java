package io.regionfs.daemon.options;

import io.regionfs.base.model.UserInput;
import java.util.Locale;

/** Which users of a host have only the rights of the user nobody. */
public enum Squash {
  NONE,
  ROOT;

  /** The value of {@code --squash} and of the mount option. */
  public String text() {
    return name().toLowerCase(Locale.ROOT);
  }

  /**
   * @throws IllegalArgumentException whose message lists the valid values
   */
  static Squash parse(String text) {
    return UserInput.choice(text, values())
        .orElseThrow(
            () -> new IllegalArgumentException("squash is 'root' or 'none', not '" + text + "'"));
  }
}
