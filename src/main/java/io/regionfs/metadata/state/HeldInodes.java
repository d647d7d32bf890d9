package io.regionfs.metadata.state;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Exports;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Victim;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds the delegated inodes that the leader has to recall for its own work. Changes nothing. */
public final class HeldInodes {
  private final Inodes inodes;
  private final Delegations delegations;

  HeldInodes(Inodes inodes) {
    this.inodes = inodes;
    this.delegations = inodes.delegations();
  }

  /** All that a node holds, without the files that it returns with their directories. */
  public List<Long> of(int node) {
    return delegations
        .of(node)
        .filter(id -> !leavesWithDirectory(inodes.find(id), node))
        .boxed()
        .toList();
  }

  private boolean leavesWithDirectory(@Nullable Inode inode, int node) {
    return inode != null
        && !inode.isDirectory()
        && inode.namedIn != null
        && delegations.holder(inode.namedIn.id) == node;
  }

  /** Those that a command has just put under other quotas or rules of eviction. */
  public List<Long> underOtherRulesAfter(CommandDescription command) {
    boolean setsRules =
        command.operation().hasSetQuota() || EvictionRule.isChangedBy(command.operation());
    List<Long> tops = setsRules ? command.inodes() : movedAcrossRules(command);
    return tops.isEmpty()
        ? tops
        : Stream.concat(tops.stream().filter(delegations::isDelegated), below(tops).stream())
            .toList();
  }

  private List<Long> movedAcrossRules(CommandDescription command) {
    List<Long> moved = Footprint.movedDirectories(inodes, command);
    boolean crosses =
        !moved.isEmpty()
            && inodes.find(command.directories().get(0)) instanceof Directory from
            && inodes.find(command.directories().get(1)) instanceof Directory to
            && (inodes.quotas().within(from) != inodes.quotas().within(to)
                || !EvictionRule.of(inodes, from).equals(EvictionRule.of(inodes, to)));
    return crosses ? moved : List.of();
  }

  /** Those below these directories, and the files of which that is not known. */
  public List<Long> below(List<Long> directories) {
    Set<Long> tops =
        directories.stream()
            .filter(id -> inodes.find(id) instanceof Directory)
            .collect(Collectors.toSet());
    return tops.isEmpty()
        ? List.of()
        : delegations
            .nodes()
            .boxed()
            .flatMap(node -> of(node).stream())
            .filter(id -> mayBeBelow(id, tops))
            .toList();
  }

  private boolean mayBeBelow(long id, Set<Long> tops) {
    Inode inode = inodes.find(id);
    return inode != null
        && id != InodeId.ROOT.value()
        && (inode.namedIn == null
            || Footprint.wayUp(inodes, inode.namedIn.id).stream().anyMatch(tops::contains));
  }

  /** The victims of an eviction, and the directories from which their rules follow. */
  public List<Long> neededFor(List<Victim> victims) {
    Stream<Long> directories =
        victims.stream()
            .flatMap(victim -> victim.getNamesList().stream())
            .map(Remove::getParent)
            .distinct()
            .flatMap(parent -> Footprint.wayUp(inodes, parent).stream());
    return Stream.concat(victims.stream().map(Victim::getInode), directories)
        .filter(delegations::isDelegated)
        .distinct()
        .toList();
  }

  /** The directories with names of a file that ends with a process. */
  public List<Long> namingExport(long file) {
    Exports.Exported exported = inodes.exports().find(file);
    return exported == null
        ? List.of()
        : exported.names().stream()
            .map(Exports.Place::directory)
            .filter(delegations::isDelegated)
            .toList();
  }

  /** The files that have ended with their process, and have kept names in delegated directories. */
  public List<Long> endedExports() {
    return inodes.exports().endedWithNames();
  }
}
