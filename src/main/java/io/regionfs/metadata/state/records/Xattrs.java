package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.proto.SetXattr;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The extended attributes of an inode. Immutable; inodes with equal attributes can share an object.
 * Source: xattr(7), setxattr(2).
 */
public final class Xattrs {
  public static final int CREATE = 1;
  public static final int REPLACE = 2;

  /** The limit for all names and values of one inode together, in bytes. */
  public static final int MAX_TOTAL_BYTES = 128 << 10;

  /**
   * The limit of the first release, for all names and values together and also for a single value.
   */
  public static final int FIRST_MAX_TOTAL_BYTES = 16 << 10;

  /** The largest value that Linux allows: XATTR_SIZE_MAX. */
  private static final int MAX_VALUE_BYTES = 64 << 10;

  private static final int MAX_NAME_BYTES = 255;

  /** The largest number of attributes of one inode. All their names fit into one message. */
  private static final int MAX_COUNT = 4096;

  /** Among so many names, testing for equality is faster than a search. Each stat does several. */
  private static final int FEW = 8;

  private static final Comparator<ByteString> ORDER =
      ByteString.unsignedLexicographicalComparator();

  public static final Xattrs NONE = new Xattrs(new ByteString[0], new ByteString[0]);

  private final ByteString[] names; // in ascending order
  private final ByteString[] values;
  private final long print;

  private Xattrs(ByteString[] names, ByteString[] values) {
    this.names = names;
    this.values = values;
    Fingerprint sum = new Fingerprint();
    for (int i = 0; i < names.length; i++) {
      sum.add(names[i]).add(values[i]);
    }
    print = sum.value();
  }

  private int find(ByteString name) {
    return Arrays.binarySearch(names, name, ORDER);
  }

  public @Nullable ByteString get(ByteString name) {
    if (names.length > FEW) {
      int at = find(name);
      return at < 0 ? null : values[at];
    }
    for (int i = 0; i < names.length; i++) {
      if (names[i].equals(name)) {
        return values[i];
      }
    }
    return null;
  }

  public List<ByteString> names() {
    return List.of(names);
  }

  public boolean isEmpty() {
    return names.length == 0;
  }

  /** The size of all names and values, in bytes. */
  public int totalBytes() {
    int total = 0;
    for (int i = 0; i < names.length; i++) {
      total += names[i].size() + values[i].size();
    }
    return total;
  }

  /**
   * Returns the attributes with this one added or changed. Errors as for setxattr(2): EEXIST,
   * ENODATA, ENOSPC, EINVAL, ERANGE, E2BIG.
   *
   * @param limit for all names and values together, in bytes
   */
  public Xattrs with(ByteString name, ByteString value, int flags, int limit) {
    return with(name, value, flags, limit, 0);
  }

  /**
   * @param taken bytes of the limit that something else uses
   */
  public Xattrs with(ByteString name, ByteString value, int flags, int limit, int taken) {
    check(name, value, flags, Math.min(limit, MAX_VALUE_BYTES));
    int at = find(name);
    if (at >= 0 && (flags & CREATE) != 0) {
      throw new RefusedException(Errno.EEXIST, "the attribute exists");
    }
    if (at < 0 && (flags & REPLACE) != 0) {
      throw new RefusedException(Errno.ENODATA, "no such attribute");
    }
    int freed = at < 0 ? 0 : name.size() + values[at].size();
    int total = taken + totalBytes() - freed + name.size() + value.size();
    if (total > limit || (at < 0 && names.length >= MAX_COUNT)) {
      throw new RefusedException(Errno.ENOSPC, "attributes of one inode beyond " + limit);
    }
    if (at >= 0) {
      ByteString[] changed = values.clone();
      changed[at] = value;
      return new Xattrs(names, changed);
    }
    return new Xattrs(inserted(names, -at - 1, name), inserted(values, -at - 1, value));
  }

  private static void check(ByteString name, ByteString value, int flags, int longest) {
    if ((flags & ~(CREATE | REPLACE)) != 0) {
      throw new RefusedException(Errno.EINVAL, "unknown flags " + flags);
    }
    if (name.isEmpty() || name.size() > MAX_NAME_BYTES) {
      throw new RefusedException(Errno.ERANGE, "attribute name of " + name.size() + " bytes");
    }
    if (value.size() > longest) {
      throw new RefusedException(Errno.E2BIG, "attribute value of " + value.size() + " bytes");
    }
  }

  private static ByteString[] inserted(ByteString[] array, int at, ByteString value) {
    ByteString[] longer = Arrays.copyOf(array, array.length + 1);
    System.arraycopy(array, at, longer, at + 1, array.length - at);
    longer[at] = value;
    return longer;
  }

  /** Returns the attributes without this one. ENODATA if there is none of this name. */
  public Xattrs without(ByteString name) {
    int at = find(name);
    if (at < 0) {
      throw new RefusedException(Errno.ENODATA, "no such attribute");
    }
    return new Xattrs(shortened(names, at), shortened(values, at));
  }

  private static ByteString[] shortened(ByteString[] array, int at) {
    ByteString[] shorter = Arrays.copyOf(array, array.length - 1);
    System.arraycopy(array, at + 1, shorter, at, shorter.length - at);
    return shorter;
  }

  public List<SetXattr> records() {
    List<SetXattr> records = new ArrayList<>(names.length);
    for (int i = 0; i < names.length; i++) {
      records.add(SetXattr.newBuilder().setName(names[i]).setValue(values[i]).build());
    }
    return records;
  }

  static Xattrs of(List<SetXattr> records) {
    Xattrs xattrs = NONE;
    for (SetXattr record : records) {
      xattrs = xattrs.with(record.getName(), record.getValue(), CREATE, Integer.MAX_VALUE);
    }
    return xattrs;
  }

  long print() {
    return print;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Xattrs xattrs
        && print == xattrs.print
        && Arrays.equals(names, xattrs.names)
        && Arrays.equals(values, xattrs.values);
  }

  @Override
  public int hashCode() {
    return Long.hashCode(print);
  }
}
