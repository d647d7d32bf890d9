package io.regionfs.base.model;

import static io.regionfs.base.model.InodePermissions.READ;
import static io.regionfs.base.model.InodePermissions.WRITE;

import io.regionfs.base.model.AttributeChange.TimeChange;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Somebody tries something in a small tree, below a directory that everybody may search:
 *
 * <pre>
 * target     a file
 * one/       a directory with the file "file" and the directory "folder"
 * other/     a directory with the file "present"
 * </pre>
 */
public record PermissionScenario(
    Node target,
    Node one,
    Node file,
    Node folder,
    Node other,
    Node present,
    Credentials who,
    Action action) {
  /** The owner that {@link Action#CHOWN} sets. */
  public static final int NEW_USER = 1001;

  /** The group that {@link Action#CHGRP} sets. */
  public static final int NEW_GROUP = 2001;

  private static final int FIRST_USER = 1000;
  private static final int FIRST_GROUP = 2000;
  private static final int IDS = 3;
  private static final int NO_ID = -1;
  private static final int STICKY = 01000;

  private static final int[] CAPABILITIES = {
    Credentials.CHOWN,
    Credentials.DAC_OVERRIDE,
    Credentials.DAC_READ_SEARCH,
    Credentials.FOWNER,
    Credentials.SYS_ADMIN,
    Credentials.MKNOD
  };

  /** What is tried. */
  public enum Action {
    MAKE_FILE,
    MAKE_DIRECTORY,
    MAKE_DEVICE,
    LINK,
    UNLINK,
    RMDIR,
    RENAME_WITHIN,
    RENAME_AWAY,
    RENAME_OVER,
    MOVE_DIRECTORY,
    EXCHANGE,
    CHMOD,
    CHOWN,
    CHOWN_TO_SAME,
    CHGRP,
    TOUCH,
    SET_TIMES,
    TRUNCATE,
    SET_XATTR,
    SET_XATTR_OF_DIRECTORY,
    SET_TRUSTED_XATTR,
    SET_ACL
  }

  /**
   * The protection of an inode.
   *
   * @param acl the value of an access ACL, which also changes the mode; empty: none
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Node(int mode, int uid, int gid, byte[] acl) {
    private static Node random(Random random) {
      int mode = bits(random, 01000);
      return new Node(
          random.nextInt(3) == 0 ? mode | STICKY : mode,
          user(random),
          group(random),
          random.nextInt(3) == 0 ? randomAcl(random) : new byte[0]);
    }

    /** As in {@code getfacl}: tag, id and permissions of each entry. */
    @Override
    public String toString() {
      StringBuilder text = new StringBuilder(Integer.toOctalString(mode));
      text.append(' ').append(uid).append(':').append(gid);
      ByteBuffer list = ByteBuffer.wrap(acl).order(ByteOrder.LITTLE_ENDIAN);
      for (int at = 4; at < acl.length; at += 8) {
        text.append(' ').append(list.getShort(at)).append(':').append(list.getInt(at + 4));
        text.append(':').append(list.getShort(at + 2));
      }
      return text.toString();
    }
  }

  /** The value of an ACL that says what mode 0640 says. */
  public static byte[] plainAcl() {
    int[] entries = {1, READ | WRITE, 4, READ, 32, 0};
    ByteBuffer acl = ByteBuffer.allocate(28).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    for (int i = 0; i < entries.length; i += 2) {
      acl.putShort((short) entries[i]).putShort((short) entries[i + 1]).putInt(NO_ID);
    }
    return acl.array();
  }

  public static PermissionScenario random(Random random) {
    List<Action> actions = List.of(Action.values());
    return new PermissionScenario(
        Node.random(random),
        Node.random(random),
        Node.random(random),
        Node.random(random),
        Node.random(random),
        Node.random(random),
        randomCredentials(random),
        actions.get(random.nextInt(actions.size())));
  }

  /** Three of four bits are set. */
  private static int bits(Random random, int limit) {
    int some = random.nextInt(limit);
    return some | random.nextInt(limit);
  }

  private static int user(Random random) {
    return FIRST_USER + random.nextInt(IDS);
  }

  private static int group(Random random) {
    return FIRST_GROUP + random.nextInt(IDS);
  }

  private static byte[] randomAcl(Random random) {
    int users = random.nextInt(IDS);
    int groups = random.nextInt(IDS);
    ByteBuffer acl = ByteBuffer.allocate(4 + (4 + users + groups) * 8);
    acl.order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    put(acl, 1, NO_ID, random);
    for (int i = 0; i < users; i++) {
      put(acl, 2, FIRST_USER + i, random);
    }
    put(acl, 4, NO_ID, random);
    for (int i = 0; i < groups; i++) {
      put(acl, 8, FIRST_GROUP + i, random);
    }
    put(acl, 16, NO_ID, random);
    put(acl, 32, NO_ID, random);
    return acl.array();
  }

  private static void put(ByteBuffer acl, int tag, int id, Random random) {
    int permissions = bits(random, 8);
    acl.putShort((short) tag).putShort((short) permissions).putInt(id);
  }

  private static Credentials randomCredentials(Random random) {
    Set<Integer> groups = new HashSet<>();
    for (int i = random.nextInt(IDS); i > 0; i--) {
      groups.add(group(random));
    }
    long capability = 1L << CAPABILITIES[random.nextInt(CAPABILITIES.length)];
    return new Credentials(
        user(random),
        group(random),
        Set.copyOf(groups),
        random.nextInt(3) == 0 ? capability : 0,
        UserNamespace.FIRST,
        true);
  }

  /** What the action changes of the target, if it changes attributes. */
  public AttributeChange change() {
    return switch (action) {
      case CHMOD -> change(0640, null, null, null);
      case CHOWN -> change(null, NEW_USER, null, null);
      case CHOWN_TO_SAME -> change(null, target.uid, null, null);
      case CHGRP -> change(null, null, NEW_GROUP, null);
      case TOUCH -> change(null, null, null, TimeChange.NOW);
      case SET_TIMES -> change(null, null, null, new TimeChange(Instant.EPOCH));
      case TRUNCATE ->
          new AttributeChange(null, null, null, 0L, null, null, AttributeChange.Kill.NOTHING);
      default -> throw new IllegalStateException(action + " changes no attributes");
    };
  }

  private static AttributeChange change(
      @Nullable Integer mode,
      @Nullable Integer uid,
      @Nullable Integer gid,
      @Nullable TimeChange times) {
    return new AttributeChange(mode, uid, gid, null, times, times);
  }
}
