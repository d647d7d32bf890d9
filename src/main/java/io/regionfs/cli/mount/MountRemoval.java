package io.regionfs.cli.mount;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.Fusermount;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountUsers;
import io.regionfs.base.posix.processes.ThisProcess;
import io.regionfs.cli.lookup.RootsMounts;
import io.regionfs.cli.output.WorkDisplay;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.RunningMounts;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Unmounts, by the system call or by fusermount, depending on what the user may do. */
public final class MountRemoval {
  private static final long POLL_MILLIS = 20;
  private static final Duration DEADLINE = Duration.ofSeconds(60);

  private MountRemoval() {}

  /**
   * @param lazy whether to unmount even if the mount is in use
   * @throws CommandException if the mount is in use; the message names the processes
   */
  public static void detach(Path mountPoint, boolean lazy) {
    ThisProcess.leave(mountPoint);
    if (LibC.INSTANCE.umount2(mountPoint.toString(), lazy ? LibC.MNT_DETACH : 0) != 0) {
      int errno = LibC.errno();
      if (errno == Errno.EPERM.code()) {
        if (RootsMounts.all().stream().anyMatch(node -> node.mountPoint().equals(mountPoint))) {
          throw new CommandException(
              "permission denied: root has mounted " + mountPoint + ", so unmount it as root");
        }
        fusermount(mountPoint, lazy);
        return;
      }
      throw errno == Errno.EBUSY.code()
          ? busy(mountPoint)
          : new CommandException("cannot unmount " + mountPoint + ": error " + errno);
    }
  }

  private static void fusermount(Path mountPoint, boolean lazy) {
    List<String> command = new ArrayList<>(List.of(Fusermount.program(), "-u"));
    if (lazy) {
      command.add("-z");
    }
    command.add("--");
    command.add(mountPoint.toString());
    try {
      Process process =
          new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectInput(new File("/dev/null"))
              .start();
      String said =
          new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
      if (process.waitFor() != 0) {
        throw said.contains("busy") ? busy(mountPoint) : new CommandException(said);
      }
    } catch (IOException e) {
      throw new CommandException(
          "cannot run fusermount: install fuse3 (" + e.getMessage() + ")", e);
    } catch (InterruptedException e) {
      throw new CommandException("interrupted", e);
    }
  }

  private static CommandException busy(Path mountPoint) {
    List<MountUsers.User> users = MountUsers.of(mountPoint);
    return new CommandException(
        mountPoint
            + " is in use"
            + (users.isEmpty() ? "" : " by " + MountUsers.text(users))
            + ": stop that, or unmount with --lazy");
  }

  /**
   * Waits for the last node of a directory that umount(8) has unmounted, which does not wait for it
   * itself. Its state directory is in use until it has ended.
   */
  static void awaitEndOfLast(Path mountPoint, Path stateDirectory, WorkDisplay display)
      throws InterruptedException {
    Optional<RunningMounts.Entry> last = RunningMounts.ofThisUser().at(mountPoint);
    if (last.isPresent()
        && last.get().stateDirectory().equals(stateDirectory)
        && !MountTable.now().isRegionFs(mountPoint)) {
      awaitEnd(last.get(), DEADLINE, display);
    }
    // The node takes itself off the list early. If it hangs, the next one says who has the state.
    boolean _ = hasEnded(() -> !display.isBusy(), DEADLINE, display);
  }

  /**
   * @param deadline how long the node may take without getting on with its work
   * @throws CommandException if the node has not ended in time
   */
  public static void awaitEnd(RunningMounts.Entry node, Duration deadline, WorkDisplay display)
      throws InterruptedException {
    if (!hasEnded(() -> !node.isRunning(), deadline, display)) {
      throw new CommandException(
          node.mountPoint()
              + " is unmounted, but process "
              + node.pid()
              + " has not ended within "
              + deadline.toSeconds()
              + " s: see its log in "
              + node.stateDirectory());
    }
  }

  /** Waits as long as the node gets on with its work. */
  private static boolean hasEnded(BooleanSupplier ended, Duration deadline, WorkDisplay display)
      throws InterruptedException {
    long end = System.nanoTime() + deadline.toNanos();
    while (!ended.getAsBoolean()) {
      if (display.hasAdvanced()) {
        end = System.nanoTime() + deadline.toNanos();
      }
      if (System.nanoTime() - end > 0) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    return true;
  }
}
