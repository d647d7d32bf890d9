package io.regionfs.daemon.doctor;

/**
 * The result of one check.
 *
 * @param advice what to do; empty: nothing
 */
public record Finding(String check, Verdict verdict, String found, String advice) {
  /** How bad it is. */
  public enum Verdict {
    OK,
    /** Something will not work, or not well. */
    WARN,
    /** Nothing can be mounted, or nothing with the given options. */
    FAIL
  }

  public static Finding ok(String check, String found) {
    return new Finding(check, Verdict.OK, found, "");
  }

  public static Finding warn(String check, String found, String advice) {
    return new Finding(check, Verdict.WARN, found, advice);
  }

  static Finding fail(String check, String found, String advice) {
    return new Finding(check, Verdict.FAIL, found, advice);
  }

  /**
   * Makes a finding from an error message, which says what is wrong and, after a colon, what to do.
   */
  static Finding of(String check, Verdict verdict, Exception e) {
    return of(check, verdict, String.valueOf(e.getMessage()));
  }

  static Finding of(String check, Verdict verdict, String message) {
    int colon = message.indexOf(": ");
    return colon < 0
        ? new Finding(check, verdict, message, "")
        : new Finding(check, verdict, message.substring(0, colon), message.substring(colon + 2));
  }
}
