package io.regionfs.copy.archive;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a RegionFS mount tells any program about files and hosts. Other filesystems tell nothing.
 */
public final class MountAttributes {
  private static final String VERSION = "user.regionfs.version";
  private static final String HOSTS = "user.regionfs.hosts";
  private static final String DEPENDS_ON = "regionfs.depends_on";
  private static final Pattern HOST = Pattern.compile("(?m)^(here|there) (\\d{1,18}) (.+)$");

  /** A host that takes new files. */
  public record Host(String name, long freeBytes, boolean isHere) {}

  private MountAttributes() {}

  /**
   * The version of a file's bytes. Empty while the file is open for writing; null if the filesystem
   * does not know.
   */
  public static @Nullable String version(int root, String name) throws SystemCallException {
    return attribute(root, name, VERSION);
  }

  static @Nullable String version(int descriptor) throws SystemCallException {
    return text(AtSyscalls.xattr(descriptor, VERSION));
  }

  static boolean hasVersion(DeepPath file) throws SystemCallException {
    byte[] version = AtSyscalls.xattr(file.directory(), file.path(), VERSION);
    return version != null && version.length > 0;
  }

  /**
   * EIO if the file is delegated to an absent host. Its attributes and entries are then those that
   * were reported last. Otherwise a later listing has all names that were made before this call.
   */
  public static void requireCurrent(int directory, String path) throws SystemCallException {
    try {
      var _ =
          CacheCopyRules.isOfOrigin(directory, path); // any stored attribute but an ACL would do
    } catch (SystemCallException e) {
      if (e.errno() == Errno.EIO.code()) {
        throw e;
      }
    }
  }

  /** The message of a failed call on a file. For EIO, it names the hosts that the file needs. */
  public static String reason(int root, String name, SystemCallException failure) {
    return failure.getMessage() + (failure.errno() == Errno.EIO.code() ? needs(root, name) : "");
  }

  /** Names the hosts that a file needs, after a space and in brackets. Empty if none is known. */
  public static String needs(int root, String name) {
    try {
      String hosts = attribute(root, name.isEmpty() ? "." : name, DEPENDS_ON);
      return hosts == null ? "" : " (it depends on " + RawNames.shown(hosts) + ")";
    } catch (SystemCallException e) {
      return ""; // the caller reports its own failure
    }
  }

  /** Empty if the file has none. */
  public static String home(int root, String name) throws SystemCallException {
    return Objects.requireNonNullElse(attribute(root, name, PlacementAttributes.HOME), "");
  }

  public static List<Host> hosts(int directory) throws SystemCallException {
    return HOST.matcher(Objects.requireNonNullElse(attribute(directory, ".", HOSTS), ""))
        .results()
        .map(line ->
            new Host(line.group(3), Long.parseLong(line.group(2)), line.group(1).equals("here")))
        .toList();
  }

  /** Whether an open directory is one of RegionFS. */
  static boolean isInMount(int directory) throws SystemCallException {
    return attribute(directory, ".", HOSTS) != null;
  }

  /** The name of this host. Empty if it takes no files. */
  public static String here(List<Host> hosts) {
    return hosts.stream().filter(Host::isHere).map(Host::name).findAny().orElse("");
  }

  /** What new files in the directory may use, within its quotas. */
  public static long freeBytes(int directory) {
    return Path.of("/proc/self/fd/" + directory).toFile().getUsableSpace();
  }

  private static @Nullable String attribute(int root, String name, String attribute)
      throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, name)) {
      return text(AtSyscalls.xattr(at.directory(), at.path(), attribute));
    }
  }

  private static @Nullable String text(byte @Nullable [] value) {
    return value == null ? null : new String(value, StandardCharsets.ISO_8859_1);
  }
}
