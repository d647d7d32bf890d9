package io.regionfs.cli.process;

/**
 * Chooses how Java starts other programs. By default it runs lib/jspawnhelper of its home, which
 * refuses a JVM of another version. After an update of Java, a running node could then start
 * neither its successor nor a holder. It makes no logger, because a node chooses its log later.
 */
public final class LaunchMechanism {
  private static final String PROPERTY = "jdk.lang.Process.launchMechanism";

  private LaunchMechanism() {}

  /** To be called before the first program is started. The user's own choice stays. */
  public static void avoidHelper() {
    System.getProperties().putIfAbsent(PROPERTY, "FORK");
  }
}
