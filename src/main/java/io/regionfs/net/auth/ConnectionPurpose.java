package io.regionfs.net.auth;

/** What a connection is for. Each purpose has a key of its own, so a proof is good for one only. */
public enum ConnectionPurpose {
  CALLS,
  MEMORY,
  /** The log between replicas of the metadata service. */
  LOG
}
