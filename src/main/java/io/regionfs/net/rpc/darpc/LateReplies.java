package io.regionfs.net.rpc.darpc;

import java.util.HashMap;
import java.util.Map;

/**
 * Counts the replies that are still to come for calls whose callers have given up.
 *
 * <p>The server takes in a limited number of requests that it has not answered. Then it posts no
 * more receive buffers. On iWARP, a message that finds no buffer ends the connection. So the place
 * of a call that was given up becomes free:
 *
 * <ul>
 *   <li>at once, while fewer than {@code bound} late replies are expected;
 *   <li>otherwise when its reply arrives.
 * </ul>
 */
final class LateReplies {
  private final Map<Integer, PendingCall> pending;
  private final int bound;

  /**
   * By ticket: whether the call still occupies a place among the calls in flight. Guarded by this.
   */
  private final Map<Integer, Boolean> expected = new HashMap<>();

  /**
   * @param pending the calls in flight by ticket; the thread that receives a reply removes its call
   */
  LateReplies(Map<Integer, PendingCall> pending, int bound) {
    this.pending = pending;
    this.bound = bound;
  }

  /** Gives up a call. Returns whether its place is free now. */
  synchronized boolean giveUp(PendingCall call) {
    if (!pending.remove(call.ticket(), call)) {
      return true; // its reply came at the last moment
    }
    boolean keepsPlace = expected.size() >= bound;
    expected.put(call.ticket(), keepsPlace);
    return !keepsPlace;
  }

  /** As {@link #giveUp}, for a request that the server may not have taken in yet. */
  synchronized boolean leave(PendingCall call) {
    if (!pending.remove(call.ticket(), call)) {
      return true;
    }
    expected.put(call.ticket(), true);
    return false;
  }

  /** Handles a reply that nobody waits for. Returns whether this frees a place. */
  synchronized boolean arrived(int ticket) {
    return Boolean.TRUE.equals(expected.remove(ticket));
  }
}
