package io.regionfs.jobs.agent;

import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.copy.archive.ChangeTimes;
import io.regionfs.copy.staging.CopyNotes;
import io.regionfs.copy.staging.ParallelCopy;
import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.copy.staging.TargetRights;
import io.regionfs.copy.staging.TargetTree;
import io.regionfs.copy.staging.TreeListing;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/** An agent's steps of a stage-in and a stage-out. {@code copy.staging} has their rules. */
final class TreeCopy {
  private final LongConsumer progress;
  private final ParallelCopy copies;

  /**
   * @param progress gets the bytes that pass, and one for each file
   */
  TreeCopy(LongConsumer progress) {
    this.progress = progress;
    this.copies = new ParallelCopy(progress);
  }

  /** Ends all copies, and gives them a moment to remove their unfinished files. */
  void abort(Duration patience) {
    copies.abort();
    try {
      boolean _ = HostProcesses.await(copies::isIdle, patience);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  StagingMessages.Tree list(StagingMessages.Source source) throws IOException {
    return new TreeListing(source, progress).list();
  }

  /** A stage-in need not close a mount that admits only its user. */
  StagingMessages.Copied narrow(StagingMessages.Copy request) throws SystemCallException {
    List<String> remarks = new ArrayList<>();
    if (request.lastCopy() || admitsOtherUsers(Path.of(request.to()))) {
      try (TargetTree target = new TargetTree(request.to())) {
        TargetRights rights = new TargetRights(request, target);
        for (String name : Shares.names(request.items())) {
          rights.narrow(name).ifPresent(remarks::add);
          progress.accept(1);
        }
      }
    }
    return new StagingMessages.Copied("", remarks, List.of());
  }

  private static boolean admitsOtherUsers(Path mountPoint) {
    return MountTable.now()
        .above(DefaultDirectories.resolved(mountPoint))
        .filter(mount -> mount.hasOption("allow_other"))
        .isPresent();
  }

  static void restore(StagingMessages.Restore request) throws IOException {
    try (TargetTree target = new TargetTree(request.target())) {
      target.restore(request.modes());
    }
  }

  /** See {@link ParallelCopy#copy}. */
  StagingMessages.Copied copy(StagingMessages.Copy request) throws IOException {
    return reply(copies.copy(request));
  }

  StagingMessages.Copied finishDirectories(StagingMessages.Directories request) throws IOException {
    return reply(copies.finishDirectories(request));
  }

  private static StagingMessages.Copied reply(CopyNotes notes) {
    if (notes.hasFailed()) {
      throw new CommandException(notes.failure());
    }
    return notes.reply();
  }

  void orderChangeTimes(StagingMessages.Share copied) throws SystemCallException {
    ChangeTimes.order(
        RawNames.of(copied.directory()), Shares.names(copied.items()), () -> progress.accept(1));
  }
}
