package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.util.regex.Pattern;

/**
 * Recognises the directories that {@code persist} keeps in a mount, which no copy takes: a user's
 * empty one for marks, and the copiers' mailboxes. A name alone does not tell them.
 */
public final class OwnDirectories {
  public static final String PREFIX = ".regionfs-persist-";

  /** It ends with a user id, or with a mailbox's checksum. */
  private static final Pattern NAME =
      Pattern.compile(Pattern.quote(PREFIX) + "(\\d{1,10}|\\p{XDigit}{16})");

  private static final Pattern MAIL =
      Pattern.compile(
          "\\p{XDigit}{16}(\\.\\p{XDigit}{1,16})?\\.(copier|call|order|beat|answer)(\\.new)?");

  private OwnDirectories() {}

  /** Whether the path leads to such a directory, and no program has put anything else into it. */
  public static boolean isOne(int root, String path) {
    if (!NAME.matcher(path.substring(path.lastIndexOf('/') + 1)).matches()) {
      return false;
    }
    try (DeepPath at = DeepPath.of(root, path)) {
      return AtSyscalls.stat(at.directory(), at.path()).isDirectory() && hasOnlyMail(at);
    } catch (SystemCallException e) {
      return true; // it is another user's, a lost host's, or was removed by its copier
    }
  }

  private static boolean hasOnlyMail(DeepPath at) throws SystemCallException {
    int flags = LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;
    int descriptor = AtSyscalls.open(at.directory(), at.path(), flags, 0);
    try {
      return AtSyscalls.list(descriptor).stream()
          .allMatch(one -> MAIL.matcher(one.name()).matches());
    } finally {
      LibC.INSTANCE.close(descriptor);
    }
  }
}
