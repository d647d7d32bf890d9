package io.regionfs.memory;

import java.util.OptionalLong;

/**
 * The result of {@link Region#watchWord}.
 *
 * @param value of the word. If it meets the condition, the home keeps nothing
 * @param cancel frees what the home keeps, and does not wait. The listener may still be called
 */
public record WordWatch(long value, Runnable cancel) {
  /** Hears once how a watch has ended, in any thread, even before the watch is returned. */
  @FunctionalInterface
  public interface Listener {
    /**
     * Must not wait.
     *
     * @param met a value that the word has had since the watch began, and that meets its condition.
     *     Empty: the home no longer watches, for example after a move, so the word must be read
     */
    void onEnded(OptionalLong met);
  }
}
