package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.DirectorySink;
import io.regionfs.copy.archive.EffectiveAccess;
import java.io.IOException;
import java.util.List;

/**
 * Copies files into a new cluster, straight to their names. Other jobs may change the source
 * meanwhile: what vanishes is skipped, and a file that changes is copied with a warning.
 */
final class StageInPolicy implements CopyWorker.Policy {
  private static final int PRIVATE = 0700;

  private final CopyWorker worker;

  StageInPolicy(CopyWorker worker) throws SystemCallException {
    this.worker = worker;
    DirectorySink.Place top = worker.target.place(".");
    worker.attributes.noteExisting(top.directory(), top.name());
  }

  @Override
  public void copy(List<String> names, HardLinks links) throws IOException {
    for (String name : names) {
      try (SourceFile file = worker.open(name)) {
        if (worker.request.directories() && file.stat().isDirectory()) {
          copyDirectory(file.described(), name);
        } else if (worker.request.directories() || CopyWorker.isNoFile(file)) {
          drop(name);
        } else {
          copyFile(file, name, links);
        }
      } catch (UnreadableException e) {
        int errno = e.failure().errno();
        if (errno != Errno.ENOENT.code() && errno != Errno.ENOTDIR.code()) {
          throw e;
        }
        drop(name);
      }
    }
  }

  private void copyFile(SourceFile file, String name, HardLinks links) throws IOException {
    DirectorySink.Place place = worker.target.sink().place(name, true);
    try {
      worker.make(file, name, place.directory(), links);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.EEXIST.code()) {
        throw e;
      }
      AtSyscalls.remove(place.directory(), place.name(), false);
      worker.make(file, name, place.directory(), links);
    }
    links.onCopied(file.stat(), name, place.directory(), place.name());
    if (file.hasChanged()) {
      worker.notes.warn(CopyNotes.shown(worker.request.from(), name) + ": " + CopyWorker.CHANGED);
    }
  }

  /** A directory always keeps its group, because new files may inherit it. */
  private void copyDirectory(ArchivedFile directory, String name) throws SystemCallException {
    DirectorySink.Place place = worker.target.sink().place(name, true);
    if (!worker.target.isDirectory(name)) {
      AtSyscalls.makeDirectory(place.directory(), place.name(), PRIVATE);
    }
    var _ = EffectiveAccess.ofSource(directory).giveGroup(place.directory(), place.name());
    worker.notes.onAttributes(
        name,
        worker.attributes.apply(
            directory, EffectiveAccess.EVERYBODY, place.directory(), place.name()));
  }

  /** A directory stays if some of its files were copied in time. */
  private void drop(String name) throws SystemCallException {
    if (worker.request.directories() && worker.target.isDirectory(name)) {
      if (!worker.target.entries(name).isEmpty()) {
        return;
      }
      worker.target.remove(name, true);
    }
    worker.notes.onVanished(name);
  }
}
