package io.regionfs.base.posix.mounts;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.SystemCallException;
import java.lang.foreign.Arena;
import java.nio.file.Path;

/**
 * A bind mount that is prepared before it is attached, so that its flags reach all mount
 * namespaces. Source: open_tree(2), mount_setattr(2), move_mount(2).
 */
public final class BindMount implements AutoCloseable {
  public static final long READ_ONLY = 1;
  public static final long NO_SUID = 2;
  public static final long NO_DEVICES = 4;
  public static final long NO_EXEC = 8;

  private static final LibC C = LibC.INSTANCE;
  private static final int CLONE = 1;
  private static final int FROM_DESCRIPTOR = 4;
  private static final long MS_PRIVATE = 1 << 18;
  private static final int ATTRIBUTES_BYTES = 32;
  private static final int PROPAGATION_AT = 16;

  private final int tree;

  private BindMount(int tree) {
    this.tree = tree;
  }

  /**
   * @param path from the directory; empty: the directory itself
   */
  @MustBeClosed
  public static BindMount of(int directory, String path) throws SystemCallException {
    try (Arena arena = Arena.ofConfined()) {
      long from = arena.allocateFrom(path).address();
      return new BindMount(
          (int)
              AtSyscalls.checked(
                  C.syscall(
                      Syscalls.OPEN_TREE,
                      directory,
                      from,
                      CLONE | LibC.O_CLOEXEC | LibC.AT_EMPTY_PATH,
                      0,
                      0,
                      0)));
    }
  }

  /** Sets flags such as {@link #READ_ONLY}, and ends the propagation from and to the source. */
  public void restrict(long flags) throws SystemCallException {
    try (Arena arena = Arena.ofConfined()) {
      long empty = arena.allocateFrom("").address();
      long attributes = arena.allocate(ATTRIBUTES_BYTES, Long.BYTES).address();
      RawMemory.putLong(attributes, flags);
      RawMemory.putLong(attributes + PROPAGATION_AT, MS_PRIVATE);
      AtSyscalls.checked(
          C.syscall(
              Syscalls.MOUNT_SETATTR,
              tree,
              empty,
              LibC.AT_EMPTY_PATH,
              attributes,
              ATTRIBUTES_BYTES,
              0));
    }
  }

  public void attach(Path place) throws SystemCallException {
    attach(place, 0);
  }

  void attach(Path place, int flags) throws SystemCallException {
    try (Arena arena = Arena.ofConfined()) {
      long empty = arena.allocateFrom("").address();
      long to = arena.allocateFrom(place.toString()).address();
      AtSyscalls.checked(
          C.syscall(
              Syscalls.MOVE_MOUNT,
              tree,
              empty,
              AtSyscalls.AT_FDCWD,
              to,
              FROM_DESCRIPTOR | flags,
              0));
    }
  }

  /** A mount that is attached stays. */
  @Override
  public void close() {
    C.close(tree);
  }
}
