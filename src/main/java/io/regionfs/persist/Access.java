package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.FileNames;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What users other than its owner may do with a source, and so at most with its copy in a target.
 *
 * @param group the permission bits of the members of {@code gid}
 * @param others those of all other users
 */
public record Access(int gid, int group, int others) {
  private static final int READ = 4;
  private static final int SEARCH = 1;
  private static final int ALL = 7;

  static final Access OWNER = new Access(0, 0, 0);
  static final Access EVERYBODY = new Access(0, ALL, ALL);

  /** An ACL can shut out users whom the mode seems to admit. */
  private static Access of(ArchivedFile file) {
    return file.hasAcl()
        ? OWNER
        : new Access(file.gid(), file.mode() >> 3 & ALL, file.mode() & ALL);
  }

  /**
   * By name. A stored file can lie outside of its directory, so each is closed to the users who
   * cannot search the directories above its source.
   *
   * @param files each directory before its entries
   */
  static Map<String, Access> byName(List<ArchivedFile> files) {
    Map<String, Access> all = new HashMap<>();
    for (ArchivedFile file : files) {
      Access above =
          file.name().isEmpty()
              ? EVERYBODY
              : all.getOrDefault(FileNames.parent(file.name()), OWNER).ofUsersWho(SEARCH);
      all.put(file.name(), of(file).and(above));
    }
    return all;
  }

  /** For a manifest or a plan, which tells the names, attributes and checksums of all files. */
  static Access ofListing(List<ArchivedFile> files) {
    return byName(files).values().stream()
        .map(one -> one.ofUsersWho(READ))
        .reduce(EVERYBODY, Access::and);
  }

  /** Everything for the users who have this permission, and nothing for the rest. */
  private Access ofUsersWho(int permission) {
    return new Access(
        gid, (group & permission) == 0 ? 0 : ALL, (others & permission) == 0 ? 0 : ALL);
  }

  /** What both allow. */
  Access and(Access other) {
    Access same = other.forGroup(group == others ? other.gid : gid);
    return new Access(same.gid, group & same.group, others & same.others);
  }

  /** The members of groups are not known, so another group gets what all users have. */
  Access forGroup(int otherGid) {
    return otherGid == gid ? this : new Access(otherGid, group & others, group & others);
  }

  /** For a copy whose ACL may give the rights of its group to any user. */
  Access forAnyGroup() {
    return new Access(gid, group & others, group & others);
  }

  /** The lowest six bits of a mode. */
  int bits() {
    return group << 3 | others;
  }
}
