package io.regionfs.fs.fuse.protocol;

import java.util.Map;

/** The kinds of requests. Source: enum fuse_opcode in linux/fuse.h. */
public final class Opcode {
  public static final int LOOKUP = 1;
  public static final int FORGET = 2;
  public static final int GETATTR = 3;
  public static final int SETATTR = 4;
  public static final int READLINK = 5;
  public static final int SYMLINK = 6;
  public static final int MKNOD = 8;
  public static final int MKDIR = 9;
  public static final int UNLINK = 10;
  public static final int RMDIR = 11;
  public static final int RENAME = 12;
  public static final int LINK = 13;
  public static final int OPEN = 14;
  public static final int READ = 15;
  public static final int WRITE = 16;
  public static final int STATFS = 17;
  public static final int RELEASE = 18;
  public static final int FSYNC = 20;
  public static final int SETXATTR = 21;
  public static final int GETXATTR = 22;
  public static final int LISTXATTR = 23;
  public static final int REMOVEXATTR = 24;
  public static final int FLUSH = 25;
  public static final int INIT = 26;
  public static final int OPENDIR = 27;
  public static final int READDIR = 28;
  public static final int RELEASEDIR = 29;
  public static final int FSYNCDIR = 30;
  public static final int GETLK = 31;
  public static final int SETLK = 32;
  public static final int SETLKW = 33;
  public static final int CREATE = 35;
  public static final int INTERRUPT = 36;
  public static final int DESTROY = 38;
  public static final int IOCTL = 39;
  public static final int NOTIFY_REPLY = 41;
  public static final int BATCH_FORGET = 42;
  public static final int FALLOCATE = 43;
  public static final int READDIRPLUS = 44;
  public static final int RENAME2 = 45;
  public static final int LSEEK = 46;
  public static final int COPY_FILE_RANGE = 47;
  public static final int TMPFILE = 51;
  public static final int STATX = 52;

  /** The largest one. */
  public static final int LAST = STATX;

  private Opcode() {}

  /** All kinds that are requests of programs, with their names in lower case. */
  public static Map<Integer, String> names() {
    return Map.ofEntries(
        Map.entry(LOOKUP, "lookup"),
        Map.entry(GETATTR, "getattr"),
        Map.entry(SETATTR, "setattr"),
        Map.entry(READLINK, "readlink"),
        Map.entry(SYMLINK, "symlink"),
        Map.entry(MKNOD, "mknod"),
        Map.entry(MKDIR, "mkdir"),
        Map.entry(UNLINK, "unlink"),
        Map.entry(RMDIR, "rmdir"),
        Map.entry(RENAME, "rename"),
        Map.entry(LINK, "link"),
        Map.entry(OPEN, "open"),
        Map.entry(READ, "read"),
        Map.entry(WRITE, "write"),
        Map.entry(STATFS, "statfs"),
        Map.entry(RELEASE, "release"),
        Map.entry(FSYNC, "fsync"),
        Map.entry(SETXATTR, "setxattr"),
        Map.entry(GETXATTR, "getxattr"),
        Map.entry(LISTXATTR, "listxattr"),
        Map.entry(REMOVEXATTR, "removexattr"),
        Map.entry(FLUSH, "flush"),
        Map.entry(OPENDIR, "opendir"),
        Map.entry(READDIR, "readdir"),
        Map.entry(RELEASEDIR, "releasedir"),
        Map.entry(FSYNCDIR, "fsyncdir"),
        Map.entry(GETLK, "getlk"),
        Map.entry(SETLK, "setlk"),
        Map.entry(SETLKW, "setlkw"),
        Map.entry(CREATE, "create"),
        Map.entry(IOCTL, "ioctl"),
        Map.entry(FALLOCATE, "fallocate"),
        Map.entry(RENAME2, "rename2"),
        Map.entry(LSEEK, "lseek"),
        Map.entry(COPY_FILE_RANGE, "copy_file_range"),
        Map.entry(TMPFILE, "tmpfile"),
        Map.entry(STATX, "statx"));
  }
}
