package io.regionfs.base.posix.mounts;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Replaces a mount by another one, so that no program ever sees the directory beneath. Since Linux
 * 6.5, the new mount is put beneath the old one, and then the old one is unmounted. Before Linux
 * 6.5, the new mount covers the old one. The old one then stays until the new one has been
 * unmounted. Source: move_mount(2), mount(2).
 */
public final class MountReplacement {
  private static final LibC C = LibC.INSTANCE;
  private static final int BENEATH = 0x200;

  private MountReplacement() {}

  /**
   * @param aside where the new mount is; it is unmounted there when this returns
   * @param place where the old mount is
   */
  public static void move(Path aside, Path place) throws IOException {
    if (putBeneath(aside, place)) {
      check(C.umount2(place.toString(), LibC.MNT_DETACH), "unmount the old mount on", place);
    } else {
      cover(aside, place);
    }
    check(C.umount2(aside.toString(), LibC.MNT_DETACH), "unmount", aside);
  }

  /** Returns false if this kernel cannot do it. */
  private static boolean putBeneath(Path aside, Path place) {
    try (BindMount copy = BindMount.of(AtSyscalls.AT_FDCWD, aside.toString())) {
      copy.attach(place, BENEATH);
      return true;
    } catch (SystemCallException e) {
      return false;
    }
  }

  static void cover(Path aside, Path place) throws IOException {
    check(C.mount(aside.toString(), place.toString(), "", LibC.MS_BIND, ""), "mount over", place);
  }

  private static void check(int result, String what, Path path) throws IOException {
    if (result != 0) {
      throw new IOException("cannot " + what + " " + path + ": errno " + LibC.errno());
    }
  }
}
