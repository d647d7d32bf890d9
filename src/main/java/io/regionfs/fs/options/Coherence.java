package io.regionfs.fs.options;

import io.regionfs.base.model.UserInput;
import java.util.Locale;

/** When the pages that the kernel keeps for mappings are brought up to date. */
public enum Coherence {
  /** When the file is opened or locked, and soon after another host has written it. */
  OPEN,
  /** As OPEN, but at a fixed interval, and also after stores by passthrough at the home. */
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
        .orElseThrow(() ->
            new IllegalArgumentException(
                "coherent is 'open', 'notify' or 'none', not '" + text + "'"));
  }
}
