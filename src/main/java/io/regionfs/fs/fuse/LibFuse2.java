package io.regionfs.fs.fuse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Pointer;
import jnr.ffi.annotations.Delegate;

/**
 * The part of libfuse 2.9 that jnr-fuse does not bind: its sessions and channels. Addresses have
 * the type long. Public only because jnr-ffi implements it from another class loader. Source:
 * fuse.h, fuse_lowlevel.h and fuse_common.h of libfuse 2.9.9.
 */
public interface LibFuse2 {
  /**
   * Mounts and makes a session. Errors are written to stderr. fuse_new cannot be used instead:
   * without a symbol version, dlsym finds its oldest form.
   *
   * @param mountPoint where to put a char*, the mount point
   * @param multithreaded where to put an int
   * @return struct fuse*, or 0
   */
  long fuse_setup(
      int count,
      String[] arguments,
      Pointer operations,
      long operationsBytes,
      long mountPoint,
      long multithreaded,
      long user);

  long fuse_get_session(long fuse);

  /** Removes the signal handlers that fuse_setup has set for signals without a handler. */
  void fuse_remove_signal_handlers(long session);

  long fuse_session_next_chan(long session, long channel);

  int fuse_chan_fd(long channel);

  /**
   * Makes a channel that calls our functions for its I/O.
   *
   * @param operations struct fuse_chan_ops: receive, send, destroy
   */
  long fuse_chan_new(long operations, int fd, long bufferBytes, long data);

  void fuse_chan_destroy(long channel);

  /**
   * Handles one request.
   *
   * @param buffer struct fuse_buf
   */
  void fuse_session_process_buf(long session, long buffer, long channel);

  /** Frees the session and closes its /dev/fuse. Does not unmount. */
  void fuse_destroy(long fuse);

  /**
   * UnsatisfiedLinkError if the library is not installed. The system's comes first: one in
   * LD_LIBRARY_PATH would run the fusermount of its own environment, which lacks the privilege.
   */
  static LibFuse2 load() {
    String name = "libfuse.so.2";
    String machine = System.getProperty("os.arch", "").replace("amd64", "x86_64");
    String library =
        Stream.of("/usr/lib/" + machine + "-linux-gnu", "/usr/lib64")
            .map(directory -> Path.of(directory, name))
            .filter(Files::isRegularFile)
            .map(Path::toString)
            .findFirst()
            .orElse(name);
    return LibraryLoader.create(LibFuse2.class).failImmediately().load(library);
  }

  /**
   * The function {@code send} of struct fuse_chan_ops. It sends one reply, made of {@code count}
   * struct iovec, and returns 0 or -errno.
   */
  interface Send {
    @Delegate
    int send(long channel, long vectors, long count);
  }
}
