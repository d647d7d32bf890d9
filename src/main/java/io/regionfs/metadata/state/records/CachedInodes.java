package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRecord;
import org.jspecify.annotations.Nullable;

/**
 * What the hidden attributes of a cache's inodes say. The directories of a writable cache also have
 * ordinary inodes, which lack these attributes. Changes nothing.
 */
public final class CachedInodes {
  public static final ByteString CACHE = ByteString.copyFromUtf8(Metadata.CACHE);
  public static final ByteString ORIGIN = ByteString.copyFromUtf8(Metadata.ORIGIN);
  public static final ByteString SHOWN_NUMBER = ByteString.copyFromUtf8(Metadata.SHOWN_NUMBER);

  private CachedInodes() {}

  /** The st_ino that a file has kept from its time in a cache; 0 if that is its own number. */
  static long shownNumberOf(Inode inode) {
    ByteString number = inode.xattrs == null ? null : inode.xattrs.get(SHOWN_NUMBER);
    return number == null ? 0 : Long.parseLong(number.toStringUtf8());
  }

  /** The number that all versions of a cache's file share, also after a program has changed it. */
  public static long firstVersionOf(Inode file) {
    long first = isCached(file) ? placeOf(file).getFirstVersion() : shownNumberOf(file);
    return first != 0 ? first : file.id;
  }

  /** Whether the inode belongs to a cache. */
  public static boolean isCached(@Nullable Inode inode) {
    return inode != null && inode.xattrs != null && inode.xattrs.get(ORIGIN) != null;
  }

  /** Whether the inode shows something below an origin. A cache's top directory does not. */
  public static boolean isImported(@Nullable Inode inode) {
    return inode != null
        && inode.xattrs != null
        && inode.xattrs.get(ORIGIN) != null
        && inode.xattrs.get(CACHE) == null;
  }

  /** Whether the directory has no imported inode. It may have others. */
  public static boolean hasNoImported(Inodes inodes, Directory directory) {
    boolean[] none = {true};
    directory.visitAfter(0, entry -> none[0] = !isImported(inodes.find(entry.inode)));
    return none[0];
  }

  /** EACCES if the origin refuses to list the directory. Then no name is known to be absent. */
  public static void checkNamesAreKnown(Directory directory) {
    if (directory.mode() == 0 && isCached(directory) && placeOf(directory).getClosed()) {
      throw new RefusedException(Errno.EACCES, "the origin does not list this directory");
    }
  }

  /** For an inode that {@link #isCached}. */
  public static boolean isInWritableCache(Inodes inodes, Inode inode) {
    long top = placeOf(inode).getCache();
    return inodes.caches().contains(top) && recordOf(inodes, top).getOptions().getWritable();
  }

  public static OriginRecord placeOf(Inode inode) {
    return parse(inode, ORIGIN, OriginRecord.parser());
  }

  public static CacheRecord recordOf(Inodes inodes, long top) {
    return parse(inodes.get(top), CACHE, CacheRecord.parser());
  }

  private static <T> T parse(Inode inode, ByteString name, Parser<T> parser) {
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(name);
    if (value == null) {
      throw new RefusedException(Errno.ENODATA, "it is not a cache");
    }
    try {
      return parser.parseFrom(value);
    } catch (InvalidProtocolBufferException e) {
      throw new RefusedException(Errno.EINVAL, "its " + name.toStringUtf8() + " is damaged");
    }
  }
}
