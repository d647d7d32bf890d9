package io.regionfs.metadata.client;

import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Decides whether an answer is recent enough to be cached. For this, it keeps when an inode was
 * last dropped, and how many commands of this node that touch the inode are in progress. Several
 * inodes share a stripe, so an answer may be refused because of another inode. Lock-free.
 */
final class CacheGenerations {
  private static final int STRIPES = 1 << 13;

  /** Incremented whenever an inode is dropped. */
  private final AtomicLong clock = new AtomicLong();

  /** For each stripe: the clock when one of its inodes was last dropped. */
  private final AtomicLongArray forgottenAt = new AtomicLongArray(STRIPES);

  /** For each stripe: the commands of this node in progress that touch one of its inodes. */
  private final AtomicIntegerArray changing = new AtomicIntegerArray(STRIPES);

  /** The present time of the clock. Read it before sending a question. */
  long now() {
    return clock.get();
  }

  /**
   * Whether an answer may be cached. The caller makes sure that {@link #forgotten} is not called
   * for this inode meanwhile.
   *
   * @param asked the value of {@link #now} before the question was sent
   * @param own 1 if the answer is the reply to a command that touches the inode, else 0
   */
  boolean mayFill(long inode, long asked, int own) {
    int stripe = stripe(inode);
    return changing.get(stripe) == own && forgottenAt.get(stripe) <= asked; // in this order
  }

  /** The inode was dropped: answers to questions that were sent before now are outdated. */
  void forgotten(long inode) {
    forgottenAt.accumulateAndGet(stripe(inode), clock.incrementAndGet(), Math::max);
  }

  /** A command that touches the inode is about to be sent. {@link #changed} must follow. */
  void change(long inode) {
    changing.incrementAndGet(stripe(inode));
  }

  /** The command has ended, or nobody waits for its outcome any more. */
  void changed(long inode) {
    forgotten(inode);
    changing.decrementAndGet(stripe(inode));
  }

  private static int stripe(long inode) {
    return (int) ((inode * 0x9E3779B97F4A7C15L) >>> 51); // 13 bits
  }
}
