package io.regionfs.daemon.options;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Users;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * What {@code mode=}, {@code uid=} and {@code gid=} give the root directory; null leaves it as it
 * is. Source: tmpfs(5).
 */
public record RootAttributes(@Nullable Integer mode, @Nullable Integer uid, @Nullable Integer gid) {
  public static final RootAttributes NONE = new RootAttributes(null, null, null);

  private static final int PERMISSIONS = 07777;

  /** For chown(2), the next number means no change. */
  private static final long LARGEST_ID = 0xffff_fffeL;

  RootAttributes withMode(String text) {
    String digits = UserInput.strip(text);
    if (!digits.matches("0*[0-7]{1,4}")) {
      throw new IllegalArgumentException("mode '" + text + "' is not octal, as 755 or 1777");
    }
    return new RootAttributes(Integer.parseInt(digits, 8), uid, gid);
  }

  RootAttributes withOwner(String text) {
    return new RootAttributes(mode, id(text, "user", Users::numberOf), gid);
  }

  RootAttributes withGroup(String text) {
    return new RootAttributes(mode, uid, id(text, "group", Users::numberOfGroup));
  }

  private static int id(String text, String kind, Function<String, @Nullable Integer> known) {
    String name = UserInput.strip(text);
    if (name.matches("\\d{1,10}") && Long.parseLong(name) <= LARGEST_ID) {
      return Integer.parseUnsignedInt(name);
    }
    Integer id = known.apply(name);
    if (id == null) {
      throw new IllegalArgumentException(
          "this host has no " + kind + " '" + text + "': give a known name, or a number");
    }
    return id;
  }

  /** Empty if the root has these attributes already, so that any host may repeat them. */
  public Optional<AttributeChange> changeOf(Attributes root) {
    boolean same =
        (mode == null || mode == (root.mode() & PERMISSIONS))
            && (uid == null || uid == root.uid())
            && (gid == null || gid == root.gid());
    return same
        ? Optional.empty()
        : Optional.of(new AttributeChange(mode, uid, gid, null, null, null));
  }

  /** As in a list of {@code -o}. */
  public List<String> words() {
    List<String> words = new ArrayList<>();
    if (mode != null) {
      words.add("mode=" + Integer.toOctalString(mode));
    }
    if (uid != null) {
      words.add("uid=" + Integer.toUnsignedString(uid));
    }
    if (gid != null) {
      words.add("gid=" + Integer.toUnsignedString(gid));
    }
    return words;
  }
}
