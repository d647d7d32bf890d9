package io.regionfs.base.restart;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.SearchPaths;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.Threads;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.threads.DaemonThreads;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A shell that waits beside the node, and acts when the node ends without having dismissed it. It
 * starts another node if the mount may be restarted, and otherwise aborts the connection: {@code
 * holder.sh}.
 *
 * <p>The kernel aborts a connection by itself only when all threads of the node have ended. But a
 * thread that has the kernel drop pages or names waits for other requests, and no signal ends this
 * wait. For the same reason the shell does not wait for the end of the process: it gets a signal
 * when the thread that started it ends.
 */
public final class Watchdog implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Watchdog.class);

  /** A word of its command line. */
  public static final String NAME = "regionfs-holder";

  /** So many nodes in a row may end early. */
  public static final int MOST_ATTEMPTS = 10;

  /**
   * How long programs wait for a node that sleeps instead of taking over. The time in which it
   * runs, waits for a processor or a disk, or is stopped does not count.
   */
  public static final Duration PATIENCE = Duration.ofSeconds(60);

  private static final String CONNECTIONS = "/sys/fs/fuse/connections";
  private static final int STDOUT = 1;

  /** Arguments of fsopen(2) and its relatives. Source: linux/mount.h. */
  private static final long CLOEXEC = 1;

  private static final long CMD_CREATE = 6;

  /**
   * What a watchdog knows of a node that can be restarted, or was.
   *
   * @param note the file for its {@link WatchdogNote}
   * @param log of the node; null: stderr
   * @param waiter the process that stands for the mount in the foreground; 0: there is none
   * @param records the file of the {@link MountRecords}; null: no other node is started
   * @param command that starts another node
   * @param successor a node that is ready to take over; 0: there is none
   */
  public record Plan(
      Path note,
      @Nullable Path log,
      long waiter,
      @Nullable Path records,
      List<String> command,
      long successor) {}

  private final String device;
  private final String connection;
  private final int fuse;

  private final @Nullable Plan plan;
  private final CompletableFuture<Boolean> started = new CompletableFuture<>();
  private final Thread thread = DaemonThreads.create(this::run, "fuse-holder");

  private Watchdog(String device, int fuse, @Nullable Plan plan) {
    this.device = device;
    this.connection = device.substring(device.indexOf(':') + 1);
    this.fuse = fuse;
    this.plan = plan;
  }

  /**
   * Starts a watchdog that only aborts the connection. Does not wait for it.
   *
   * @param device of the mount, as major:minor
   */
  public static Watchdog guard(String device) {
    Watchdog watchdog = new Watchdog(device, -1, null);
    watchdog.thread.start();
    return watchdog;
  }

  /**
   * Starts a watchdog, and returns when it has taken the place of any earlier one.
   *
   * @param fuse the descriptor of the connection
   */
  public static Watchdog start(String device, int fuse, Plan plan) throws IOException {
    Watchdog watchdog = new Watchdog(device, fuse, plan);
    watchdog.thread.start();
    try {
      watchdog.started.join();
      return watchdog;
    } catch (CompletionException e) {
      throw new IOException(
          "the holder of the connection cannot start (it needs sh, setsid and setpriv): "
              + e.getCause(),
          e);
    }
  }

  private void run() {
    boolean mounted = new File(CONNECTIONS, connection).exists();
    int own = mounted ? -1 : mountControlFilesystem();
    String directory =
        own < 0 ? CONNECTIONS : "/proc/" + ProcessHandle.current().pid() + "/fd/" + own;
    try {
      if (!mounted && own < 0) {
        LOG.info(
            "If this daemon is killed, its mount may need 'umount -f': {} is not mounted",
            CONNECTIONS);
      }
      keep(directory + "/" + connection + "/abort");
    } catch (IOException | RuntimeException e) {
      if (!started.completeExceptionally(e)) {
        LOG.warn(
            "The mount has no holder any more, and would end with this process: {}", e.toString());
      } else if (plan == null) {
        LOG.info("If this daemon is killed, its mount may need 'umount -f': {}", e.getMessage());
      }
    } catch (InterruptedException e) {
      started.completeExceptionally(e);
    } finally {
      if (own >= 0) {
        LibC.INSTANCE.close(own);
      }
    }
  }

  /** Keeps a shell running until this thread is interrupted. */
  private void keep(String abort) throws IOException, InterruptedException {
    while (true) {
      Process shell = startShell(abort);
      try {
        if (plan != null) {
          adoptNote(shell, plan.note);
        }
        started.complete(true);
        shell.waitFor();
      } finally {
        shell.destroyForcibly().waitFor();
      }
      if (plan == null) {
        return;
      }
      LOG.warn(
          "The holder of the connection, process {}, has ended: starting another", shell.pid());
      TimeUnit.MILLISECONDS.sleep(100);
    }
  }

  private Process startShell(String abort) throws IOException {
    List<String> command = new ArrayList<>(plan == null ? List.of() : List.of("setsid"));
    command.addAll(
        List.of(
            "setpriv",
            "--pdeathsig",
            "VTALRM",
            "sh",
            "-c",
            "eval \"$REGIONFS_HOLDER\"",
            NAME,
            abort));
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(new File("/"))
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    builder.environment().put("REGIONFS_HOLDER", Scripts.HOLDER);
    MountTable.now().mounts().stream()
        .filter(mount -> mount.device().equals(device))
        .forEach(mount -> SearchPaths.keepOutOf(mount.mountPoint(), builder.environment()));
    if (plan == null) {
      return builder.start();
    }
    command.addAll(
        Stream.of(
                plan.note,
                plan.log,
                plan.records,
                plan.waiter,
                plan.successor,
                MOST_ATTEMPTS,
                PATIENCE.toSeconds())
            .map(word -> Objects.toString(word, ""))
            .toList());
    command.addAll(plan.command);
    builder.command(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    return plan.records == null
        ? builder.start()
        : Descriptors.startWith(
            builder.redirectOutput(ProcessBuilder.Redirect.INHERIT), fuse, STDOUT);
  }

  /**
   * Makes the shell's file the note. The shell does not do that itself: a slow one, whose node has
   * died meanwhile, would displace the watchdog of a later node and then end that node's mount.
   */
  private static void adoptNote(Process shell, Path note) throws IOException, InterruptedException {
    Path written = note.resolveSibling(note.getFileName() + "." + shell.pid());
    while (WatchdogNote.read(written).watchdog() != shell.pid()) {
      if (shell.waitFor(1, TimeUnit.MILLISECONDS)) {
        Files.deleteIfExists(written);
        throw new IOException("it has not written " + note);
      }
    }
    Files.move(written, note, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Returns a descriptor of a mount that is attached nowhere; negative for users but root. */
  private static int mountControlFilesystem() {
    byte[] type = "fusectl\0".getBytes(StandardCharsets.US_ASCII);
    long name = RawMemory.allocate(type.length);
    RawMemory.put(name, type, 0, type.length);
    long context = LibC.INSTANCE.syscall(Syscalls.FSOPEN, name, CLOEXEC, 0, 0, 0, 0);
    RawMemory.free(name);
    if (context < 0) {
      return -1;
    }
    long mount =
        LibC.INSTANCE.syscall(Syscalls.FSCONFIG, context, CMD_CREATE, 0, 0, 0, 0) < 0
            ? -1
            : LibC.INSTANCE.syscall(Syscalls.FSMOUNT, context, CLOEXEC, 0, 0, 0, 0);
    LibC.INSTANCE.close((int) context);
    return (int) mount;
  }

  /** Ends the shell, without an abort. */
  @Override
  public void close() {
    thread.interrupt();
    Threads.joinUninterruptibly(thread);
  }
}
