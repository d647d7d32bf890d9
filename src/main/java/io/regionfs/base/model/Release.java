package io.regionfs.base.model;

/** The version of this program. */
public final class Release {
  private Release() {}

  /** From the manifest of the jar; empty if the classes are used without it. */
  public static String version() {
    String version = Release.class.getPackage().getImplementationVersion();
    return version == null ? "" : version;
  }
}
