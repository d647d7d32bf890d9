package io.regionfs.jobs.agent;

import io.regionfs.copy.staging.JobChanges;
import io.regionfs.copy.staging.Journals;
import io.regionfs.copy.staging.RemovedFiles;
import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagedInput;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.copy.staging.TargetTree;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** The steps of one agent in a stage-in and a stage-out, with a local directory for the mount. */
public final class LocalStaging {
  private final TreeCopy copier = new TreeCopy(bytes -> {});
  private final JobChanges changes = new JobChanges(new AtomicLong());
  private final Path mount;
  private StagedInput input = StagedInput.NONE;
  private String origin = "";

  public LocalStaging(Path mount) {
    this.mount = mount;
  }

  StagingMessages.Tree list(Path source) throws IOException, InterruptedException {
    return copier.list(StagingMessages.Source.outside("" + source));
  }

  public void in(Path source) throws IOException, InterruptedException {
    var _ = in(source, list(source));
  }

  /** Returns the names that have vanished. */
  List<String> in(Path source, StagingMessages.Tree tree) throws IOException, InterruptedException {
    List<String> vanished = new ArrayList<>(tree.vanished());
    for (boolean directories : List.of(false, true)) {
      var items = directories ? Shares.together(tree.directories()) : tree.files();
      var request =
          new StagingMessages.Copy(
              "" + source, "" + mount, items, false, directories, StagingMessages.Input.NONE);
      vanished.addAll(copier.copy(request).vanished());
    }
    copier.orderChangeTimes(new StagingMessages.Share("" + mount, Shares.together(tree.names())));
    List<StagingMessages.Item> all = new ArrayList<>(tree.files());
    all.addAll(Shares.items(tree.directories()));
    input = changes.record(new StagingMessages.Share("" + mount, all));
    origin = "" + source;
    return vanished;
  }

  /** Returns the remarks. */
  public List<String> out(Path from, Path to) throws IOException, InterruptedException {
    boolean toSource = origin.equals("" + to);
    var tree =
        copier.list(new StagingMessages.Source("" + from, "" + mount, toSource ? origin : ""));
    if (!tree.failures().isEmpty()) {
      throw new IOException("" + tree.failures());
    }
    List<String> remarks = new ArrayList<>(tree.remarks());
    var early =
        new StagingMessages.Input(input.versions(), toSource, tree.links(), List.of(), "" + mount);
    var all = Shares.together(Stream.concat(Stream.of("."), tree.directories().stream()).toList());
    remarks.addAll(
        copier
            .narrow(new StagingMessages.Copy("" + from, "" + to, all, true, true, early))
            .remarks());
    var prepared = prepare(to, tree.directories());
    var known =
        new StagingMessages.Input(
            input.versions(), toSource, tree.links(), prepared.journals(), "" + mount);
    List<StagingMessages.Item> files =
        changes
            .select(
                new StagingMessages.Copy(
                    "" + from, "" + to, Journals.join(tree.files()), true, false, known))
            .items();
    remarks.addAll(
        copier
            .copy(new StagingMessages.Copy("" + from, "" + to, files, true, false, known))
            .remarks());
    var directories = Shares.together(tree.directories());
    TreeCopy.restore(new StagingMessages.Restore("" + to, prepared.unlocked()));
    var last = new StagingMessages.Copy("" + from, "" + to, directories, true, true, known);
    copier.finishDirectories(new StagingMessages.Directories(last, prepared.made()));
    return remarks;
  }

  static StagingMessages.Prepared prepare(Path to, List<String> directories) throws IOException {
    try (TargetTree target = new TargetTree("" + to)) {
      return target.prepare(directories, () -> {});
    }
  }

  StagingMessages.Removed applyRemovals(Path to, boolean deletes)
      throws IOException, InterruptedException {
    var missing = input.missingIn(list(mount));
    return RemovedFiles.apply(
        new StagingMessages.Removal("" + mount, "" + to, missing, deletes), () -> {});
  }
}
