package io.regionfs.copy.staging;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.CacheCopyRules;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Tells what a job has changed from what was staged in, and so what a stage-out has to copy. A file
 * that the job has not changed never goes back to where it came from, and replaces no newer file
 * elsewhere.
 *
 * @param progress grows by the bytes that are read
 */
public record JobChanges(AtomicLong progress) {

  /** The versions of these files now. Hard links are read once. */
  public StagedInput record(StagingMessages.Share share) throws IOException {
    Map<String, StagedInput.Version> all = new HashMap<>();
    Shares.inBatches(share.items(), items -> record(share.directory(), items)).forEach(all::putAll);
    return new StagedInput(share.directory(), all);
  }

  private Map<String, StagedInput.Version> record(
      String directory, List<StagingMessages.Item> items) throws IOException {
    Map<String, StagedInput.Version> found = new HashMap<>();
    try (FileVersions versions = new FileVersions(directory, progress)) {
      for (StagingMessages.Item item : items) {
        // A name that has vanished during the stage-in has no version.
        List<String> names =
            item.names().size() == 1
                ? item.names()
                : item.names().stream().filter(versions::exists).toList();
        names.stream()
            .findFirst()
            .flatMap(versions::of)
            .ifPresent(version -> names.forEach(name -> found.put(name, version)));
      }
    }
    return found;
  }

  /** Those of the request's items that have to be copied, in their order. */
  public StagingMessages.Selected select(StagingMessages.Copy request) throws IOException {
    StagingMessages.Selected all =
        new StagingMessages.Selected(new ArrayList<>(), new ArrayList<>());
    for (StagingMessages.Selected part :
        Shares.inBatches(request.items(), items -> select(request, items))) {
      all.items().addAll(part.items());
      all.newer().addAll(part.newer());
    }
    return all;
  }

  private StagingMessages.Selected select(
      StagingMessages.Copy request, List<StagingMessages.Item> items) throws IOException {
    StagingMessages.Selected selected =
        new StagingMessages.Selected(new ArrayList<>(), new ArrayList<>());
    try (TargetTree target = new TargetTree(request.to());
        FileVersions versions = new FileVersions(request.from(), progress)) {
      for (StagingMessages.Item item : items) {
        if (!request.directories() && Journals.hasPair(item.names())) {
          selectDatabase(request, item, target, versions, selected);
          continue;
        }
        List<String> names = new ArrayList<>();
        List<String> links = new ArrayList<>();
        for (String name : item.names()) {
          StagedInput.Version staged = request.input().versions().get(name);
          if (staged == null || isChanged(request, name, versions) || hidesNames(request, name)) {
            names.add(name);
          } else if (request.input().isTarget()) {
            // A new hard link needs its file in the same item.
            if (item.names().size() > 1
                && target.findIfReadable(name).filter(staged::has).isPresent()) {
              links.add(name);
            }
          } else if (!request.directories() && isNewer(target.findIfReadable(name), staged)) {
            selected.newer().add(name);
          } else {
            names.add(name);
          }
        }
        if (!names.isEmpty()) {
          names.addAll(links);
          selected.items().add(new StagingMessages.Item(item.bytes(), names, item.stamp()));
        }
      }
    }
    return selected;
  }

  /** A database and its journals are copied together, or not at all. */
  private static void selectDatabase(
      StagingMessages.Copy request,
      StagingMessages.Item item,
      TargetTree target,
      FileVersions versions,
      StagingMessages.Selected selected) {
    Map<String, StagedInput.Version> staged = request.input().versions();
    if (item.names().stream().anyMatch(name -> isChanged(request, name, versions))) {
      selected.items().add(item);
    } else if (!request.input().isTarget()) {
      List<String> newer =
          item.names().stream()
              .filter(name ->
                  isNewer(target.findIfReadable(name), Objects.requireNonNull(staged.get(name))))
              .toList();
      selected.newer().addAll(newer);
      if (newer.isEmpty()) {
        selected.items().add(item);
      }
    }
  }

  /** The version of a link says nothing about the file that takes its place. */
  private static boolean isChanged(
      StagingMessages.Copy request, String name, FileVersions versions) {
    StagedInput.Version staged = request.input().versions().get(name);
    return staged == null || request.input().follows(name) || !versions.isUnchanged(name, staged);
  }

  /** The version of a cache's directory does not show that the job has removed an origin's file. */
  private static boolean hidesNames(StagingMessages.Copy request, String name) {
    String path = RawNames.of(request.from()) + name.substring(1) + "/";
    try {
      return request.directories()
          && CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, path)
          && !CacheCopyRules.hiddenNames(AtSyscalls.AT_FDCWD, path).isEmpty();
    } catch (SystemCallException e) {
      return true; // copying it fails, too, and says why
    }
  }

  private static boolean isNewer(Optional<FileStat> found, StagedInput.Version staged) {
    return found
        .filter(stat -> !stat.isDirectory() && stat.modifiedNanos() > staged.modified())
        .isPresent();
  }
}
