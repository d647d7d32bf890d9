package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.Exclusions;
import io.regionfs.archive.FileNames;
import io.regionfs.archive.FileStatus;
import io.regionfs.posix.NativeText;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Decides whether a directory is quiet by the files that a job writes last in each checkpoint. */
record Markers(Exclusions patterns) {
  /** Why the newest marker does not close all checkpoints; empty if it does. */
  String unrest(Collection<FileStatus> files, Set<String> logs) {
    FileStatus marker =
        files.stream()
            .filter(file -> patterns.matches(file.name()) && !file.isWritten())
            .max(Comparator.comparing(file -> file.stat().modified()))
            .orElse(null);
    if (marker == null) {
      return "there was no marker";
    }
    long large =
        CheckpointShapes.largeBytes(
            files.stream().mapToLong(file -> file.stat().size()).max().orElse(0));
    String shape = CheckpointShapes.shapeOf(FileNames.parent(marker.name())) + "/";
    return files.stream()
        .filter(
            file -> file.isWritten() || file.stat().modified().isAfter(marker.stat().modified()))
        .filter(
            file ->
                CheckpointShapes.shapeOf(file.name()).startsWith(shape)
                    || (file.stat().size() >= large && !logs.contains(file.name())))
        .findAny()
        .map(file -> NativeText.shown(file.name()) + " was newer than the last marker")
        .orElse("");
  }

  /**
   * A directory that is numbered as those with markers, is newer than all markers, and has none.
   */
  Optional<String> findUnmarked(List<ArchivedFile> members) {
    List<ArchivedFile> markers =
        members.stream().filter(file -> file.isFile() && patterns.matches(file.name())).toList();
    Set<String> marked =
        markers.stream().map(file -> FileNames.parent(file.name())).collect(Collectors.toSet());
    Set<String> shapes = marked.stream().map(CheckpointShapes::shapeOf).collect(Collectors.toSet());
    return members.stream()
        .filter(
            file ->
                file.isDirectory()
                    && !marked.contains(file.name())
                    && shapes.contains(CheckpointShapes.shapeOf(file.name())))
        .filter(
            file ->
                markers.stream().noneMatch(marker -> marker.modified().isAfter(file.modified())))
        .findFirst()
        .map(file -> NativeText.shown(file.name()) + " had no marker");
  }
}
