package io.regionfs.base.posix;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import org.jspecify.annotations.Nullable;

/**
 * The C library. Addresses are passed as long (LP64), so that calls make no objects. Each function
 * returns −1 on failure. {@link #errno()} then has the reason; the same thread must read it before
 * its next call. Source: the man pages, section 2.
 */
@SuppressWarnings("checkstyle:MethodName")
public interface LibC {
  /** With "c", jnr-ffi searches directories, and may find another library than the JVM's. */
  String LIBRARY = "libc.so.6";

  LibC INSTANCE = LibraryLoader.create(LibC.class).failImmediately().load(LIBRARY);
  Runtime RUNTIME = Runtime.getRuntime(INSTANCE);

  int O_RDONLY = 0;
  int O_WRONLY = 1;
  int O_RDWR = 2;
  int O_ACCMODE = 3;
  int O_CREAT = 0100;
  int O_EXCL = 0200;
  int O_TRUNC = 01000;
  int O_NONBLOCK = 04000;
  int O_APPEND = 02000;
  int O_DSYNC = 010000;
  int O_DIRECT = Architecture.choose(040000, 0200000);
  int O_DIRECTORY = Architecture.choose(0200000, 040000);
  int O_NOATIME = 01000000;
  int O_CLOEXEC = 02000000;
  int F_GETFL = 3;
  int F_SETFL = 4;
  int F_SETLEASE = 1024;
  int F_WRLCK = 1;
  int F_UNLCK = 2;
  int SIGIO = 29;
  long SIG_IGN = 1;
  int PROT_READ = 1;
  int PROT_WRITE = 2;
  int MAP_SHARED = 1;
  int MAP_PRIVATE = 2;
  int MAP_FIXED = 0x10;
  int MAP_ANONYMOUS = 0x20;
  int MAP_NORESERVE = 0x4000;
  int MADV_DONTFORK = 10;
  int MADV_POPULATE_READ = 22;
  int MADV_POPULATE_WRITE = 23;
  int FALLOC_FL_KEEP_SIZE = 1;
  int FALLOC_FL_PUNCH_HOLE = 2;
  int SEEK_CUR = 1;
  int SEEK_END = 2;
  int SEEK_DATA = 3;
  int SEEK_HOLE = 4;
  int MNT_DETACH = 2;
  int AT_EMPTY_PATH = 0x1000;
  int AT_STATX_DONT_SYNC = 0x4000;
  long UTIME_NOW = (1L << 30) - 1;
  long UTIME_OMIT = (1L << 30) - 2;
  long MS_NOSUID = 2;
  long MS_NODEV = 4;
  long MS_REMOUNT = 32;
  long MS_BIND = 4096;
  int AF_INET = 2;
  int SOCK_STREAM = 1;
  int SOCK_CLOEXEC = 02000000;
  int SOCK_NONBLOCK = 04000;
  int MSG_PEEK = 2;
  int MSG_DONTWAIT = 0x40;
  int MSG_NOSIGNAL = 0x4000;
  int POLLIN = 1;
  int POLLOUT = 4;
  int EPOLLIN = 1;
  int EPOLLRDHUP = 0x2000;

  int EPOLLOUT = 4;
  int EPOLL_CTL_ADD = 1;
  int EPOLL_CTL_DEL = 2;
  int EPOLL_CTL_MOD = 3;

  int open(String path, int flags, int mode);

  int open(long path, int flags, int mode);

  int close(int fd);

  int flock(int fd, int operation);

  int syncfs(int fd);

  int unlink(long path);

  int fstatfs(int fd, long answer);

  /** For commands whose argument is a number. */
  int fcntl(int fd, int command, long argument);

  long read(int fd, long buffer, long bytes);

  long write(int fd, long buffer, long bytes);

  long readv(int fd, long iovec, int count);

  long writev(int fd, long iovec, int count);

  long pread(int fd, long buffer, long bytes, long offset);

  long pwrite(int fd, long buffer, long bytes, long offset);

  long lseek(int fd, long offset, int whence);

  int ftruncate(int fd, long length);

  int fallocate(int fd, int mode, long offset, long length);

  int munmap(long address, long length);

  int madvise(long address, long length, int advice);

  /** Returns the error number, and does not set errno. */
  int posix_fadvise(int fd, long offset, long length, int advice);

  int poll(long fds, long count, int timeoutMillis);

  int mount(
      String source, String target, @Nullable String type, long flags, @Nullable String options);

  int futimens(int fd, long times);

  int statx(int directory, long path, int flags, int mask, long answer);

  int open_by_handle_at(int mount, long handle, int flags);

  int umount2(String target, int flags);

  int sched_getaffinity(int thread, long bytes, long mask);

  int sched_setaffinity(int thread, long bytes, long mask);

  long getxattr(long path, long name, long value, long bytes);

  default int gettid() {
    return (int) syscall(Syscalls.GETTID, 0, 0, 0, 0, 0, 0); // not in glibc 2.28
  }

  int getuid();

  int umask(int mask);

  @CanIgnoreReturnValue
  int setenv(String name, String value, int overwrite);

  /** 1 if the descriptor is a terminal. */
  int isatty(int fd);

  int setsid();

  int getsid(int pid);

  int getgid();

  /** Returns the address of a struct passwd; 0 if there is no such user. */
  long getpwnam(String name);

  /** As {@link #getpwnam}. */
  long getpwuid(int uid);

  /** Returns the address of a struct group; 0 if there is no such group. */
  long getgrnam(String name);

  /** As {@link #getgrnam}. */
  long getgrgid(int gid);

  /** Returns −1 if there are more groups than {@code count[0]}, and sets that to their number. */
  int getgrouplist(String user, int gid, int[] groups, int[] count);

  int kill(int pid, int signal);

  long signal(int signal, long handler);

  /** Commands whose argument is a number or an address. */
  int ioctl(int fd, long command, long argument);

  int eventfd(int initial, int flags);

  int timerfd_create(int clock, int flags);

  int timerfd_settime(int fd, int flags, long setting, long earlier);

  int socket(int domain, int type, int protocol);

  int bind(int fd, long address, int length);

  int listen(int fd, int backlog);

  int accept4(int fd, long address, long length, int flags);

  int connect(int fd, long address, int length);

  int shutdown(int fd, int how);

  int getsockname(int fd, long address, long length);

  int getpeername(int fd, long address, long length);

  int setsockopt(int fd, int level, int option, long value, int length);

  int getsockopt(int fd, int level, int option, long value, long length);

  long send(int fd, long buffer, long bytes, int flags);

  long recv(int fd, long buffer, long bytes, int flags);

  long sendmsg(int fd, long message, int flags);

  int epoll_create1(int flags);

  int epoll_ctl(int epoll, int operation, int fd, long event);

  int epoll_wait(int epoll, long events, int count, int timeoutMillis);

  long syscall(long number, long a, long b, long c, long d, long e, long f);

  /**
   * mmap(2) through syscall(2), because jnr-ffi passes a wrong sixth argument to functions that
   * have exactly six.
   *
   * @return the address, or −1
   */
  default long mmap(long address, long length, int protection, int flags, int fd, long offset) {
    return syscall(Syscalls.MMAP, address, length, protection, flags, fd, offset);
  }

  /** errno of this thread's last call. */
  static int errno() {
    return LastError.getLastError(RUNTIME);
  }
}
