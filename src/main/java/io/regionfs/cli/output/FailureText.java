package io.regionfs.cli.output;

import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;

/** Failures as the user reads them. */
public final class FailureText {
  private FailureText() {}

  /** The reason of the failure and the file concerned, for display. */
  public static String reason(Exception e) {
    String text = e instanceof IOException io ? DefaultDirectories.explain(io) : e.getMessage();
    return text == null ? e.toString() : text;
  }
}
