package io.regionfs.copy.archive;

import io.regionfs.base.posix.Users;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Translates ACLs between the form of the kernel's extended attributes and the text in archives:
 * {@code user::rw-}, {@code user:1000:r--} and so on, one in a line. Source: acl(5),
 * linux/posix_acl_xattr.h.
 */
final class AclText {
  private static final int VERSION = 2;
  private static final int ENTRY_BYTES = 8;
  private static final int USER = 2;
  private static final int GROUP = 8;

  private record Entry(int tag, int permissions, int id) {}

  private AclText() {}

  private static String kind(int tag) {
    return switch (tag) {
      case 1, USER -> "user";
      case 4, GROUP -> "group";
      case 0x10 -> "mask";
      default -> "other";
    };
  }

  static String of(byte[] value) {
    ByteBuffer acl = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN);
    acl.getInt(); // the version
    StringBuilder text = new StringBuilder();
    while (acl.remaining() >= ENTRY_BYTES) {
      int tag = acl.getShort();
      int permissions = acl.getShort();
      int id = acl.getInt();
      text.append(kind(tag)).append(':');
      if (tag == USER || tag == GROUP) {
        text.append(Integer.toUnsignedString(id));
      }
      text.append(':')
          .append((permissions & 4) != 0 ? 'r' : '-')
          .append((permissions & 2) != 0 ? 'w' : '-')
          .append((permissions & 1) != 0 ? 'x' : '-')
          .append('\n');
    }
    return text.toString();
  }

  /**
   * @throws IllegalArgumentException if it is no ACL, or names somebody whom this host does not
   *     know
   */
  static byte[] parse(String text) {
    List<Entry> entries = new ArrayList<>();
    for (String line : text.split("[\n,]", -1)) {
      String entry = line.replaceFirst("#.*", "").strip();
      if (!entry.isEmpty()) {
        entries.add(entry(entry));
      }
    }
    entries.sort(Comparator.comparingInt(Entry::tag));
    ByteBuffer acl =
        ByteBuffer.allocate(4 + entries.size() * ENTRY_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    acl.putInt(VERSION);
    for (Entry entry : entries) {
      acl.putShort((short) entry.tag).putShort((short) entry.permissions).putInt(entry.id);
    }
    return acl.array();
  }

  private static Entry entry(String text) {
    String[] fields = text.split(":", -1);
    if (fields.length < 3) {
      throw new IllegalArgumentException("'" + text + "' is no entry of an ACL");
    }
    String name = fields[1];
    int tag =
        switch (fields[0]) {
          case "user", "u" -> name.isEmpty() ? 1 : USER;
          case "group", "g" -> name.isEmpty() ? 4 : GROUP;
          case "mask", "m" -> 0x10;
          case "other", "o" -> 0x20;
          default -> throw new IllegalArgumentException("'" + text + "' is no entry of an ACL");
        };
    int permissions =
        (fields[2].contains("r") ? 4 : 0)
            | (fields[2].contains("w") ? 2 : 0)
            | (fields[2].contains("x") ? 1 : 0);
    boolean named = tag == USER || tag == GROUP;
    String number = fields.length > 3 ? fields[3] : name;
    return new Entry(tag, permissions, named ? id(tag, name, number) : -1);
  }

  private static int id(int tag, String name, String number) {
    if (number.matches("\\d{1,10}")) {
      return Integer.parseUnsignedInt(number);
    }
    @Nullable Integer id = tag == USER ? Users.numberOf(name) : Users.numberOfGroup(name);
    if (id == null) {
      throw new IllegalArgumentException(
          "its ACL names " + name + ", whom this host does not know");
    }
    return id;
  }
}
