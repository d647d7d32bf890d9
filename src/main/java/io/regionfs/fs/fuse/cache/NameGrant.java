package io.regionfs.fs.fuse.cache;

/** The kernel's permission to cache one name of an answer. */
public final class NameGrant {
  /** The kernel may not cache the name. */
  public static final NameGrant NONE = new NameGrant(0, () -> {});

  private final long nanos;
  private final Runnable sent;

  NameGrant(long nanos, Runnable sent) {
    this.nanos = nanos;
    this.sent = sent;
  }

  /** For how long; 0: not at all. */
  public long nanos() {
    return nanos;
  }

  /** Called once, when the answer has been sent or has failed. */
  public void sent() {
    sent.run();
  }
}
