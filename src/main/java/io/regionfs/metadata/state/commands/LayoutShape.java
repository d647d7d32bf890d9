package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.state.records.RefusedException;
import java.util.HashSet;
import java.util.List;

/** Refuses, with EINVAL, layouts under which the bytes of a file could not be found. */
final class LayoutShape {
  private LayoutShape() {}

  static void check(Layout layout) {
    List<ReplicaSet> parts = layout.parts();
    require(!parts.isEmpty() && parts.get(0).start() == 0, "its first part must start at 0");
    boolean striped = false;
    for (int i = 1; i < parts.size(); i++) {
      require(parts.get(i).start() >= parts.get(i - 1).start(), "its parts are out of order");
      striped |= parts.get(i).start() == parts.get(i - 1).start();
    }
    require(
        striped ? layout.stripeBytes() > 0 : layout.stripeBytes() == 0,
        "it needs a stripe length if, and only if, it has stripes");
    List<NodeId> hosts = layout.hosts();
    require(
        !hosts.contains(NodeId.NONE) && new HashSet<>(hosts).size() == hosts.size(),
        "each copy needs a host of its own");
  }

  /** Whole components may be added or dropped at the end. No other offset changes its part. */
  static void checkChange(Layout before, Layout next) {
    check(next);
    boolean grows = next.parts().size() > before.parts().size();
    List<ReplicaSet> shorter = (grows ? before : next).parts();
    List<ReplicaSet> longer = (grows ? next : before).parts();
    int common = shorter.size();
    boolean same =
        next.stripeBytes() == before.stripeBytes()
            && (longer.size() == common
                || longer.get(common).start() > longer.get(common - 1).start());
    for (int i = 0; i < common; i++) {
      same &= shorter.get(i).start() == longer.get(i).start();
    }
    require(same, "bytes would belong to another part than before");
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw new RefusedException(Errno.EINVAL, "a layout that the file cannot have: " + otherwise);
    }
  }
}
