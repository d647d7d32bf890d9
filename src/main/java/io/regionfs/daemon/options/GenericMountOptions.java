package io.regionfs.daemon.options;

import io.regionfs.base.model.UserInput;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The options in {@code -o} lists that mount(8) and every filesystem know, beside the options of
 * {@link MountFlags}. Source: mount(8), fstab(5), nfs(5), tmpfs(5).
 */
public final class GenericMountOptions {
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

  /** Options of NFS and tmpfs that only tune those, or ask for what is so anyway. */
  private static final Pattern FOREIGN_TUNING =
      Pattern.compile(
          "(no)?(intr|ac|cto|resvport)|fg|lock|acl|inode64|sec=sys|local_lock=none"
              + "|((nfs)?vers|minorversion|[rw]size|nconnect|timeo|retrans|retry|lookupcache"
              + "|actimeo|ac(reg|dir)(min|max))=.+");

  private static final String FABRIC = "write fabric=soft for TCP, or fabric=verbs for RDMA";

  /** Options of NFS and tmpfs that promise something, which must not be dropped silently. */
  private static final Map<String, String> FOREIGN_REFUSED =
      Map.of(
          "proto", FABRIC,
          "tcp", FABRIC,
          "rdma", FABRIC,
          "port", "write the source as HOST:PORT",
          "sec", "write secret_file=FILE,encrypt",
          "bg", "write nofail or x-systemd.automount",
          "nolock", "locks always hold on all hosts; leave it out",
          "huge", "write huge_pages=auto|always|never",
          "nr_blocks", "write size=SIZE",
          "nr_inodes", "'regionfs quota set --files' limits the number of files");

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

  private GenericMountOptions() {}

  /** The words of several lists, without blanks around them. A value in quotes may have commas. */
  public static List<String> split(List<String> lists) {
    List<String> words = new ArrayList<>();
    for (String list : lists) {
      COMMA.splitAsStream(list).map(UserInput::strip).filter(s -> !s.isEmpty()).forEach(words::add);
    }
    return words;
  }

  /** The last value of an option in several lists. Its name may have underscores for hyphens. */
  public static Optional<String> valueOf(String name, List<String> lists) {
    return split(lists).stream()
        .filter(word -> word.replace('_', '-').startsWith(name + "="))
        .map(word -> UserInput.strip(value(word)))
        .reduce((earlier, later) -> later);
  }

  /** The value of a word, without quotes. */
  static String value(String word) {
    String value = word.substring(word.indexOf('=') + 1);
    boolean quoted = value.length() > 1 && value.startsWith("\"") && value.endsWith("\"");
    return quoted ? value.substring(1, value.length() - 1) : value;
  }

  static boolean hasNoEffect(String word) {
    return WITHOUT_EFFECT.contains(word)
        || FOREIGN_TUNING.matcher(word).matches()
        || PREFIXES_WITHOUT_EFFECT.stream().anyMatch(word::startsWith);
  }

  /**
   * @throws IllegalArgumentException if mount(8) knows the option, but RegionFS cannot do it
   */
  static void refuseImpossible(String word) {
    String reason = REFUSED.getOrDefault(word, FOREIGN_REFUSED.get(word.split("=", 2)[0]));
    if (reason != null) {
      throw new IllegalArgumentException("mount option '" + word + "' is not possible: " + reason);
    }
  }
}
