package io.regionfs.fuse.handlers;

import io.regionfs.fuse.protocol.Request;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import java.nio.charset.StandardCharsets;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Extended attributes that carry commands to the node, and belong to no file. Thread-safe. */
public final class ControlAttributes {
  private record Listener(String prefix, int user, Function<String, byte[]> answers) {}

  private volatile @Nullable Listener listener;

  /**
   * @param user all others are refused
   * @param answers gets a name without the prefix; it must not wait
   */
  public void listen(String prefix, int user, Function<String, byte[]> answers) {
    listener = new Listener(prefix, user, answers);
  }

  /** Null if the name is that of another attribute. */
  byte @Nullable [] answer(Request in, byte[] name) {
    Listener known = listener;
    if (known == null || name.length < known.prefix.length()) {
      return null;
    }
    String text = new String(name, StandardCharsets.ISO_8859_1);
    if (!text.startsWith(known.prefix)) {
      return null;
    }
    if (in.caller().uid() != known.user) {
      throw new FsException(Errno.EPERM, "only the user of the mount may send commands");
    }
    return known.answers.apply(text.substring(known.prefix.length()));
  }
}
