package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.protocol.Request;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Extended attributes that carry commands to the node, and belong to no file. Thread-safe. */
public final class ControlAttributes {
  /** Gives the values. It must not wait for the mount or for other hosts. */
  public interface Answers {
    /**
     * @param name without the prefix
     * @param inode whose attribute is read
     * @param thread the reader, which waits for the value; 0 if this node does not see it
     */
    byte[] get(String name, InodeId inode, int thread);
  }

  private record Listener(String prefix, int user, Answers answers) {}

  private volatile @Nullable Listener listener;

  /**
   * @param user all others are refused
   */
  public void listen(String prefix, int user, Answers answers) {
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
    return known.answers.get(text.substring(known.prefix.length()), in.node(), in.thread());
  }
}
