package io.regionfs.temporary.agent;

import io.regionfs.posix.FileStat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Tells what a job has changed from what was staged in, and so what a stage-out has to copy. A file
 * that the job has not changed never goes back to where it came from, and replaces no newer file
 * elsewhere.
 *
 * @param progress grows by the bytes that are read
 */
record JobChanges(AtomicLong progress) {

  /** The versions of these files now. Hard links are read once. */
  StagedInput record(AgentCall.Share share) throws IOException, InterruptedException {
    Map<String, StagedInput.Version> all = new HashMap<>();
    TreeCopy.inStreams(share.items(), items -> record(share.directory(), items))
        .forEach(all::putAll);
    return new StagedInput(share.directory(), all);
  }

  private Map<String, StagedInput.Version> record(String directory, List<AgentCall.Item> items)
      throws IOException {
    Map<String, StagedInput.Version> found = new HashMap<>();
    try (FileVersions versions = new FileVersions(directory, progress)) {
      for (AgentCall.Item item : items) {
        versions
            .of(item.names().get(0))
            .ifPresent(version -> item.names().forEach(name -> found.put(name, version)));
      }
    }
    return found;
  }

  /** Those of the request's items that have to be copied, in their order. */
  AgentCall.Selected select(AgentCall.Copy request) throws IOException, InterruptedException {
    AgentCall.Selected all = new AgentCall.Selected(new ArrayList<>(), new ArrayList<>());
    for (AgentCall.Selected part :
        TreeCopy.inStreams(request.items(), items -> select(request, items))) {
      all.items().addAll(part.items());
      all.newer().addAll(part.newer());
    }
    return all;
  }

  private AgentCall.Selected select(AgentCall.Copy request, List<AgentCall.Item> items)
      throws IOException {
    AgentCall.Selected selected = new AgentCall.Selected(new ArrayList<>(), new ArrayList<>());
    TargetTree target = new TargetTree(request.to());
    try (FileVersions versions = new FileVersions(request.from(), progress)) {
      for (AgentCall.Item item : items) {
        List<String> names = new ArrayList<>();
        List<String> links = new ArrayList<>();
        for (String name : item.names()) {
          StagedInput.Version staged = request.input().versions().get(name);
          if (staged == null || !versions.isUnchanged(name, staged)) {
            names.add(name);
          } else if (request.input().isTarget()) {
            // A new hard link needs its file in the same archive.
            if (item.names().size() > 1 && isAsStaged(target.find(name), staged)) {
              links.add(name);
            }
          } else if (!request.directories() && isNewer(target.find(name), staged)) {
            selected.newer().add(name);
          } else {
            names.add(name);
          }
        }
        if (!names.isEmpty()) {
          names.addAll(links);
          selected.items().add(new AgentCall.Item(item.bytes(), item.dense(), names, item.stamp()));
        }
      }
    }
    return selected;
  }

  private static boolean isAsStaged(Optional<FileStat> found, StagedInput.Version staged) {
    return found.filter(stat -> FileVersions.modified(stat) == staged.modified()).isPresent();
  }

  private static boolean isNewer(Optional<FileStat> found, StagedInput.Version staged) {
    return found
        .filter(stat -> !stat.isDirectory() && FileVersions.modified(stat) > staged.modified())
        .isPresent();
  }
}
