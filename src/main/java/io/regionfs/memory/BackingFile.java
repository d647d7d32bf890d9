package io.regionfs.memory;

import java.time.Instant;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The tmpfs file of a region whose home is this host, for the kernel to read, write and map itself.
 * Until this object is closed, the length of the file is the size of the region: changing one
 * changes the other.
 */
public interface BackingFile extends AutoCloseable {
  /** A descriptor for reading and writing. The caller must not close it. */
  int descriptor();

  /**
   * When a program read or mapped the file since the kernel got it. Only the first read after a
   * change counts, as with the mount option relatime. Null if no program has read it, and after
   * {@link #close}.
   */
  default @Nullable Instant readAt() {
    return null;
  }

  /**
   * Whether the kernel may have refused to write this file for lack of memory, which it does not
   * report: the host's memory is nearly full, or was when the file last shrank. False after {@link
   * #close}.
   */
  default boolean takeFullMemoryMark() {
    return false;
  }

  /**
   * Until {@link #close}, the listener gets the size after each change that may have extended the
   * file and that the kernel did not make itself. It is called before that change is acknowledged,
   * under the region's lock. It replaces an earlier listener.
   */
  default void onGrowth(LongConsumer listener) {}

  /** Does the same as {@link #close}, and returns {@link #readAt} from before. */
  default @Nullable Instant end() {
    Instant read = readAt();
    close();
    return read;
  }

  /**
   * To be called when the kernel has closed the file. The region keeps the size, times and memory
   * that the kernel gave the file. May be called twice.
   */
  @Override
  void close();
}
