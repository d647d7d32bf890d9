package io.regionfs.memory.homes;

import io.regionfs.base.threads.Environment;
import io.regionfs.proto.Exposures;
import java.util.concurrent.TimeUnit;

/**
 * What this host knows of a home's round of keys, over one connection. A home that runs short of
 * keys begins a new round, and evicts those of the old one some time later. So a host uses a key
 * only if it has lately seen that the key's round goes on. Safe for use by many threads.
 */
public final class KnownRound {
  /** For so long a host relies on the number that it has seen. */
  public static final long TRUSTED_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Environment environment;
  private volatile long address;
  private volatile int key;
  private volatile long number;
  private volatile long seenAt;

  KnownRound(Environment environment) {
    this.environment = environment;
    this.seenAt = environment.nanos() - TRUSTED_NANOS;
  }

  /** 0 before the first key, and at a home of a release without rounds. */
  public long number() {
    return number;
  }

  public long address() {
    return address;
  }

  public int key() {
    return key;
  }

  /** Whether the number has to be read again. To be asked before {@link #number}. */
  public boolean isStale() {
    return number != 0 && now() - seenAt >= TRUSTED_NANOS;
  }

  public long now() {
    return environment.nanos();
  }

  public void onAnswer(Exposures answer, long askedAt) {
    if (answer.getRound() != 0) {
      address = answer.getRoundAddress();
      key = answer.getRoundKey();
      onSeen(answer.getRound(), askedAt);
    }
  }

  public synchronized void onSeen(long round, long askedAt) {
    number = Math.max(number, round);
    if (askedAt - seenAt > 0) {
      seenAt = askedAt;
    }
  }
}
