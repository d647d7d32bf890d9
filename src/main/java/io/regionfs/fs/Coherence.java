package io.regionfs.fs;

import io.regionfs.model.UserInput;
import java.util.Locale;

/** When the pages that the kernel keeps for mappings are brought up to date. */
public enum Coherence {
  /** When the file is opened, and when a program takes or releases a lock. */
  OPEN,
  /** As OPEN, and soon after the file has changed. */
  NOTIFY,
  /**
   * Only when a program asks: with {@code regionfs refresh} or the attribute {@code
   * regionfs.refresh}.
   */
  NONE;

  /** The value for {@code -o coherent=}. */
  public String text() {
    return name().toLowerCase(Locale.ROOT);
  }

  /**
   * @throws IllegalArgumentException whose message lists the valid values
   */
  public static Coherence parse(String text) {
    return UserInput.choice(text, values())
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "coherent is 'open', 'notify' or 'none', not '" + text + "'"));
  }
}
