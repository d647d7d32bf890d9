package io.regionfs.base.model;

import io.regionfs.base.model.PermissionScenario.Action;
import java.util.function.Function;

/** What {@link PermissionRules} say about a {@link PermissionScenario}. */
final class ScenarioRules {
  private ScenarioRules() {}

  /**
   * @param idOf the inode of a path in the tree
   * @return the error number; 0 if it is permitted
   */
  static int errnoOf(
      PermissionRules.Inodes inodes, Function<String, InodeId> idOf, PermissionScenario scenario) {
    try {
      check(new PermissionRules(inodes, scenario.who()), idOf, scenario);
      return 0;
    } catch (FsException e) {
      return e.errno().code();
    }
  }

  private static void check(
      PermissionRules rules, Function<String, InodeId> idOf, PermissionScenario scenario) {
    InodeId target = idOf.apply("target");
    InodeId one = idOf.apply("one");
    InodeId other = idOf.apply("other");
    Action action = scenario.action();
    switch (action) {
      case MAKE_FILE -> rules.add(one, FileType.FILE, 0);
      case MAKE_DEVICE -> rules.add(one, FileType.CHARACTER_DEVICE, 1);
      case MAKE_DIRECTORY -> rules.add(one, FileType.DIRECTORY, 0);
      case LINK -> {
        rules.access(one, InodePermissions.EXECUTE);
        rules.protectedHardLink(target);
        rules.add(one, FileType.FILE, 0);
      }
      case UNLINK -> rules.remove(one, Name.of("file"));
      case RMDIR -> rules.remove(one, Name.of("folder"));
      case RENAME_WITHIN -> rules.rename(one, Name.of("file"), one, Name.of("new"), 0);
      case RENAME_AWAY -> rules.rename(one, Name.of("file"), other, Name.of("new"), 0);
      case RENAME_OVER -> rules.rename(one, Name.of("file"), other, Name.of("present"), 0);
      case MOVE_DIRECTORY -> rules.rename(one, Name.of("folder"), other, Name.of("new"), 0);
      case EXCHANGE -> rules.rename(one, Name.of("folder"), other, Name.of("present"), 2);
      case SET_XATTR -> rules.setXattr(target, "user.x");
      case SET_XATTR_OF_DIRECTORY -> rules.setXattr(one, "user.x");
      case SET_TRUSTED_XATTR -> rules.setXattr(target, "trusted.x");
      case SET_ACL -> rules.setXattr(target, "system.posix_acl_access");
      default -> rules.change(target, scenario.change());
    }
  }
}
