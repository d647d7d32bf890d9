package io.regionfs.cli.lookup;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.restart.KeptConnection;
import io.regionfs.base.restart.WatchdogNote;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.RunningMounts;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds the node that a command is meant for, or says why none runs. */
public final class ChosenMount {
  private ChosenMount() {}

  /**
   * The mount that the user means.
   *
   * @param directory in the mount; null: the only mount
   */
  public static RunningMounts.Entry of(@Nullable Path directory) {
    RunningMounts running = RunningMounts.ofThisUser();
    return directory == null ? only(running) : at(running, directory);
  }

  /** As {@link #of}, for a command that must see all files of the cluster. */
  public static RunningMounts.Entry whole(@Nullable Path directory) {
    RunningMounts.Entry node = of(directory);
    if (MountTable.rootOf(node.mountPoint()).getNameCount() > 0) {
      throw new CommandException(
          node.mountPoint()
              + " shows only a part of the filesystem: run this outside of the container");
    }
    return node;
  }

  public static RunningMounts.Entry at(RunningMounts running, Path directory) {
    Path mountPoint = DefaultDirectories.mountPoint(directory, MountTable.now());
    MountedNodes nodes = new MountedNodes(running);
    RunningMounts.Entry node = nodes.at(mountPoint).or(() -> nodes.above(mountPoint)).orElse(null);
    if (node == null) {
      return RootsMounts.above(mountPoint);
    }
    WatchdogNote note = WatchdogNote.read(running.watchdogNote(node.mountPoint()));
    if (!node.isRunning() && KeptConnection.exists(running.watchdogNote(node.mountPoint()))) {
      throw new CommandException(
          "the daemon of "
              + node.mountPoint()
              + " is being restarted. Programs wait for it: see the logs of this host's two pods");
    }
    if (!node.isRunning() && note.isHeld()) {
      throw new CommandException(
          "the daemon of "
              + node.mountPoint()
              + " is being restarted. Programs wait for it: see the log in "
              + node.stateDirectory());
    }
    if (!node.isRunning() && !note.reason().isEmpty()) {
      throw new CommandException(
          node.mountPoint()
              + " has ended, because "
              + note.reason()
              + ": "
              + Deployments.afterEnd(node));
    }
    if (!node.isRunning()) {
      throw new CommandException(
          "the daemon of "
              + mountPoint
              + " was killed (pid "
              + node.pid()
              + "): "
              + Deployments.afterEnd(node));
    }
    return node;
  }

  static RunningMounts.Entry only(RunningMounts running) {
    List<RunningMounts.Entry> alive =
        new MountedNodes(running).all().stream().filter(RunningMounts.Entry::isRunning).toList();
    if (alive.isEmpty() && !running.all().isEmpty()) {
      return at(running, running.all().get(0).mountPoint()); // says that it was killed
    }
    if (alive.isEmpty()) {
      alive = RootsMounts.all();
    }
    if (alive.isEmpty()) {
      throw new CommandException(
          "no RegionFS is mounted by this user: " + Deployments.mountCommand());
    }
    if (alive.size() > 1) {
      throw new CommandException(
          "there are several mounts, name one: "
              + ShellQuoting.command(
                  alive.stream().map(RunningMounts.Entry::mountPoint).toArray()));
    }
    return alive.get(0);
  }
}
