package io.regionfs.metadata.state.records;

import io.regionfs.proto.PartAllowance;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * How much memory the primaries of a file's parts may use for it.
 *
 * <p>A file that came under a quota with several parts has only a sum at first. Each primary that
 * reports takes its share out of the unassigned rest, so the sum never drops while a report is due.
 *
 * @param bytes of all parts together
 * @param ahead whether a primary asked for more than it needed at once
 * @param parts by their index in the layout; empty: the sum is not divided
 */
public record FileAllowance(long bytes, boolean ahead, List<PartAllowance> parts) {
  private static final PartAllowance UNKNOWN = PartAllowance.getDefaultInstance();

  public static FileAllowance of(long bytes, boolean ahead) {
    return new FileAllowance(bytes, ahead, List.of());
  }

  private static PartAllowance share(long bytes, boolean ahead) {
    return PartAllowance.newBuilder().setBytes(bytes).setAhead(ahead).build();
  }

  /** The shares, for a layout with so many parts. */
  private List<PartAllowance> shares(int count) {
    if (!parts.isEmpty()) {
      return parts;
    }
    return Collections.nCopies(count, count == 1 || bytes == 0 ? share(bytes, ahead) : UNKNOWN);
  }

  /** The share of one of so many parts. It has no bytes if its primary has not reported yet. */
  public PartAllowance part(int index, int count) {
    List<PartAllowance> shares = shares(count);
    return index < shares.size() ? shares.get(index) : share(0, false);
  }

  /** With another share for one of so many parts. */
  public FileAllowance with(int index, int count, long share, boolean isAhead) {
    List<PartAllowance> next = resized(count, count);
    long rest = unassigned(count) - (next.get(index).hasBytes() ? 0 : share);
    next.set(index, share(share, isAhead));
    return sum(next, rest);
  }

  /** After parts were added or dropped at the end of the layout. */
  FileAllowance withParts(int before, int now) {
    return sum(resized(before, now), unassigned(before));
  }

  private List<PartAllowance> resized(int before, int now) {
    List<PartAllowance> next = new ArrayList<>(now);
    for (int i = 0; i < now; i++) {
      next.add(part(i, before));
    }
    return next;
  }

  private long unassigned(int count) {
    return bytes - assigned(shares(count));
  }

  private static long assigned(List<PartAllowance> shares) {
    return shares.stream().mapToLong(PartAllowance::getBytes).sum();
  }

  private static FileAllowance sum(List<PartAllowance> shares, long rest) {
    long all = assigned(shares) + (shares.contains(UNKNOWN) ? Math.max(0, rest) : 0);
    boolean ahead = shares.stream().anyMatch(PartAllowance::getAhead);
    return new FileAllowance(all, ahead, shares.size() == 1 ? List.of() : List.copyOf(shares));
  }

  /** Whether a primary has not reported its share yet. */
  public boolean awaitsReports() {
    return parts.contains(UNKNOWN);
  }
}
