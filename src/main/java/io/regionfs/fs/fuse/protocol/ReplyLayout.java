package io.regionfs.fs.fuse.protocol;

/**
 * The position of each field in a reply, in bytes from its start: a header of 16 bytes, then what
 * the request asked for.
 *
 * <pre>
 * 0    4       8        16
 * | len| -errno| unique | struct or data ...
 * </pre>
 *
 * Source: linux/fuse.h.
 */
public final class ReplyLayout {
  private ReplyLayout() {}

  /** struct fuse_out_header. */
  public static final class Header {
    public static final int LENGTH = 0;
    public static final int ERROR = LENGTH + 4;
    public static final int UNIQUE = ERROR + 4;
    public static final int BYTES = UNIQUE + 8;

    private Header() {}
  }

  /** struct fuse_attr, relative to its beginning in another struct. */
  public static final class Attr {
    public static final int INODE = 0;
    public static final int SIZE = INODE + 8;
    public static final int BLOCKS = SIZE + 8;
    public static final int ATIME = BLOCKS + 8;
    public static final int MTIME = ATIME + 8;
    public static final int CTIME = MTIME + 8;
    public static final int ATIME_NANOS = CTIME + 8;
    public static final int MTIME_NANOS = ATIME_NANOS + 4;
    public static final int CTIME_NANOS = MTIME_NANOS + 4;
    public static final int MODE = CTIME_NANOS + 4;
    public static final int LINKS = MODE + 4;
    public static final int UID = LINKS + 4;
    public static final int GID = UID + 4;
    public static final int RDEV = GID + 4;
    public static final int BLOCK_SIZE = RDEV + 4;
    static final int FLAGS = BLOCK_SIZE + 4;
    static final int BYTES = FLAGS + 4;

    private Attr() {}
  }

  /** struct fuse_entry_out. */
  public static final class Entry {
    public static final int NODE = Header.BYTES;
    static final int GENERATION = NODE + 8;
    public static final int ENTRY_VALID = GENERATION + 8;
    public static final int ATTR_VALID = ENTRY_VALID + 8;
    public static final int ENTRY_VALID_NANOS = ATTR_VALID + 8;
    public static final int ATTR_VALID_NANOS = ENTRY_VALID_NANOS + 4;
    public static final int ATTR = ATTR_VALID_NANOS + 4;
    public static final int END = ATTR + Attr.BYTES;

    private Entry() {}
  }

  /** struct fuse_attr_out. */
  public static final class AttrOut {
    public static final int ATTR_VALID = Header.BYTES;
    public static final int ATTR_VALID_NANOS = ATTR_VALID + 8;
    public static final int ATTR = ATTR_VALID_NANOS + 8;
    public static final int END = ATTR + Attr.BYTES;

    private AttrOut() {}
  }

  /**
   * struct fuse_open_out, relative to its beginning: behind the header in OPEN, behind an Entry in
   * CREATE.
   */
  public static final class Open {
    public static final int HANDLE = 0;
    public static final int FLAGS = HANDLE + 8;
    public static final int BACKING_ID = FLAGS + 4;
    public static final int BYTES = BACKING_ID + 4;

    public static final int DIRECT_IO = 1;
    public static final int KEEP_CACHE = 1 << 1;
    public static final int NO_FLUSH = 1 << 5;
    public static final int PARALLEL_DIRECT_WRITES = 1 << 6;
    public static final int PASSTHROUGH = 1 << 7;

    private Open() {}
  }

  /** struct fuse_write_out. */
  public static final class Write {
    public static final int SIZE = Header.BYTES;
    public static final int END = SIZE + 8;

    private Write() {}
  }

  /** struct fuse_ioctl_out, and what the kernel copies to the argument. */
  public static final class Ioctl {
    public static final int RESULT = Header.BYTES;
    public static final int DATA = RESULT + 16;

    private Ioctl() {}
  }

  /** struct fuse_notify_inval_inode_out, in a message that no request asked for. */
  public static final class InvalidInode {
    public static final int INODE = Header.BYTES;
    public static final int OFFSET = INODE + 8;
    public static final int LENGTH = OFFSET + 8;
    public static final int END = LENGTH + 8;

    private InvalidInode() {}
  }

