package io.regionfs.copy.staging;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.Attributes;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.DirectorySink;
import io.regionfs.copy.archive.EffectiveAccess;
import io.regionfs.copy.archive.RemovalList;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/**
 * The last step of a stage-out: gives directories their times and attributes. One that the target
 * had before keeps its mode, owner, group and ACLs, unless the job has changed those of the
 * staged-in one.
 */
final class StageOutDirectories implements CopyWorker.Policy {
  private final CopyWorker worker;
  private final Set<String> made;

  /**
   * @param made the directories that the target did not have before
   */
  StageOutDirectories(CopyWorker worker, Set<String> made) {
    this.worker = worker;
    this.made = made;
    worker.attributes.expectAcls();
  }

  /**
   * Writes the removals of a writable cache's directory into its copy. An ordinary directory's
   * {@link RemovalList} has been copied as a file.
   */
  static void keepHiddenNames(String name, TargetTree target, TargetRights rights)
      throws IOException {
    try (DeepPath at = DeepPath.of(AtSyscalls.AT_FDCWD, rights.source(name) + "/")) {
      Set<String> hidden =
          CacheCopyRules.isOfOrigin(at.directory(), at.path())
              ? CacheCopyRules.hiddenNames(at.directory(), at.path())
              : Set.of();
      if (!hidden.isEmpty() && target.isDirectory(name)) {
        EffectiveAccess source = EffectiveAccess.ofSource(at.directory(), at.path());
        EffectiveAccess reach = rights.reachIn(name);
        DirectorySink.Place place = target.place(name);
        RemovalList.add(hidden, source, reach, place.directory(), place.name());
      }
    }
  }

  @Override
  public void copy(List<String> names, HardLinks links) throws IOException {
    for (String name : names) {
      if (worker.target.isDirectory(name)) {
        try (SourceFile directory = worker.open(name)) {
          worker.notes.onAttributes(name, apply(directory.described(), name));
        }
      }
    }
  }

  private List<Attributes.Failure> apply(ArchivedFile directory, String name)
      throws SystemCallException {
    if (!made.contains(name) && !worker.rights.hasChangedRights(name)) {
      DirectorySink.Place place = worker.target.place(name);
      return Attributes.applyExceptRights(directory, place.directory(), place.name());
    }
    EffectiveAccess reach = worker.rights.reachIn(ArchivePaths.parent(name));
    DirectorySink.Place place = worker.target.place(name);
    return worker.attributes.apply(directory, reach, place.directory(), place.name());
  }
}
