package io.regionfs.base.model;

import io.regionfs.base.model.ReplicaSet.Role;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where the bytes of a file are. A file has one or more <i>parts</i>, and each part has its own
 * {@link ReplicaSet}. A plain file is one part with one host.
 *
 * <p>Parts with the same start form a <i>component</i>, which reaches to the next larger start. The
 * last component has no end. Within a component of n parts, the byte at offset o belongs to its
 * part number {@code o / stripeBytes % n}.
 *
 * <pre>
 * offset  0                       start of part 2
 *         | 0 | 1 | 0 | 1 | 0 | 1 | 2 ...
 * </pre>
 *
 * <p>Each host keeps its part in a region with the file's inode number, at the file's own offsets.
 * So a host occurs at most once in a layout. The primary of part 0 is the file's <i>home</i>, and
 * has the file's size.
 *
 * <p>The methods that return a changed layout keep the version. Only the metadata service raises
 * it.
 *
 * @param version grows with every change of the file's layout
 * @param stripeBytes the length of a stripe; 0 if no component has several parts
 * @param parts in ascending order of their starts; the first starts at 0
 */
public record Layout(long version, long stripeBytes, List<ReplicaSet> parts) {
  /** Of an inode that is no file. */
  public static final Layout NONE = plain(NodeId.NONE);

  public Layout {
    parts = List.copyOf(parts);
  }

  /** One part at one host. */
  public static Layout plain(NodeId home) {
    return new Layout(0, 0, List.of(ReplicaSet.of(home)));
  }

  /** Stripes that lie at these hosts in turn. With one host, this is a plain layout. */
  public static Layout striped(long stripeBytes, List<NodeId> hosts) {
    return new Layout(
        0, hosts.size() > 1 ? stripeBytes : 0, hosts.stream().map(ReplicaSet::of).toList());
  }

  public NodeId home() {
    return parts.get(0).primary();
  }

  public ReplicaSet part(int index) {
    return parts.get(index);
  }

  /** On how many hosts each part should be. */
  public int wanted() {
    return parts.get(0).wanted();
  }

  /** Where the last component begins. */
  public long lastStart() {
    return parts.getLast().start();
  }

  public boolean hasSeveralParts() {
    return parts.size() > 1;
  }

  /** Whether a component has several parts. */
  public boolean isStriped() {
    return stripeBytes > 0;
  }

  /** Whether a part has backups, or should have some. */
  public boolean isReplicated() {
    for (int i = 0; i < parts.size(); i++) {
      if (parts.get(i).isReplicated()) {
        return true;
      }
    }
    return false;
  }

  /** The index of the part that has the byte at this offset. */
  public int partAt(long offset) {
    int end = endOfComponentAt(offset);
    int first = firstOfComponent(end - 1);
    return end - first == 1 ? first : first + (int) (offset / stripeBytes % (end - first));
  }

  /** The first later offset that belongs to another part; {@link Long#MAX_VALUE} if none does. */
  public long runEnd(long offset) {
    int end = endOfComponentAt(offset);
    long limit = startOrEnd(end);
    if (end - firstOfComponent(end - 1) == 1) {
      return limit;
    }
    return offset + Math.min(stripeBytes - offset % stripeBytes, limit - offset);
  }

  /** Where the component of a part ends; {@link Long#MAX_VALUE} for the last one. */
  public long componentEnd(int part) {
    return startOrEnd(endOfComponentAt(parts.get(part).start()));
  }

  /** The first offset from this one on that belongs to the part; -1 if there is none. */
  public long nextOffsetIn(int part, long offset) {
    long start = parts.get(part).start();
    int first = firstOfComponent(part);
    int end = endOfComponentAt(start);
    long from = Math.max(offset, start);
    long ahead =
        end - first == 1 ? 0 : Math.floorMod(part - first - from / stripeBytes, end - first);
    if (ahead > 0 && from / stripeBytes > Long.MAX_VALUE / stripeBytes - ahead) {
      return -1;
    }
    long next = ahead == 0 ? from : (from / stripeBytes + ahead) * stripeBytes;
    return next < startOrEnd(end) ? next : -1;
  }

