package io.regionfs.base.posix;

import io.regionfs.base.model.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The capabilities(7) of a process that are valid on the whole machine. User 0 of a user namespace,
 * as in a rootless container, has all capabilities in that namespace, but none on the machine. The
 * kernel requires these wherever it calls {@code capable()}.
 *
 * @param bits one bit for each capability, by its number
 */
public record Capabilities(long bits) {
  public static final int DAC_READ_SEARCH = 2;
  public static final int FSETID = 4;
  public static final int IPC_LOCK = 14;
  public static final int SYS_PTRACE = 19;
  public static final int SYS_ADMIN = 21;

  private static final Logger LOG = LoggerFactory.getLogger(Capabilities.class);
  private static final Capabilities NONE = new Capabilities(0);
  private static final String EFFECTIVE = "CapEff:";

  /** The initial user namespace always has this number. Source: linux/nsfs.h. */
  private static final String FIRST_NAMESPACE = "user:[4026531837]";

  /**
   * @param root the directory to use as / (tests have their own)
   */
  public static Capabilities of(Path root) {
    return ofProcess(root.resolve("proc/self"));
  }

  /**
   * @param id a thread of this machine, as this process sees it; 0 for a thread that it does not
   *     see
   */
  public static Capabilities ofThread(int id) {
    return id == 0 ? NONE : ofProcess(Path.of("/proc", Integer.toString(id)));
  }

  private static Capabilities ofProcess(Path process) {
    try (Stream<String> status = Files.lines(process.resolve("status"))) {
      if (isInUserNamespace(process)) {
        return NONE;
      }
      return status
          .filter(line -> line.startsWith(EFFECTIVE))
          .map(line -> Long.parseUnsignedLong(line.substring(EFFECTIVE.length()).strip(), 16))
          .map(Capabilities::new)
          .findFirst()
          .orElse(NONE);
    } catch (IOException | NumberFormatException e) {
      LOG.debug("No capabilities are known: they are taken for none", e);
      return NONE;
    }
  }

  /**
   * Whether the ids of a process may be others than those of the machine.
   *
   * @param process its directory in /proc
   */
  public static boolean isInUserNamespace(Path process) throws IOException {
    Path namespace = process.resolve("ns/user");
    // A kernel without user namespaces has no such link.
    return Files.isSymbolicLink(namespace)
        && !Files.readSymbolicLink(namespace).toString().equals(FIRST_NAMESPACE);
  }

  /**
   * Whether this process may mount. It needs CAP_SYS_ADMIN in the user namespace that owns its
   * mount namespace. To find out, this tries a mount without a type. That always fails: with EPERM
   * if the process may not mount, otherwise with EINVAL.
   */
  public static boolean allowMounting() {
    return LibC.INSTANCE.mount("none", "/", null, 0, null) == 0
        || LibC.errno() != Errno.EPERM.code();
  }

  public boolean has(int capability) {
    return (bits >> capability & 1) == 1;
  }
}
