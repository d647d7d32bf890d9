package io.regionfs.net.verbs.lanes;

/**
 * How long a round trip and a byte take on an idle lane to one peer. A busy machine only makes
 * samples longer. So both estimates fall at once, and one slow sample hardly raises them.
 *
 * <p>Safe for use by many threads: a lost update only delays the adjustment.
 */
final class LaneTimes {
  private volatile double roundTripNanos = Double.POSITIVE_INFINITY;

  /** The lesser of the last two samples. */
  private volatile double nanosPerByte;

  private volatile double lastNanosPerByte;

  void onRoundTrip(long nanos) {
    roundTripNanos = Math.min((double) nanos, 1 + roundTripNanos * 9 / 8);
  }

  /** One lane has carried so many bytes in this time, which includes a round trip. */
  void onBytes(long bytes, long nanos) {
    double sample = Math.max(0, nanos - roundTripNanos) / bytes;
    nanosPerByte = Math.min(sample, lastNanosPerByte);
    lastNanosPerByte = sample;
  }

  /** Whether so many bytes take one lane at least as long as so many round trips. */
  boolean outlast(long bytes, int roundTrips) {
    return roundTrips == 0 || bytes * nanosPerByte >= roundTrips * roundTripNanos;
  }
}
