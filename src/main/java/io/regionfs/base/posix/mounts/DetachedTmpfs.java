package io.regionfs.base.posix.mounts;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A tmpfs without a size limit that is mounted nowhere. Only this process reaches it. It ends with
 * this object or this process, once no program maps its files. Source: fsopen(2), fsmount(2).
 */
public final class DetachedTmpfs implements AutoCloseable {
  private static final LibC C = LibC.INSTANCE;
  private static final int CLOSE_ON_EXEC = 1;
  private static final int SET_STRING = 1;
  private static final int CREATE = 6;
  private static final int NO_SUID_NO_DEVICES = 2 | 4;

  private final int root;

  private DetachedTmpfs(int root) {
    this.root = root;
  }

  /**
   * Returns null if this process may not mount, or the kernel is older than 5.2.
   *
   * @param hugePages whether mappings can ask for huge pages, if the kernel has any
   */
  public static @Nullable DetachedTmpfs mount(boolean hugePages) {
    long type = RawMemory.allocateText("tmpfs");
    int context = (int) C.syscall(Syscalls.FSOPEN, type, CLOSE_ON_EXEC, 0, 0, 0, 0);
    RawMemory.free(type);
    if (context < 0) {
      return null;
    }
    try {
      var _ = hugePages && set(context, "huge", "advise");
      boolean created =
          set(context, "mode", "0700")
              && set(context, "size", "0")
              && set(context, "nr_inodes", "0")
              && C.syscall(Syscalls.FSCONFIG, context, CREATE, 0, 0, 0, 0) == 0;
      long root =
          created
              ? C.syscall(Syscalls.FSMOUNT, context, CLOSE_ON_EXEC, NO_SUID_NO_DEVICES, 0, 0, 0)
              : -1;
      return root < 0 ? null : new DetachedTmpfs((int) root);
    } finally {
      C.close(context);
    }
  }

  private static boolean set(int context, String option, String value) {
    long key = RawMemory.allocateText(option);
    long text = RawMemory.allocateText(value);
    try {
      return C.syscall(Syscalls.FSCONFIG, context, SET_STRING, key, text, 0, 0) == 0;
    } finally {
      RawMemory.free(key);
      RawMemory.free(text);
    }
  }

  public Path path() {
    return Path.of("/proc/self/fd/" + root);
  }

  /** To be called once. */
  @Override
  public void close() {
    C.close(root);
  }
}
