package io.regionfs.jobs.agent;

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

  AgentCall.Tree list(Path source) throws IOException, InterruptedException {
    return copier.list(AgentCall.Source.outside("" + source));
  }

  public void in(Path source) throws IOException, InterruptedException {
    var _ = in(source, list(source));
  }

  /** Returns the names that have vanished. */
  List<String> in(Path source, AgentCall.Tree tree) throws IOException, InterruptedException {
    List<String> vanished = new ArrayList<>(tree.vanished());
    for (boolean directories : List.of(false, true)) {
      var items = directories ? TreeCopy.together(tree.directories()) : tree.files();
      var request =
          new AgentCall.Copy(
              "" + source, "" + mount, items, false, directories, AgentCall.Input.NONE);
      vanished.addAll(copier.copy(request).vanished());
    }
    copier.orderChangeTimes(new AgentCall.Share("" + mount, TreeCopy.together(tree.names())));
    List<AgentCall.Item> all = new ArrayList<>(tree.files());
    all.addAll(TreeCopy.items(tree.directories()));
    input = changes.record(new AgentCall.Share("" + mount, all));
    origin = "" + source;
    return vanished;
  }

  /** Returns the remarks. */
  public List<String> out(Path from, Path to) throws IOException, InterruptedException {
    boolean toSource = origin.equals("" + to);
    var tree = copier.list(new AgentCall.Source("" + from, "" + mount, toSource ? origin : ""));
    if (!tree.failures().isEmpty()) {
      throw new IOException("" + tree.failures());
    }
    List<String> remarks = new ArrayList<>(tree.remarks());
    var early =
        new AgentCall.Input(input.versions(), toSource, tree.links(), List.of(), "" + mount);
    var all =
        TreeCopy.together(Stream.concat(Stream.of("."), tree.directories().stream()).toList());
    remarks.addAll(
        copier.narrow(new AgentCall.Copy("" + from, "" + to, all, true, true, early)).remarks());
    var prepared = copier.prepare(new AgentCall.Prepare("" + to, tree.directories()));
    var known =
        new AgentCall.Input(
            input.versions(), toSource, tree.links(), prepared.journals(), "" + mount);
    List<AgentCall.Item> files =
        changes
            .select(
                new AgentCall.Copy(
                    "" + from, "" + to, Journals.join(tree.files()), true, false, known))
            .items();
    remarks.addAll(
        copier.copy(new AgentCall.Copy("" + from, "" + to, files, true, false, known)).remarks());
    var directories = TreeCopy.together(tree.directories());
    TreeCopy.restore(new AgentCall.Restore("" + to, prepared.unlocked()));
    var last = new AgentCall.Copy("" + from, "" + to, directories, true, true, known);
    copier.finishDirectories(new AgentCall.Directories(last, prepared.made()));
    return remarks;
  }

  AgentCall.Removed applyRemovals(Path to, boolean deletes)
      throws IOException, InterruptedException {
    var missing = input.missingIn(list(mount));
    return RemovedFiles.apply(
        new AgentCall.Removal("" + mount, "" + to, missing, deletes), () -> {});
  }
}
