package io.regionfs.base.model;

import static io.regionfs.base.model.InodePermissions.EXECUTE;
import static io.regionfs.base.model.InodePermissions.READ;
import static io.regionfs.base.model.InodePermissions.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Single rules. {@link PermissionRulesIT} compares all of them with the kernel's. */
class PermissionRulesTest {
  private static final int USER = 70;
  private static final int GROUP = 80;
  private static final int NO_ID = -1;
  private static final InodeId INODE = new InodeId(7);
  private static final Credentials CALLER = Credentials.of(USER, GROUP);

  private static InodePermissions file(int mode, int uid, int gid, int... acl) {
    return new InodePermissions(INODE, FileType.FILE, mode, uid, gid, () -> acl(acl));
  }

  /** Entries of tag, permissions, id. */
  private static byte[] acl(int... entries) {
    ByteBuffer acl =
        ByteBuffer.allocate(entries.length == 0 ? 0 : 4 + entries.length / 3 * 8)
            .order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < entries.length; i += 3) {
      if (i == 0) {
        acl.putInt(2);
      }
      acl.putShort((short) entries[i]).putShort((short) entries[i + 1]).putInt(entries[i + 2]);
    }
    return acl.array();
  }

  private static PermissionRules rules(InodePermissions inode, Credentials who) {
    return new PermissionRules(
        new PermissionRules.Inodes() {
          @Override
          public InodePermissions get(InodeId id) {
            return inode;
          }

          @Override
          public @Nullable InodePermissions named(InodeId directory, Name name) {
            return inode;
          }
        },
        who);
  }

  @Test
  void theFirstClassThatFitsCounts() {
    assertThat(file(0077, USER, GROUP).permits(CALLER, READ)).isFalse();
    assertThat(file(0707, 1, GROUP).permits(CALLER, READ)).isFalse();
    assertThat(file(0770, 1, 2).permits(CALLER, READ)).isFalse();
    assertThat(file(0400, USER, 2).permits(CALLER, READ)).isTrue();
    assertThat(file(0030, 1, GROUP).permits(CALLER, WRITE | EXECUTE)).isTrue();
    assertThat(file(0003, 1, 2).permits(CALLER, WRITE | READ)).isFalse();
  }

  @Test
  void anAclNamesUsersAndGroups() {
    InodePermissions named =
        file(
            0074,
            1,
            2,
            1,
            0,
            NO_ID,
            2,
            READ | WRITE,
            USER,
            4,
            0,
            NO_ID,
            16,
            READ,
            NO_ID,
            32,
            4,
            NO_ID);
    assertThat(named.permits(CALLER, READ)).isTrue();
    assertThat(named.permits(CALLER, WRITE)).as("beyond the mask").isFalse();
    InodePermissions ofGroup =
        file(0074, 1, 2, 1, 0, NO_ID, 4, 0, NO_ID, 8, 0, GROUP, 16, 7, NO_ID, 32, READ, NO_ID);
    assertThat(ofGroup.permits(CALLER, READ)).as("in a group without rights").isFalse();
    InodePermissions ofOthers =
        file(0074, 1, 2, 1, 0, NO_ID, 4, 0, NO_ID, 8, 7, GROUP + 1, 16, 7, NO_ID, 32, READ, NO_ID);
    assertThat(ofOthers.permits(CALLER, READ)).as("as one of the others").isTrue();
    assertThat(ofOthers.permits(CALLER, WRITE)).isFalse();
  }

  /** What is permitted with some groups only is not certain. */
  @Test
  void unknownGroupsMayHelpOrHurt() {
    Credentials partly = Credentials.partly(USER, GROUP);
    assertThat(file(0770, 1, 2).permits(partly, READ)).isFalse();
    assertThat(file(0707, 1, 2).permits(partly, READ)).isFalse();
    assertThat(file(0777, 1, 2).permits(partly, READ)).isTrue();
    assertThat(file(0070, 1, GROUP).permits(partly, READ)).isTrue();
    assertThat(file(0700, USER, 2).permits(partly, READ)).isTrue();
    int[] acl = {1, 7, NO_ID, 4, 7, NO_ID, 8, 0, GROUP + 1, 16, 7, NO_ID, 32, 7, NO_ID};
    assertThat(file(0777, 1, 2, acl).permits(partly, READ)).isFalse();
    assertThat(file(0777, 1, GROUP, acl).permits(partly, READ)).isTrue();
    acl[7] = 7;
    assertThat(file(0777, 1, 2, acl).permits(partly, READ)).isTrue();
  }

  @Test
  void capabilitiesOfANamespaceAreValidForItsUsersOnly() {
    UserNamespace container =
        new UserNamespace(
            List.of(new UserNamespace.Range(1000, 1), new UserNamespace.Range(100_000, 65_536)),
            List.of(new UserNamespace.Range(100_000, 65_536)));
    Credentials root = new Credentials(1000, 1000, Set.of(), -1, container, true);
    assertThat(file(0, 100_001, 100_001).permits(root, READ | WRITE)).isTrue();
    assertThat(file(0, 100_001, 5).permits(root, READ)).isFalse();
    assertThat(file(0, 5, 100_001).permits(root, READ)).isFalse();
    assertThat(file(0, 165_536, 100_001).permits(root, READ)).isFalse();
    AttributeChange mode = new AttributeChange(0, null, null, null, null, null);
    assertThatCode(() -> rules(file(0, 100_001, 5), root).change(INODE, mode))
        .as("only the owner has to be in the namespace")
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> rules(file(0777, 100_001, 100_001), root).setXattr(INODE, "trusted.x"))
        .hasMessageContaining("EPERM");
  }

  /** The kernel does this itself when somebody writes the file. */
  @Test
  void everybodyMayRemoveCapabilitiesOfAFile() {
    PermissionRules rules = rules(file(0644, 1, 1), CALLER);
    assertThatCode(() -> rules.removeXattr(INODE, "security.capability"))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> rules.setXattr(INODE, "security.capability"))
        .isInstanceOf(FsException.class);
  }
}
