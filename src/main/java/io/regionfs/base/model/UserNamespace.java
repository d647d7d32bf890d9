package io.regionfs.base.model;

import java.util.List;

/**
 * The users and groups of the machine that exist in a user namespace. Capabilities of a process in
 * the namespace are valid only for what belongs to them. Source: user_namespaces(7).
 */
public record UserNamespace(List<Range> users, List<Range> groups) {
  private static final List<Range> ALL = List.of(new Range(0, -1));

  /** That of the machine, with all users and groups. */
  public static final UserNamespace FIRST = new UserNamespace(ALL, ALL);

  /** Consecutive ids. All numbers are unsigned. */
  public record Range(int first, int count) {
    private boolean contains(int id) {
      return Integer.compareUnsigned(id - first, count) < 0;
    }
  }

  boolean hasUser(int uid) {
    return users.stream().anyMatch(range -> range.contains(uid));
  }

  boolean hasGroup(int gid) {
    return groups.stream().anyMatch(range -> range.contains(gid));
  }
}