  /** How many of the offsets below a size belong to the part. */
  public long bytesIn(int part, long size) {
    long start = parts.get(part).start();
    int first = firstOfComponent(part);
    int end = endOfComponentAt(start);
    long limit = Math.max(start, Math.min(size, startOrEnd(end)));
    return end - first == 1
        ? limit - start
        : stripedBelow(limit, part - first, end - first)
            - stripedBelow(start, part - first, end - first);
  }

  /** How many offsets below a limit one of {@code count} parts has, if they are striped from 0. */
  private long stripedBelow(long limit, int index, int count) {
    long whole = limit / stripeBytes;
    long stripes = whole / count + (index < whole % count ? 1 : 0);
    return stripes * stripeBytes + (index == whole % count ? limit % stripeBytes : 0);
  }

  /** The index after the last part of the component that has this offset. */
  private int endOfComponentAt(long offset) {
    int end = parts.size();
    while (end > 1 && parts.get(end - 1).start() > offset) {
      end--;
    }
    return end;
  }

  private int firstOfComponent(int part) {
    int first = part;
    while (first > 0 && parts.get(first - 1).start() == parts.get(part).start()) {
      first--;
    }
    return first;
  }

  private long startOrEnd(int part) {
    return part < parts.size() ? parts.get(part).start() : Long.MAX_VALUE;
  }

  /** The index of the part of which the node has a replica, in any role; -1 if it has none. */
  public int partOf(NodeId node) {
    for (int i = 0; i < parts.size(); i++) {
      if (parts.get(i).roleOf(node) != Role.NONE) {
        return i;
      }
    }
    return -1;
  }

  /** The node's role for {@linkplain #partOf its part}. */
  public Role roleOf(NodeId node) {
    int part = partOf(node);
    return part < 0 ? Role.NONE : parts.get(part).roleOf(node);
  }

  /** All hosts in any role, the home first. */
  public List<NodeId> hosts() {
    return parts.stream().flatMap(part -> part.hosts().stream()).toList();
  }

  /** The primary of each part. */
  public List<NodeId> primaries() {
    return parts.stream().map(ReplicaSet::primary).toList();
  }

  public Layout withPart(int index, ReplicaSet part) {
    List<ReplicaSet> changed = new ArrayList<>(parts);
    changed.set(index, part);
    return new Layout(version, stripeBytes, changed);
  }

  /**
   * With a further component, which has one part at each of these hosts.
   *
   * @param start larger than the start of all parts
   * @param hosts several only if this layout is striped
   */
  public Layout withComponent(long start, List<NodeId> hosts) {
    List<ReplicaSet> longer = new ArrayList<>(parts);
    hosts.forEach(host -> longer.add(ReplicaSet.of(host, start).withWanted(wanted())));
    return new Layout(version, stripeBytes, longer);
  }

  /** Without the components that start at this offset or later. The first component stays. */
  public Layout withoutPartsFrom(long offset) {
    return new Layout(
        version, stripeBytes, parts.subList(0, endOfComponentAt(Math.max(0, offset - 1))));
  }

  /** One part at this host. If the host is the primary of a part now, its backups stay. */
  public Layout restoredAt(NodeId host) {
    ReplicaSet own = roleOf(host) == Role.PRIMARY ? part(partOf(host)) : ReplicaSet.of(host);
    return new Layout(
        version, 0, List.of(new ReplicaSet(host, own.inSync(), own.syncing(), wanted())));
  }

  public Layout withWanted(int number) {
    if (parts.size() == 1
        ? wanted() == number
        : parts.stream().allMatch(part -> part.wanted() == number)) {
      return this;
    }
    return new Layout(
        version, stripeBytes, parts.stream().map(part -> part.withWanted(number)).toList());
  }

  public Layout withVersion(long number) {
    return number == version ? this : new Layout(number, stripeBytes, parts);
  }

  // See InodeId.
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Layout layout
        && version == layout.version
        && stripeBytes == layout.stripeBytes
        && ((parts.size() == 1 && layout.parts.size() == 1)
            ? parts.get(0).equals(layout.parts.get(0))
            : parts.equals(layout.parts));
  }

  @Override
  public int hashCode() {
    int hosts = parts.size() == 1 ? parts.get(0).hashCode() : parts.hashCode();
    return 8191 * hosts + 31 * Long.hashCode(stripeBytes) + Long.hashCode(version);
  }
}
