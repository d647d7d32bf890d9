package io.regionfs.metadata.state.legacy;

import io.regionfs.metadata.state.records.LockOwner;
import io.regionfs.proto.FileLock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The wait-for graph of the owners of logged locks, over all inodes. An owner waits for the owners
 * of conflicting locks, and for the owners of conflicting requests that came earlier. The graph is
 * derived from the locks of the inodes, so it is not part of the state that replicas compare.
 */
final class LegacyLockWaits {
  private final Map<LockOwner, List<Wait>> waits = new HashMap<>();

  private record Wait(LegacyInodeLocks locks, FileLock request) {}

  void added(LegacyInodeLocks locks, FileLock request) {
    waits
        .computeIfAbsent(LockOwner.of(request), owner -> new ArrayList<>(1))
        .add(new Wait(locks, request));
  }

  void removed(FileLock request) {
    waits.computeIfPresent(
        LockOwner.of(request),
        (owner, list) -> {
          list.removeIf(wait -> wait.request.equals(request));
          return list.isEmpty() ? null : list;
        });
  }

  /** Whether the first owner waits for the second one, directly or through others. */
  boolean reaches(LockOwner from, LockOwner to) {
    if (from.equals(to)) {
      return true;
    }
    Set<LockOwner> seen = new HashSet<>();
    Deque<LockOwner> open = new ArrayDeque<>();
    seen.add(from);
    open.add(from);
    while (!open.isEmpty()) {
      for (LockOwner next : awaitedBy(open.remove())) {
        if (next.equals(to)) {
          return true;
        }
        if (seen.add(next)) {
          open.add(next);
        }
      }
    }
    return false;
  }

  private List<LockOwner> awaitedBy(LockOwner owner) {
    return waits.getOrDefault(owner, List.of()).stream()
        .flatMap(wait -> obstacles(wait).stream())
        .toList();
  }

  private static List<LockOwner> obstacles(Wait wait) {
    List<LockOwner> owners = new ArrayList<>();
    wait.locks.conflicting(wait.request, owners::add);
    for (FileLock earlier : wait.locks.waiting()) {
      if (earlier.equals(wait.request)) {
        break;
      }
      if (LockOwner.conflict(earlier, wait.request)) {
        owners.add(LockOwner.of(earlier));
      }
    }
    return owners;
  }
}
