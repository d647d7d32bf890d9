package io.regionfs.fuse;

import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.threads.DaemonThreads;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Aborts the mount's connection when the node is killed. The kernel does that by itself only when
 * all threads have ended. But a thread that has the kernel drop pages or names waits for other
 * requests, and no signal ends this wait. Once their threads are gone, the node would never end,
 * and programs would hang instead of getting ENOTCONN.
 *
 * <p>So a shell waits beside the node. It gets a signal when the thread that started it ends, and
 * then writes to the connection's {@code abort} file in the FUSE control filesystem.
 */
final class AbortGuard implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AbortGuard.class);
  private static final String CONNECTIONS = "/sys/fs/fuse/connections";
  private static final String SCRIPT =
      "trap '' HUP INT QUIT TERM; trap 'echo 1; exit' USR1; read -r line";

  /** System calls and their arguments. Source: linux/mount.h. */
  private static final long FSOPEN = 430;

  private static final long FSCONFIG = 431;
  private static final long FSMOUNT = 432;
  private static final long CLOEXEC = 1;
  private static final long CMD_CREATE = 6;

  private final CountDownLatch closed = new CountDownLatch(1);

  /**
   * @param device of the mount, as major:minor
   */
  void start(String device) {
    String connection = device.substring(device.indexOf(':') + 1);
    DaemonThreads.start(() -> guard(connection), "fuse-guard");
  }

  private void guard(String connection) {
    try {
      Process shell = startShell(connection);
      try {
        closed.await();
      } finally {
        shell.destroyForcibly().waitFor();
      }
    } catch (IOException e) {
      LOG.info("If this node is killed, its mount may need 'umount -f': {}", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static Process startShell(String connection) throws IOException {
    boolean mounted = new File(CONNECTIONS, connection).exists();
    int own = mounted ? -1 : mountControlFilesystem();
    try {
      return new ProcessBuilder(
              "setpriv", "--pdeathsig", "USR1", "sh", "-c", SCRIPT, "regionfs-guard")
          .directory(new File("/"))
          .redirectOutput(
              new File(own < 0 ? CONNECTIONS : "/proc/self/fd/" + own, connection + "/abort"))
          .redirectError(ProcessBuilder.Redirect.DISCARD)
          .start();
    } finally {
      if (own >= 0) {
        LibC.INSTANCE.close(own);
      }
    }
  }

  /** Returns a descriptor of a mount that is attached nowhere; negative for users but root. */
  private static int mountControlFilesystem() {
    byte[] type = "fusectl\0".getBytes(StandardCharsets.US_ASCII);
    long name = Memory.allocate(type.length);
    Memory.put(name, type, 0, type.length);
    long context = LibC.INSTANCE.syscall(FSOPEN, name, CLOEXEC, 0, 0, 0, 0);
    Memory.free(name);
    if (context < 0) {
      return -1;
    }
    long mount =
        LibC.INSTANCE.syscall(FSCONFIG, context, CMD_CREATE, 0, 0, 0, 0) < 0
            ? -1
            : LibC.INSTANCE.syscall(FSMOUNT, context, CLOEXEC, 0, 0, 0, 0);
    LibC.INSTANCE.close((int) context);
    return (int) mount;
  }

  /** Ends the shell soon, without an abort. */
  @Override
  public void close() {
    closed.countDown();
  }
}
