package io.regionfs.fs.fuse.protocol;

/**
 * The position of each field in a request, in bytes from its start: a header of 40 bytes, a struct
 * that depends on the opcode, then names (each ended by NUL) or data. All numbers are in host
 * order.
 *
 * <pre>
 * 0    4       8       16      24   28   32   36   40
 * | len| opcode| unique| node  | uid| gid| pid| ext| struct, names, data ...
 * </pre>
 *
 * Source: linux/fuse.h, protocol 7.12 and later.
 */
public final class RequestLayout {
  private RequestLayout() {}

  /** struct fuse_in_header. */
  public static final class Header {
    public static final int LENGTH = 0;
    public static final int OPCODE = LENGTH + 4;
    public static final int UNIQUE = OPCODE + 4;
    public static final int NODE = UNIQUE + 8;
    static final int UID = NODE + 8;
    static final int GID = UID + 4;
    public static final int PID = GID + 4;
    public static final int BYTES = PID + 4 + 4;

    private Header() {}
  }

  /** struct fuse_init_in. */
  public static final class Init {
    public static final int MAJOR = Header.BYTES;
    public static final int MINOR = MAJOR + 4;
    public static final int MAX_READAHEAD = MINOR + 4;
    public static final int FLAGS = MAX_READAHEAD + 4;

    /** Exists only if FLAGS has INIT_EXT. */
    public static final int FLAGS2 = FLAGS + 4;

    private Init() {}
  }

  /** struct fuse_setattr_in. */
  public static final class SetAttr {
    public static final int VALID = Header.BYTES;
    public static final int HANDLE = VALID + 8;
    public static final int SIZE = HANDLE + 8;
    public static final int ATIME = SIZE + 16;
    public static final int MTIME = ATIME + 8;
    public static final int ATIME_NANOS = MTIME + 16;
    public static final int MTIME_NANOS = ATIME_NANOS + 4;
    public static final int MODE = MTIME_NANOS + 8;
    public static final int UID = MODE + 8;
    public static final int GID = UID + 4;

    public static final int HAS_MODE = 1;
    public static final int HAS_UID = 1 << 1;
    public static final int HAS_GID = 1 << 2;
    public static final int HAS_SIZE = 1 << 3;
    public static final int HAS_ATIME = 1 << 4;
    public static final int HAS_MTIME = 1 << 5;
    public static final int HAS_ANY = (1 << 6) - 1;
    public static final int HAS_HANDLE = 1 << 6;
    public static final int ATIME_NOW = 1 << 7;
    public static final int MTIME_NOW = 1 << 8;

    /**
     * Clear the set-user-id and set-group-id bits. Any change of size, user or group also removes
     * capabilities.
     */
    public static final int KILL_SET_ID = 1 << 11;

    private SetAttr() {}
  }

  /** struct fuse_getattr_in. */
  public static final class GetAttr {
    public static final int FLAGS = Header.BYTES;
    public static final int HANDLE = FLAGS + 8;

    /** A read or lseek(2) asks, through the open file with this handle. */
    public static final int HAS_HANDLE = 1;

    private GetAttr() {}
  }

  /** struct fuse_forget_in. */
  public static final class Forget {
    public static final int LOOKUPS = Header.BYTES;

    private Forget() {}
  }

  /**
   * struct fuse_batch_forget_in. COUNT structs fuse_forget_one follow; each begins with the inode.
   */
  public static final class BatchForget {
    public static final int COUNT = Header.BYTES;
    public static final int ENTRIES = COUNT + 8;
    public static final int LOOKUPS = 8;
    public static final int ENTRY_BYTES = 16;

    private BatchForget() {}
  }

  /** struct fuse_mknod_in; the name follows. */
  public static final class Mknod {
    public static final int MODE = Header.BYTES;
    public static final int DEVICE = MODE + 4;
    public static final int UMASK = DEVICE + 4;
    public static final int NAME = UMASK + 8;

    private Mknod() {}
  }

  /** struct fuse_mkdir_in; the name follows. */
  public static final class Mkdir {
    public static final int MODE = Header.BYTES;
    public static final int UMASK = MODE + 4;
    public static final int NAME = UMASK + 4;

    private Mkdir() {}
  }

  /** struct fuse_rename_in; the old and the new name follow. */
  public static final class Rename {
    public static final int NEW_PARENT = Header.BYTES;
    public static final int NAMES = NEW_PARENT + 8;

    private Rename() {}
  }

  /** struct fuse_rename2_in; the old and the new name follow. */
  public static final class Rename2 {
    static final int NEW_PARENT = Header.BYTES;
    public static final int FLAGS = NEW_PARENT + 8;
    public static final int NAMES = FLAGS + 8;

    private Rename2() {}
  }

  /** struct fuse_link_in; the new name follows. */
  public static final class Link {
    public static final int INODE = Header.BYTES;
    public static final int NAME = INODE + 8;

    private Link() {}
  }

  /** struct fuse_open_in. */
  public static final class Open {
    public static final int FLAGS = Header.BYTES;
    public static final int OPEN_FLAGS = FLAGS + 4;

    /** O_TRUNC among the flags of open(2). */
    public static final int TRUNCATE = 01000;

    /** O_TRUNC clears the set-user-id and set-group-id bits. */
    public static final int KILL_SET_ID = 1;

