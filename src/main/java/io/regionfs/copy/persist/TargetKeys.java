package io.regionfs.copy.persist;

import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.ArchivePaths;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The names in a target. A <em>pass</em> is one attempt to write a generation, and is named by the
 * generation's number and a random one.
 *
 * <pre>
 * current                            a symlink to the files of the newest generation at rest
 * manifests/00000007.jsonl           generation 7 is complete
 * plans/00000007-RANDOM              a line "SIZE KEY" for each file that the pass may write
 * plans/00000007-RANDOM.quiet        generation 7 has turned out quiet, see {@link ResumabilityHistory}
 * plans/writer-TIME-RANDOM           a process persists here, see {@link Claim}
 * files/00000007-RANDOM/PATH         a file
 * files/00000007-RANDOM.other/INDEX  a file whose path would not do as a key
 * </pre>
 */
final class TargetKeys {
  static final String CURRENT = "current";
  static final String MANIFESTS = "manifests/";
  static final String PLANS = "plans/";
  static final String FILES = "files/";

  /** S3 allows 1,024, with the target's prefix. */
  private static final int MOST_PATH_BYTES = 600;

  private static final Pattern MANIFEST =
      Pattern.compile(MANIFESTS + "(\\d{8}|[1-9]\\d{8,17})\\.jsonl");
  private static final Pattern OF_PASS =
      Pattern.compile("(?:plans|files)/((\\d{8,18})-\\p{XDigit}{16})(?:(?:\\.other)?/.+)?");

  /** Also what another target has that lies below this one. */
  private static final Pattern OWN =
      Pattern.compile(
          "^(files|manifests|plans)/|/((files|plans)/(\\d{8,18}|writer-\\d+)-\\p{XDigit}{16}|manifests/\\d{8,18}\\.jsonl)");

  /** What XML cannot carry, or some servers refuse or rewrite. */
  private static final Pattern UNSAFE =
      Pattern.compile("[\\p{Cc}\\p{Zl}\\p{Zp}\\\\\\x{fffd}-\\x{ffff}]|(^|/)\\h*\\.{0,2}\\h*(/|$)");

  private static final SecureRandom RANDOM = new SecureRandom();

  private TargetKeys() {}

  static String random() {
    return HexFormat.of().toHexDigits(RANDOM.nextLong());
  }

  static String manifest(long generation) {
    return String.format(Locale.ROOT, "%s%08d.jsonl", MANIFESTS, generation);
  }

  /** A pattern for people, which matches the directories of a generation's files. */
  static String filesOf(PersistTarget target, long generation) {
    return String.format(Locale.ROOT, "%s/%s%08d-*", target, FILES, generation);
  }

  static String newPass(long generation) {
    return String.format(Locale.ROOT, "%08d-%s", generation, random());
  }

  /**
   * @param name its bytes as ISO 8859-1
   * @param index differs for all files of the pass
   */
  static String file(String pass, String name, int index) {
    String path = RawNames.shown(name);
    boolean fits = name.length() <= MOST_PATH_BYTES && !UNSAFE.matcher(path).find();
    return FILES + pass + (fits ? "/" + path : ".other/" + index);
  }

  /**
   * The keys of the directories that {@link #file} has put a file in, with the names of the
   * directories that they stand for.
   */
  static Map<String, String> directoriesOf(String key, String name) {
    Map<String, String> sources = new HashMap<>();
    String source = ArchivePaths.parent(name);
    String at = ArchivePaths.parent(key);
    for (; at.indexOf('/', FILES.length()) >= 0; at = ArchivePaths.parent(at)) {
      sources.put(at, source);
      source = ArchivePaths.parent(source);
    }
    sources.put(at, "");
    return sources;
  }

  /** Whether {@link #file} can have made this key. No such key leads out of the target. */
  static boolean isFile(String key) {
    return key.startsWith(FILES) && passOf(key).isPresent() && !UNSAFE.matcher(key).find();
  }

  static boolean isInOwnDirectory(String key) {
    return OWN.matcher(key).find();
  }

  /** The pass of a plan or a file. */
  static Optional<String> passOf(String key) {
    Matcher parts = OF_PASS.matcher(key);
    return parts.matches() ? Optional.of(parts.group(1)) : Optional.empty();
  }

  /** The generation for which a key was written. Empty for a foreign key. */
  static OptionalLong generationOf(String key) {
    Matcher parts = (key.startsWith(MANIFESTS) ? MANIFEST : OF_PASS).matcher(key);
    return parts.matches()
        ? OptionalLong.of(Long.parseLong(parts.group(parts.groupCount())))
        : OptionalLong.empty();
  }
}
