package io.regionfs.model;

import java.util.Collections;
import java.util.List;

/** How failed hosts affect a file. Every command and metric that reports this decides it here. */
public enum FileHealth {
  /** The file has its bytes on as many hosts as it should. */
  WELL,
  /** The file can be read, and has fewer copies than it should. */
  DEGRADED,
  /** The file cannot be read until a host is back. */
  AWAY,
  /** No host has the bytes of the file, or of a stripe. */
  LOST;

  /** What one host has of the bytes that the metadata service lists at it. */
  public enum Bytes {
    PRESENT,
    /** The host is down, or does not answer. */
    AWAY,
    /** The host answers, and does not have them. */
    LOST
  }

  /**
   * @param hosts the home and the hosts with copies, or the hosts with stripes
   * @param replicas on how many hosts the bytes should be
   */
  public static FileHealth of(List<Bytes> hosts, long replicas, boolean striped) {
    int present = Collections.frequency(hosts, Bytes.PRESENT);
    if (striped) {
      return hosts.contains(Bytes.LOST) ? LOST : present < hosts.size() ? AWAY : WELL;
    }
    if (present > 0) {
      return present < replicas ? DEGRADED : WELL;
    }
    return hosts.contains(Bytes.AWAY) ? AWAY : LOST;
  }

  public boolean isReadable() {
    return this == WELL || this == DEGRADED;
  }
}
