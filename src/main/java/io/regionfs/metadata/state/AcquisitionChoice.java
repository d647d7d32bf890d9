package io.regionfs.metadata.state;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.state.commands.DelegatedCommands;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Inodes.Step;
import io.regionfs.proto.AcquireInodes;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Chooses the inodes for a node that asks: those that it needs, and then those that it will
 * probably need next. These are the tree below its directory, and the trees above that fit as a
 * whole. Changes nothing. For one request.
 */
public final class AcquisitionChoice {
  public static final int MOST_INODES = 4_000;

  /** What the leader knows of the other nodes. */
  public interface Others {
    /** Whether the inode would have to be returned soon. */
    boolean change(long inode);

    /** Whether they have looked into the directory a moment ago. */
    boolean read(long directory);

    boolean cache(long inode);
  }

  private final Inodes inodes;
  private final AcquireInodes request;
  private final Others others;
  private final Set<Long> chosen = new LinkedHashSet<>();

  /** How many names were met of each file that has several. */
  private final Map<Long, Integer> links = new HashMap<>();

  private boolean takesCachedFiles;
  private long names;

  public AcquisitionChoice(Namespace namespace, AcquireInodes request, Others others) {
    this.inodes = namespace.inodes();
    this.request = request;
    this.others = others;
  }

  /** Empty if the node can get nothing that it needs. */
  public List<Long> choose() {
    if (!(inodes.find(request.getDirectory()) instanceof Directory directory)) {
      return List.of();
    }
    if (!isTaken(directory.id) && !take(directory)) {
      return List.of();
    }
    request.getInodesList().forEach(this::takeNeeded);
    List<Long> result = withTreesAround(directory);
    return request.getInodesList().stream().anyMatch(result::contains) ? result : List.of();
  }

  private List<Long> withTreesAround(Directory directory) {
    boolean whole = takeBelow(directory);
    List<Long> result = List.copyOf(chosen);
    Directory top = directory;
    while (whole && top.parent != InodeId.ROOT.value()) {
      top = inodes.directory(top.parent);
      whole =
          !others.cache(top.id) && (isTaken(top.id) || takeAhead(top, directory)) && takeBelow(top);
      // What is left of a tree whose top the node holds comes as far as it fits.
      result = whole || isHeld(top.id) ? List.copyOf(chosen) : result;
    }
    return result;
  }

  private boolean isHeld(long inode) {
    return inodes.delegations().holder(inode) == request.getHolder().getNode();
  }

  private boolean isTaken(long inode) {
    return chosen.contains(inode) || isHeld(inode);
  }

  private boolean isFull() {
    return chosen.size() >= Math.min(MOST_INODES, request.getMostInodes());
  }

  private boolean take(Inode inode) {
    int count = inode instanceof Directory directory ? directory.count() : 0;
    boolean taken =
        !isFull()
            && names + count <= request.getMostNames()
            && DelegatedCommands.isFreeFor(request, inodes, inode)
            && !others.change(inode.id)
            && chosen.add(inode.id);
    names += taken ? count : 0;
    return taken;
  }

  /**
   * A file with a name in a directory of the service stays, so a lost holder cannot block that
   * name.
   */
  private void takeNeeded(long id) {
    Inode inode = inodes.find(id);
    if (inode != null
        && (inode.isDirectory()
            || (inode.links == 1 && inode.namedIn != null && isTaken(inode.namedIn.id)))) {
      var _ = take(inode);
    }
    takesCachedFiles |= others.cache(id);
  }

  /** Returns whether no directory was left out. The trees in the root do not belong together. */
  private boolean takeBelow(Directory top) {
    if (isFull()) {
      return false;
    }
    boolean[] whole = {true};
    inodes.walkBelow(
        top,
        (parent, entry, inode) -> {
          if (isTaken(inode.id)) {
            return Step.SKIP;
          }
          Step step = Step.SKIP;
          if (!(inode instanceof Directory directory)) {
            takeAhead(inode);
          } else if (top.parent != top.id && takeAhead(directory, top)) {
            step = Step.ENTER;
          } else {
            whole[0] = false;
          }
          return isFull() ? Step.STOP : step;
        });
    return whole[0] && !isFull();
  }

  private boolean takeAhead(Directory directory, Directory from) {
    return !others.read(directory.id)
        && DelegatedCommands.isVital(inodes, directory) == DelegatedCommands.isVital(inodes, from)
        && take(directory);
  }

  private void takeAhead(Inode file) {
    boolean allNames = file.links == 1 || links.merge(file.id, 1, Integer::sum) == file.links;
    if (allNames && (takesCachedFiles || !others.cache(file.id))) {
      var _ = take(file);
    }
  }
}
