package io.regionfs.base.model;

import java.util.Collections;
import java.util.List;
import java.util.function.Function;

/**
 * How failed hosts affect a file. Every command and metric that reports this decides it here. The
 * constants are in ascending order of harm.
 */
public enum FileHealth {
  /** The file has its bytes on as many hosts as it should. */
  WELL,
  /** The file can be read, and has fewer copies than it should. */
  DEGRADED,
  /** The file cannot be read until a host is back. */
  AWAY,
  /** No host has the bytes of the file, or of one of its parts. */
  LOST;

  /** Begins the mark of a file that may lack stores, because a host was lost that had mapped it. */
  public static final String HOST_LOST_MARK = "HOST_LOST";

  /** What one host has of the bytes that the metadata service lists at it. */
  public enum Bytes {
    PRESENT,
    /** The host is down, or does not answer. */
    AWAY,
    /** The host answers, and does not have them. */
    LOST
  }

  /**
   * The health of a file, which is that of its worst part.
   *
   * @param host of that part: one that has lost the bytes, is away with them, or has to make
   *     backups
   */
  public record Verdict(FileHealth health, NodeId host) {}

  /** A backup that is still syncing does not count. */
  public static Verdict of(Layout layout, Function<NodeId, Bytes> bytes) {
    Verdict worst = of(layout.part(0), bytes);
    for (int i = 1; i < layout.parts().size(); i++) {
      Verdict verdict = of(layout.part(i), bytes);
      worst = verdict.health.compareTo(worst.health) > 0 ? verdict : worst;
    }
    return worst;
  }

  private static Verdict of(ReplicaSet part, Function<NodeId, Bytes> bytes) {
    List<NodeId> hosts = part.upToDate();
    List<Bytes> found = hosts.stream().map(bytes).toList();
    int present = Collections.frequency(found, Bytes.PRESENT);
    if (present > 0) {
      return new Verdict(
          present < part.wanted() ? DEGRADED : WELL, hosts.get(found.indexOf(Bytes.PRESENT)));
    }
    int away = found.indexOf(Bytes.AWAY);
    return away >= 0 ? new Verdict(AWAY, hosts.get(away)) : new Verdict(LOST, part.primary());
  }

  public boolean isReadable() {
    return this == WELL || this == DEGRADED;
  }
}
