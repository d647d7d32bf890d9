package io.regionfs.metadata.state.commands;

import io.regionfs.metadata.state.records.CommandTime;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Exports.Place;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Evict;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Victim;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Removes the files that the leader has chosen. The choice is only a proposal: each file is checked
 * against the state in which the command is applied, so no rename, link, open or change of an
 * attribute can slip in between.
 */
public final class EvictCommand {
  private final Inodes inodes;
  private final EvictReason reason;
  private final long now;
  private final Map<Long, EvictionRule> rules = new HashMap<>();

  /**
   * For one state of the namespace.
   *
   * @param now in nanoseconds since 1970
   */
  public EvictCommand(Inodes inodes, EvictReason reason, long now) {
    this.inodes = inodes;
    this.reason = reason;
    this.now = now;
  }

  public static Reply run(Inodes inodes, Evict evict, CommandTime now) {
    EvictCommand command = new EvictCommand(inodes, evict.getReason(), now.nanos());
    InodeList.Builder evicted = InodeList.newBuilder();
    for (Victim victim : evict.getVictimsList()) {
      Inode file = inodes.find(victim.getInode());
      if (file == null
          || inodes.delegations().isDelegated(file.id)
          || file.layout().version() != victim.getLayoutVersion()) {
        continue;
      }
      List<Place> places = command.removable(file, places(inodes, victim));
      for (Place place : places) {
        Directory parent = inodes.directory(place.directory());
        inodes.strike(parent, place.entry());
        parent.modified(now);
        var _ = inodes.unlinked(file, parent, now);
      }
      if (!places.isEmpty()) {
        evicted.addInodes(file.id);
      }
    }
    return Reply.newBuilder().setEvicted(evicted).build();
  }

  private static List<Place> places(Inodes inodes, Victim victim) {
    List<Place> places = new ArrayList<>();
    for (Remove name : victim.getNamesList()) {
      Entry entry =
          inodes.find(name.getParent()) instanceof Directory parent
              ? parent.find(name.getName())
              : null;
      if (entry != null && isKnown(inodes, name.getParent())) {
        places.add(new Place(name.getParent(), entry));
      }
    }
    return places.stream().distinct().toList();
  }

  /** Whether no node can have changed the names in a directory, or its rule. */
  private static boolean isKnown(Inodes inodes, long directory) {
    return !inodes.delegations().isDelegated(directory)
        && Footprint.wayUp(inodes, directory).stream()
            .noneMatch(inodes.delegations()::isHeldSingly);
  }

  /** The message for a file that may lose some of these names now; null if it may lose none. */
  public @Nullable Victim victim(Inode file, List<Place> places) {
    List<Place> removable = removable(file, places);
    if (removable.isEmpty()) {
      return null;
    }
    Victim.Builder victim =
        Victim.newBuilder().setInode(file.id).setLayoutVersion(file.layout().version());
    for (Place place : removable) {
      victim.addNamesBuilder().setParent(place.directory()).setName(place.entry().name());
    }
    return victim.build();
  }

  /**
   * As {@link #victim}, for a file whose times may hide its last write.
   *
   * @param written no earlier than that write, in nanoseconds since 1970
   */
  public @Nullable Victim expired(Inode file, List<Place> places, long written) {
    return victim(
        file,
        places.stream()
            .filter(place ->
                inodes.find(place.directory()) instanceof Directory parent
                    && ruleOf(parent).isOver(written, now))
            .toList());
  }

  /**
   * A file without a settled size may be written by passthrough while its node restarts. A lost
   * file loses its name although it is open, so that the next program does not get EIO. Room is
   * made only if all names go.
   */
  private List<Place> removable(Inode file, List<Place> places) {
    boolean inUse = file.opens != null || file.isAtHome();
    if (Leftovers.isCandidate(file)) {
      return removableLeftover(file, places);
    }
    if (!isEvictable(inodes, file)
        || EvictionRule.isPinned(file)
        || (inUse && reason != EvictReason.EVICT_REASON_LOST)) {
      return List.of();
    }
    List<Place> removable = places.stream().filter(place -> permits(place, file)).toList();
    return reason == EvictReason.EVICT_REASON_ROOM && removable.size() != file.links
        ? List.of()
        : removable;
  }

  private List<Place> removableLeftover(Inode inode, List<Place> places) {
    if (reason != EvictReason.EVICT_REASON_ROOM
        || places.size() != 1
        || (!inode.isDirectory() && inode.links != 1)) {
      return List.of();
    }
    Directory parent = parentOf(inodes, places.get(0), inode);
    return parent != null
            && ruleOf(parent).evicts(parent, inode)
            && Leftovers.is(inodes, parent, inode, ruleOf(parent).top())
        ? places
        : List.of();
  }

  private EvictionRule ruleOf(Directory directory) {
    return rules.computeIfAbsent(directory.id, id -> EvictionRule.of(inodes, directory));
  }

  /** Whether it is a regular file with lent memory that does not end with a process. */
  public static boolean isEvictable(Inodes inodes, Inode file) {
    return file.home() != 0 && inodes.exports().find(file.id) == null;
  }

  private boolean permits(Place place, Inode file) {
    Directory parent = parentOf(inodes, place, file);
    if (parent == null) {
      return false;
    }
    EvictionRule rule = ruleOf(parent);
    return switch (reason) {
      case EVICT_REASON_ROOM -> rule.evicts(parent, file);
      case EVICT_REASON_AGE -> rule.expires(parent, file, now);
      case EVICT_REASON_LOST -> rule.covers(parent, file);
      default -> false;
    };
  }

  /** Null if the file does not have this name any more. */
  public static @Nullable Directory parentOf(Inodes inodes, Place place, Inode file) {
    return place.entry().inode == file.id
            && inodes.find(place.directory()) instanceof Directory parent
            && parent.find(place.entry().name()) == place.entry()
        ? parent
        : null;
  }
}
