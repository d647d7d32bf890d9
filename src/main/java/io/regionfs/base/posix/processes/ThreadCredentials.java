package io.regionfs.base.posix.processes;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.UserNamespace;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads all groups and capabilities of a thread that waits for an answer of this process. This
 * takes some microseconds. Source: proc(5), user_namespaces(7).
 */
public final class ThreadCredentials {
  private static final Logger LOG = LoggerFactory.getLogger(ThreadCredentials.class);
  private static final Path PROC = Path.of("/proc");

  /** Threads of io_uring act for threads that may have changed their groups since. */
  private static final String URING_WORKER = "iou-";

  private static final int FOR_FILES = 3;

  private ThreadCredentials() {}

  /**
   * The credentials are not known, and the result is null, if
   *
   * <ul>
   *   <li>the thread has ended, or this process does not see it;
   *   <li>or it acts for somebody else, as the threads of the kernel's NFS server do.
   * </ul>
   *
   * @param thread as this process sees it; 0 for a thread that it does not see
   * @param uid the user that the thread acts as, by its request
   * @param gid the group that the thread acts as, by its request
   */
  public static @Nullable Credentials of(int thread, int uid, int gid) {
    return thread == 0 ? null : of(PROC, thread, uid, gid);
  }

  /**
   * @param proc the directory to use as /proc (tests have their own)
   */
  static @Nullable Credentials of(Path proc, int thread, int uid, int gid) {
    Path directory = proc.resolve(Integer.toString(thread));
    try {
      byte[] bytes = Files.readAllBytes(directory.resolve("status"));
      List<String> status = new String(bytes, StandardCharsets.ISO_8859_1).lines().toList();
      if (value(status, "Name").startsWith(URING_WORKER)
          || id(status, "Uid") != uid
          || id(status, "Gid") != gid) {
        return null;
      }
      long capabilities = Long.parseUnsignedLong(value(status, "CapEff"), 16);
      UserNamespace namespace =
          capabilities == 0 ? UserNamespace.FIRST : namespace(proc, directory);
      return new Credentials(uid, gid, groups(status), capabilities, namespace, true);
    } catch (IOException | IllegalArgumentException e) {
      LOG.debug("The credentials of thread {} are not known", thread, e);
      return null;
    }
  }

  private static String value(List<String> status, String name) throws IOException {
    for (String line : status) {
      if (line.startsWith(name) && line.startsWith(":", name.length())) {
        return line.substring(name.length() + 1).strip();
      }
    }
    throw new IOException("no " + name + " in the status");
  }

  private static int id(List<String> status, String name) throws IOException {
    return Integer.parseUnsignedInt(value(status, name).split("\\s+", -1)[FOR_FILES]);
  }

  private static Set<Integer> groups(List<String> status) throws IOException {
    String groups = value(status, "Groups");
    return groups.isEmpty()
        ? Set.of()
        : Arrays.stream(groups.split("\\s+", -1))
            .map(Integer::parseUnsignedInt)
            .collect(Collectors.toUnmodifiableSet());
  }

  /** The namespace of this process counts as that of the machine. */
  private static UserNamespace namespace(Path proc, Path directory) throws IOException {
    Path own = proc.resolve("self/ns/user");
    // A kernel without user namespaces has no such link.
    if (!Files.isSymbolicLink(own) || isKnownToBeSame(own, directory.resolve("ns/user"))) {
      return UserNamespace.FIRST;
    }
    return new UserNamespace(
        ranges(directory.resolve("uid_map")), ranges(directory.resolve("gid_map")));
  }

  /** An ordinary user may read the maps of root's threads, but not their links. */
  private static boolean isKnownToBeSame(Path own, Path other) throws IOException {
    try {
      return Files.readSymbolicLink(own).equals(Files.readSymbolicLink(other));
    } catch (AccessDeniedException e) {
      return false;
    }
  }

  /** Each line has the first id in the namespace, the same id outside, and the number of ids. */
  private static List<UserNamespace.Range> ranges(Path map) throws IOException {
    return Files.readAllLines(map).stream()
        .map(line -> line.strip().split("\\s+", -1))
        .map(ids ->
            new UserNamespace.Range(
                Integer.parseUnsignedInt(ids[1]), Integer.parseUnsignedInt(ids[2])))
        .toList();
  }
}
