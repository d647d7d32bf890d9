package io.regionfs.metadata.state.legacy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.metadata.state.commands.OldLogReplay.Ability;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.PlacementXattrs;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.AddNode;

/** The refusals that kept a feature and a node that did not know it out of one cluster. */
final class LegacyNodes {
  private final Inodes inodes;
  private final Nodes nodes;

  LegacyNodes(Inodes inodes, Nodes nodes) {
    this.inodes = inodes;
    this.nodes = nodes;
  }

  private static boolean has(AddNode node, Ability ability) {
    return switch (ability) {
      case MOVES -> node.getFollowsFiles();
      case COPIES -> node.getKnowsCopies();
      case LAYOUTS -> node.getKnowsLayouts();
      case CACHES -> node.getKnowsCaches();
      case CACHE_OPTIONS -> node.getKnowsCacheOptions() || node.getProgram() || node.getReadOnly();
      case EVICTION -> node.getKnowsEviction();
    };
  }

  boolean allHave(Ability ability) {
    return nodes.livingWithout(node -> has(node, ability)) == null;
  }

  void require(Ability ability) {
    Nodes.Member old = nodes.livingWithout(node -> has(node, ability));
    if (old != null) {
      throw refusal("host " + old.identity().getName() + " " + lackOf(ability));
    }
  }

  private static String lackOf(Ability ability) {
    return switch (ability) {
      case MOVES -> "would not find the file again: upgrade RegionFS there first";
      case COPIES -> "does not know files with copies: upgrade RegionFS there first";
      case LAYOUTS -> "does not know files with such a layout: upgrade RegionFS there first";
      case CACHES -> "does not know caches: upgrade RegionFS on it";
      case CACHE_OPTIONS ->
          "would ignore --exclude and --writable in a refresh: upgrade RegionFS on it";
      case EVICTION -> "does not know directories that evict: upgrade RegionFS there first";
    };
  }

  void checkJoin(AddNode node) {
    if (!has(node, Ability.COPIES) && inodes.layouts().hasStriped()) {
      throw refusalOfJoin("does not know striped files");
    }
    if (!has(node, Ability.LAYOUTS) && inodes.layouts().hasUnknownToOldNodes()) {
      throw refusalOfJoin("does not know the layouts of some files");
    }
    if (!has(node, Ability.CACHES) && !inodes.caches().isEmpty()) {
      throw refusalOfJoin("does not know caches");
    }
    if (!has(node, Ability.CACHE_OPTIONS) && anyCacheHasOptions()) {
      throw refusalOfJoin("would ignore --exclude and --writable of a cache");
    }
  }

  private boolean anyCacheHasOptions() {
    return inodes.caches().stream().anyMatch(id -> CachedInodes.recordOf(inodes, id).hasOptions());
  }

  /** Nodes without layouts knew only plain stripes, and asked for the memory of whole files. */
  boolean allowsParts(Inode file, Layout asked) {
    boolean needsLayouts =
        PlacementXattrs.hasReplicas(file)
            || inodes.quotas().limitBytes(file)
            || !FileLayouts.isKnownToOldNodes(asked);
    return allHave(Ability.COPIES) && (!needsLayouts || allHave(Ability.LAYOUTS));
  }

  private static RefusedException refusalOfJoin(String lack) {
    return refusal("this host " + lack + ": upgrade RegionFS on it first");
  }

  private static RefusedException refusal(String detail) {
    return new RefusedException(Errno.EOPNOTSUPP, detail);
  }
}