  /** struct fuse_notify_inval_entry_out. The name ends with a zero byte. */
  public static final class InvalidEntry {
    public static final int PARENT = Header.BYTES;
    public static final int NAME_LENGTH = PARENT + 8;
    public static final int FLAGS = NAME_LENGTH + 4;
    public static final int NAME = FLAGS + 4;
    public static final int EXPIRE_ONLY = 1;

    private InvalidEntry() {}
  }

  /** struct fuse_statfs_out. */
  public static final class StatFs {
    public static final int BLOCKS = Header.BYTES;
    public static final int FREE_BLOCKS = BLOCKS + 8;
    public static final int AVAILABLE_BLOCKS = FREE_BLOCKS + 8;
    public static final int FILES = AVAILABLE_BLOCKS + 8;
    public static final int FREE_FILES = FILES + 8;
    public static final int BLOCK_SIZE = FREE_FILES + 8;
    public static final int NAME_MAX = BLOCK_SIZE + 4;
    public static final int FRAGMENT_SIZE = NAME_MAX + 4;
    public static final int END = FRAGMENT_SIZE + 8 + 24;

    private StatFs() {}
  }

  /** struct fuse_getxattr_out: the size of a value or list, when the request asked only for it. */
  public static final class XattrSize {
    public static final int SIZE = Header.BYTES;
    public static final int END = SIZE + 8;

    private XattrSize() {}
  }

  /** struct fuse_lk_out. */
  public static final class Lock {
    public static final int FIRST = Header.BYTES;
    public static final int LAST = FIRST + 8;
    public static final int TYPE = LAST + 8;
    public static final int PID = TYPE + 4;
    public static final int END = PID + 4;

    private Lock() {}
  }

  /** struct fuse_lseek_out. */
  public static final class Lseek {
    public static final int OFFSET = Header.BYTES;
    public static final int END = OFFSET + 8;

    private Lseek() {}
  }

  /** struct fuse_dirent, relative to its beginning, which is a multiple of 8. */
  public static final class Dirent {
    public static final int INODE = 0;
    public static final int COOKIE = INODE + 8;
    public static final int NAME_LENGTH = COOKIE + 8;
    public static final int TYPE = NAME_LENGTH + 4;
    public static final int NAME = TYPE + 4;

    private Dirent() {}
  }

  /** struct fuse_statx_out with its struct fuse_statx. */
  public static final class Statx {
    public static final int ATTR_VALID = Header.BYTES;
    public static final int ATTR_VALID_NANOS = ATTR_VALID + 8;
    public static final int MASK = ATTR_VALID_NANOS + 4 + 4 + 16;
    public static final int BLOCK_SIZE = MASK + 4;
    public static final int LINKS = BLOCK_SIZE + 4 + 8;
    public static final int UID = LINKS + 4;
    public static final int GID = UID + 4;
    public static final int MODE = GID + 4;
    public static final int INODE = MODE + 4;
    public static final int SIZE = INODE + 8;
    public static final int BLOCKS = SIZE + 8;
    public static final int ATIME = BLOCKS + 8 + 8;
    public static final int BTIME = ATIME + 16;
    public static final int CTIME = BTIME + 16;
    public static final int MTIME = CTIME + 16;
    public static final int DEVICE_MAJOR = MTIME + 16;
    public static final int DEVICE_MINOR = DEVICE_MAJOR + 4;
    public static final int END = MASK + 256;

    /** STATX_BASIC_STATS and STATX_BTIME. */
    public static final int BASIC_AND_BTIME = 0xfff;

    private Statx() {}
  }

  /** struct fuse_init_out. */
  public static final class Init {
    public static final int MAJOR = Header.BYTES;
    public static final int MINOR = MAJOR + 4;
    public static final int MAX_READAHEAD = MINOR + 4;
    public static final int FLAGS = MAX_READAHEAD + 4;
    public static final int MAX_BACKGROUND = FLAGS + 4;
    public static final int CONGESTION_THRESHOLD = MAX_BACKGROUND + 2;
    public static final int MAX_WRITE = CONGESTION_THRESHOLD + 2;
    public static final int TIME_GRANULARITY = MAX_WRITE + 4;
    public static final int MAX_PAGES = TIME_GRANULARITY + 4;
    public static final int FLAGS2 = MAX_PAGES + 2 + 2;
    public static final int MAX_STACK_DEPTH = FLAGS2 + 4;
    public static final int REQUEST_TIMEOUT = MAX_STACK_DEPTH + 4;
    public static final int END = Header.BYTES + 64;

    private Init() {}
  }
}
