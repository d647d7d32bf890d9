package io.regionfs.base.model;

import java.nio.charset.StandardCharsets;
import java.util.UUID;

/**
 * Tells a file at its origin from others that have its path, size and times. It is the same on all
 * hosts that read the origin.
 *
 * @param value a hash, whose lowest bit says whether it {@linkplain #lasts lasts}
 */
public record FileIdentity(long value) {
  /** The origin offers nothing, or the file was imported by a release up to 0.9.0. */
  public static final FileIdentity NONE = new FileIdentity(0);

  /** From marks that the file keeps for its life. Pieces on disks depend on the formula. */
  public static FileIdentity lasting(String marks) {
    return new FileIdentity(hash(marks) | 1);
  }

  /** From marks that the file keeps until its filesystem is unmounted. */
  public static FileIdentity passing(String marks) {
    return new FileIdentity(hash(marks) << 2 | 2);
  }

  private static long hash(String text) {
    UUID digest = UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8));
    return digest.getMostSignificantBits() ^ digest.getLeastSignificantBits();
  }

  public boolean isKnown() {
    return value != 0;
  }

  /** Whether a later cache recognises the file by it. */
  public boolean lasts() {
    return (value & 1) != 0;
  }
}
