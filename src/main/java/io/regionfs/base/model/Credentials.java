package io.regionfs.base.model;

import java.util.Set;

/**
 * What permissions depend on at the side of whoever makes a request. Source: credentials(7),
 * capabilities(7).
 *
 * @param uid the user that counts for files
 * @param gid the group that counts for files
 * @param groups the supplementary groups
 * @param capabilities one bit for each effective capability, by its number
 * @param namespace where the capabilities are valid
 * @param complete whether there are no other groups and capabilities; if not, they are not known
 */
public record Credentials(
    int uid,
    int gid,
    Set<Integer> groups,
    long capabilities,
    UserNamespace namespace,
    boolean complete) {
  static final int CHOWN = 0;
  static final int DAC_OVERRIDE = 1;
  static final int DAC_READ_SEARCH = 2;
  static final int FOWNER = 3;
  static final int FSETID = 4;
  static final int SYS_ADMIN = 21;
  static final int MKNOD = 27;
  static final int SETFCAP = 31;
  static final int MAC_ADMIN = 33;

  /** A user in one group, without capabilities. */
  public static Credentials of(int uid, int gid) {
    return new Credentials(uid, gid, Set.of(), 0, UserNamespace.FIRST, true);
  }

  /** Root with all capabilities. */
  public static Credentials root() {
    return new Credentials(0, 0, Set.of(), -1L, UserNamespace.FIRST, true);
  }

  /** A user who may be in more groups and have capabilities. */
  public static Credentials partly(int uid, int gid) {
    return new Credentials(uid, gid, Set.of(), 0, UserNamespace.FIRST, false);
  }

  public boolean isIn(int group) {
    return group == gid || groups.contains(group);
  }

  boolean mayBeIn(int group) {
    return !complete || isIn(group);
  }

  private boolean has(int capability) {
    return (capabilities >> capability & 1) == 1;
  }

  /** Whether the capability is valid everywhere. */
  boolean hasEverywhere(int capability) {
    return has(capability) && namespace.equals(UserNamespace.FIRST);
  }

  /** Whether the capability is valid for what belongs to this user. */
  boolean hasOver(int capability, int owner) {
    return has(capability) && namespace.hasUser(owner);
  }

  /** Whether the capability is valid for what belongs to this user and this group. */
  boolean hasOver(int capability, int owner, int group) {
    return hasOver(capability, owner) && namespace.hasGroup(group);
  }
}
