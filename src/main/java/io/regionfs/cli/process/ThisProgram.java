package io.regionfs.cli.process;

import java.nio.file.Path;
import java.util.List;

/** How to start this program again. It makes no logger, because a node chooses its log later. */
public final class ThisProgram {
  /** Scripts and other releases know this name too. */
  private static final String MAIN_CLASS = "io.regionfs.cli.Main";

  private ThisProgram() {}

  public static List<String> words() {
    String launcher = System.getProperty("regionfs.launcher");
    if (launcher != null) {
      return List.of(launcher);
    }
    return List.of(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
        "-Djava.library.path=" + System.getProperty("java.library.path"),
        "-cp",
        System.getProperty("java.class.path"),
        MAIN_CLASS);
  }
}
