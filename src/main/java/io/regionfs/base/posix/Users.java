package io.regionfs.base.posix;

import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.UserNamespace;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The names and numbers of this host's users and groups. The C library answers, so users of a
 * directory service are found too. Its answers are valid until the next call, so only one thread
 * calls it at a time.
 */
public final class Users {
  /**
   * The offset of pw_uid in struct passwd, and of gr_gid in struct group, after two pointers.
   * Source: pwd.h, grp.h.
   */
  private static final int NUMBER = 16;

  private Users() {}

  /** The number of a user; null if there is no user of this name. */
  public static synchronized @Nullable Integer numberOf(String name) {
    long entry = LibC.INSTANCE.getpwnam(name);
    return entry == 0 ? null : RawMemory.getInt(entry + NUMBER);
  }

  /** The name of a user; null if there is no user with this number. */
  public static synchronized @Nullable String nameOf(int uid) {
    long entry = LibC.INSTANCE.getpwuid(uid);
    return entry == 0 ? null : text(RawMemory.getLong(entry));
  }

  /** A user with the groups of a login; null if there is no user with this number. */
  public static synchronized @Nullable Credentials credentialsOf(int uid) {
    long entry = LibC.INSTANCE.getpwuid(uid);
    if (entry == 0) {
      return null;
    }
    String name = text(RawMemory.getLong(entry));
    int gid = RawMemory.getInt(entry + NUMBER + Integer.BYTES);
    int[] count = {1};
    int[] groups;
    do {
      groups = new int[count[0]];
    } while (LibC.INSTANCE.getgrouplist(name, gid, groups, count) < 0);
    Set<Integer> all = Arrays.stream(groups, 0, count[0]).boxed().collect(Collectors.toSet());
    return new Credentials(uid, gid, all, 0, UserNamespace.FIRST, true);
  }

  /** The number of a group; null if there is no group of this name. */
  public static synchronized @Nullable Integer numberOfGroup(String name) {
    long entry = LibC.INSTANCE.getgrnam(name);
    return entry == 0 ? null : RawMemory.getInt(entry + NUMBER);
  }

  /** The name of a group; null if there is no group with this number. */
  public static synchronized @Nullable String nameOfGroup(int gid) {
    long entry = LibC.INSTANCE.getgrgid(gid);
    return entry == 0 ? null : text(RawMemory.getLong(entry));
  }

  private static String text(long address) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (long at = address; RawMemory.getByte(at) != 0; at++) {
      bytes.write(RawMemory.getByte(at));
    }
    return bytes.toString(StandardCharsets.UTF_8);
  }
}
