package io.regionfs.daemon.options;

import io.regionfs.model.UserInput;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The words of {@code -o} lists: what mount(8) and every filesystem know, beside the options of
 * {@link MountFlags}. Source: mount(8), fstab(5).
 */
public final class MountWords {
  /** A comma that is not within double quotes. */
  private static final Pattern COMMA = Pattern.compile(",(?=(?:[^\"]*\"[^\"]*\")*[^\"]*$)");

  /** What is so anyway, or concerns only who calls mount(8). */
  private static final Set<String> WITHOUT_EFFECT =
      Set.of(
          "defaults",
          "auto",
          "noauto",
          "_netdev",
          "nofail",
          "user",
          "nouser",
          "users",
          "nousers",
          "owner",
          "noowner",
          "group",
          "nogroup",
          "async",
          "relatime",
          "nostrictatime",
          "nodiratime",
          "lazytime",
          "nolazytime",
          "noiversion",
          "nomand",
          "silent",
          "loud");

  private static final List<String> PREFIXES_WITHOUT_EFFECT =
      List.of("x-", "X-", "comment=", "user=", "uhelper=", "helper=");

  private static final String RELATIME = "access times follow relatime; noatime switches them off";
  private static final Map<String, String> REFUSED =
      Map.of(
          "strictatime", RELATIME,
          "norelatime", RELATIME,
          "diratime", "reading a directory does not change its access time",
          "remount", "'regionfs restart -o OPTIONS' changes the options of a mount",
          "mand", "Linux has no mandatory locks any more",
          "iversion", "FUSE has no inode versions",
          "nosymfollow", "libfuse does not know it");

  private MountWords() {}

  /** The words of several lists, without blanks around them. A value in quotes may have commas. */
  public static List<String> split(List<String> lists) {
    List<String> words = new ArrayList<>();
    for (String list : lists) {
      COMMA.splitAsStream(list).map(UserInput::strip).filter(s -> !s.isEmpty()).forEach(words::add);
    }
    return words;
  }

  /** The value of a word, without quotes. */
  static String value(String word) {
    String value = word.substring(word.indexOf('=') + 1);
    boolean quoted = value.length() > 1 && value.startsWith("\"") && value.endsWith("\"");
    return quoted ? value.substring(1, value.length() - 1) : value;
  }

  static boolean hasNoEffect(String word) {
    return WITHOUT_EFFECT.contains(word)
        || PREFIXES_WITHOUT_EFFECT.stream().anyMatch(word::startsWith);
  }

  /**
   * @throws IllegalArgumentException if mount(8) knows the option, but RegionFS cannot do it
   */
  static void refuseImpossible(String word) {
    String reason = REFUSED.get(word);
    if (reason != null) {
      throw new IllegalArgumentException("mount option '" + word + "' is not possible: " + reason);
    }
  }
}
