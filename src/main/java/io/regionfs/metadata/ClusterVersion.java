package io.regionfs.metadata;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The one rule for upgrades (decision 76). Releases have consecutive numbers: 10 is 0.10.0 with its
 * patches. The cluster's version is the number of the release whose commands the log may have.
 *
 * <p>A process takes part if it is of that release or of the next one. The version rises when all
 * replicas and all running nodes are of the next one. {@link VersionGate} lists what waits for it.
 */
public final class ClusterVersion {
  /** The release of this program, and so the highest version that it knows. */
  public static final int LATEST = 11;

  /** The oldest release whose running processes this program works with. */
  public static final int PREVIOUS = LATEST - 1;

  /** What the processes of releases before 0.10.0 seem to have, because they send no number. */
  public static final int UNNUMBERED = 0;

  private static final Pattern PROGRAM_VERSION = Pattern.compile("0\\.(\\d{1,4})\\.\\d.*");

  private ClusterVersion() {}

  /**
   * The version in force. The stored state may be of any release, but no process older than {@link
   * #PREVIOUS} runs with it.
   *
   * @param logged 0: the version has never been raised
   */
  public static int inForce(int logged) {
    return Math.max(logged, PREVIOUS);
  }

  public static boolean admits(int version, int release) {
    return release == version || release == version + 1;
  }

  /**
   * @param programVersion such as "0.10.0"; any other text counts as {@link #LATEST}
   */
  public static int releaseOf(String programVersion) {
    Matcher parts = PROGRAM_VERSION.matcher(programVersion);
    return parts.matches() ? Integer.parseInt(parts.group(1)) : LATEST;
  }

  /** The name of a release, for people. */
  public static String name(int release) {
    return release == UNNUMBERED ? "0.9.0 or older" : "0." + release + ".0";
  }

  /** Why a cluster does not take a process of a release that it does not admit. */
  public static String refusal(int version, int release) {
    if (release > version) {
      return "this process has RegionFS %s, and the cluster still works as %s: first upgrade all its processes to %s"
          .formatted(name(release), name(version), name(version + 1));
    }
    return ("this process has RegionFS %s, and the cluster works as %s: install %s here and start it"
            + " again; a program needs that release's library. What it has stored is kept")
        .formatted(name(release), name(version), name(Math.max(version, LATEST)));
  }

  /** Why a replica stops at a version above {@link #LATEST}. */
  public static String unknown(int version) {
    return "the cluster works as RegionFS %s, and this replica has %s: start it with %s"
        .formatted(name(version), name(LATEST), name(version));
  }

  /**
   * Why this process does not start beside one that is older than {@link #PREVIOUS}.
   *
   * @param process such as "host alpha"
   */
  public static String tooOld(String process, int release) {
    return ("%s runs RegionFS %s, and this is %s: a running cluster is upgraded by one release at a"
            + " time. Upgrade all its processes to %s first, or unmount all hosts, stop all"
            + " replicas, and start them with %s")
        .formatted(process, name(release), name(LATEST), name(PREVIOUS), name(LATEST));
  }
}
