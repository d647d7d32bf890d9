package io.regionfs.fs.fuse.transport;

import io.regionfs.base.model.UserInput;
import java.util.Arrays;
import java.util.Locale;
import java.util.stream.Collectors;

/** How requests get from the kernel to the node's threads. */
public enum Transport {
  /** The last of the others that this mount can use. */
  AUTO,

  /** Threads that sleep in read(2) on /dev/fuse. */
  THREADS,

  /** The same, but one of them polls for a short while before it sleeps. */
  SPIN,

  /** Threads that sleep in io_uring rings, with a queue for each CPU. Needs Linux 6.16. */
  URING;

  /** The name in lower case, as users write it. */
  public String text() {
    return name().toLowerCase(Locale.ROOT);
  }

  /**
   * @throws IllegalArgumentException if there is no such transport; the message lists all
   */
  public static Transport parse(String text) {
    return UserInput.choice(text, values())
        .orElseThrow(() ->
            new IllegalArgumentException(
                "unknown transport '"
                    + text
                    + "' (known: "
                    + Arrays.stream(values()).map(Transport::text).collect(Collectors.joining(", "))
                    + ")"));
  }
}
