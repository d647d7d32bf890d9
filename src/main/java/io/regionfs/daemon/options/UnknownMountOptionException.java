package io.regionfs.daemon.options;

/** A word of {@code -o} is no option. */
public final class UnknownMountOptionException extends IllegalArgumentException {
  private static final long serialVersionUID = 1;

  private final String word;

  UnknownMountOptionException(String word) {
    super("unknown mount option '" + word + "'");
    this.word = word;
  }

  public String word() {
    return word;
  }
}