    private Open() {}
  }

  /** struct fuse_create_in; the name follows. */
  public static final class Create {
    public static final int FLAGS = Header.BYTES;
    public static final int MODE = FLAGS + 4;
    public static final int UMASK = MODE + 4;
    public static final int NAME = UMASK + 8;

    private Create() {}
  }

  /** Every struct about an open file or directory begins with its handle. */
  public static final class Handle {
    public static final int HANDLE = Header.BYTES;

    private Handle() {}
  }

  /** struct fuse_read_in, of READ and READDIR. */
  public static final class Read {
    public static final int OFFSET = Handle.HANDLE + 8;
    public static final int SIZE = OFFSET + 8;
    public static final int READ_FLAGS = SIZE + 4;

    /**
     * Set for a read call, which has a lock owner. Otherwise the kernel fills pages of its cache.
     */
    public static final int HAS_LOCK_OWNER = 1 << 1;

    private Read() {}
  }

  /** struct fuse_write_in; the data follow. */
  public static final class Write {
    public static final int OFFSET = Handle.HANDLE + 8;
    public static final int SIZE = OFFSET + 8;
    public static final int WRITE_FLAGS = SIZE + 4;
    public static final int OPEN_FLAGS = WRITE_FLAGS + 12;
    public static final int DATA = OPEN_FLAGS + 8;

    /** The bytes come from mapped pages, not from a write call. */
    public static final int FROM_CACHE = 1;

    /** Set for a direct write. Other writes of programs have gone through the kernel's pages. */
    public static final int HAS_LOCK_OWNER = 1 << 1;

    /**
     * The write clears the set-user-id and set-group-id bits, because the writer may not keep them.
     */
    public static final int KILL_SET_ID = 1 << 2;

    private Write() {}
  }

  /** struct fuse_ioctl_in, and the argument of a command whose number has its size. */
  public static final class Ioctl {
    public static final int FLAGS = Handle.HANDLE + 8;
    public static final int COMMAND = FLAGS + 4;
    public static final int DATA = COMMAND + 4 + 8 + 4 + 4;

    /** The handle is that of a directory. */
    public static final int DIRECTORY = 1 << 4;

    private Ioctl() {}
  }

  /** struct fuse_flush_in. */
  public static final class Flush {
    public static final int LOCK_OWNER = Handle.HANDLE + 16;

    private Flush() {}
  }

  /** struct fuse_fsync_in. */
  public static final class Fsync {
    public static final int FLAGS = Handle.HANDLE + 8;
    public static final int DATA_ONLY = 1;

    private Fsync() {}
  }

  /** struct fuse_lk_in. */
  public static final class Lock {
    public static final int OWNER = Handle.HANDLE + 8;
    public static final int FIRST = OWNER + 8;
    public static final int LAST = FIRST + 8;
    public static final int TYPE = LAST + 8;
    public static final int PID = TYPE + 4;
    public static final int FLAGS = PID + 4;

    public static final int FLOCK = 1;

    public static final int F_RDLCK = 0;
    public static final int F_WRLCK = 1;
    public static final int F_UNLCK = 2;

    private Lock() {}
  }

  /** struct fuse_fallocate_in. */
  public static final class Fallocate {
    public static final int OFFSET = Handle.HANDLE + 8;
    public static final int LENGTH = OFFSET + 8;
    public static final int MODE = LENGTH + 8;

    private Fallocate() {}
  }

  /** struct fuse_lseek_in. */
  public static final class Lseek {
    public static final int OFFSET = Handle.HANDLE + 8;
    public static final int WHENCE = OFFSET + 8;

    private Lseek() {}
  }

  /** struct fuse_copy_file_range_in. HANDLE is that of the file that is read. */
  public static final class CopyFileRange {
    public static final int HANDLE = Header.BYTES;
    public static final int OFFSET = HANDLE + 8;
    public static final int TARGET_HANDLE = OFFSET + 16;
    public static final int TARGET_OFFSET = TARGET_HANDLE + 8;
    public static final int LENGTH = TARGET_OFFSET + 8;
    public static final int FLAGS = LENGTH + 8;

    private CopyFileRange() {}
  }

  /** struct fuse_setxattr_in; the name and the value follow. */
  public static final class SetXattr {
    public static final int SIZE = Header.BYTES;
    public static final int FLAGS = SIZE + 4;

    /** Where the name begins in kernels before 5.13, which do not have SETXATTR_EXT. */
    public static final int SHORT_NAME = FLAGS + 4;

    public static final int EXTRA_FLAGS = FLAGS + 4;
    public static final int NAME = EXTRA_FLAGS + 8;

    /** The caller may not keep the set-group-id bit when it sets this ACL. */
    public static final int ACL_KILL_SETGID = 1;

    private SetXattr() {}
  }

  /** struct fuse_getxattr_in, of GETXATTR (the name follows) and LISTXATTR. */
  public static final class GetXattr {
    public static final int SIZE = Header.BYTES;
    public static final int NAME = SIZE + 8;

    private GetXattr() {}
  }

  /** struct fuse_interrupt_in. */
  public static final class Interrupt {
    public static final int UNIQUE = Header.BYTES;

    private Interrupt() {}
  }
}
