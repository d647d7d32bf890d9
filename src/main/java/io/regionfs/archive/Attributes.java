package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.PosixAcl;
import io.regionfs.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Gives loaded files their attributes. The order matters: a new owner clears set-id bits and
 * capabilities, a mode without its ACL may admit further users, and everything changes the times.
 */
final class Attributes {
  private static final int SET_ID = 06000;

  /** Only root can give files to others. */
  private final boolean givesOwners = LibC.INSTANCE.getuid() == 0;

  /** Whether new files may get an ACL that the archive does not have. */
  private boolean inheritsAcl;

  /** Files will be made in a directory that was there before the load. */
  void noteExisting(int parent, String name) throws SystemCallException {
    inheritsAcl |= FilesAt.xattr(parent, name, PosixAcl.DEFAULT) != null;
  }

  /** A step that may fail without the others. */
  private interface Step {
    void run() throws SystemCallException;
  }

  private static void attempt(String what, List<String> failures, Step step) {
    try {
      step.run();
    } catch (SystemCallException | IllegalArgumentException e) {
      failures.add(what + " is not as it was: " + e.getMessage());
    }
  }

  /**
   * Lets a directory say where its files go, before there are any. Returns what failed.
   *
   * @param placement see {@link LoadedPlacement}
   */
  static List<String> place(Map<String, String> placement, int parent, String name) {
    List<String> failures = new ArrayList<>();
    placement.forEach((attribute, value) -> {
      byte[] bytes = value.getBytes(StandardCharsets.ISO_8859_1);
      attempt(
          attribute,
          failures,
          bytes.length == 0
              ? () -> FilesAt.removeXattr(parent, name, attribute)
              : () -> FilesAt.setXattr(parent, name, attribute, bytes));
    });
    return failures;
  }

  /**
   * Returns what failed.
   *
   * @param reach the users whom the file may admit at most
   */
  List<String> apply(ArchivedFile file, Audience reach, int parent, String name) {
    List<String> failures = new ArrayList<>();
    if (givesOwners) {
      attempt("its owner", failures, () -> FilesAt.setOwner(parent, name, file.uid(), file.gid()));
    }
    // Set-id bits must not give the rights of whoever loads in place of those of the owner.
    boolean owned =
        failures.isEmpty() && file.uid() != HeaderValues.NO_ID && file.gid() != HeaderValues.NO_ID;
    int mode = owned ? file.mode() : file.mode() & ~SET_ID;
    setXattrs(file, parent, name, failures);
    if (file.type() != FileStat.SYMLINK) {
      int before = failures.size();
      int grouped = withinGroup(file, mode, parent, name, failures);
      acl(file, ArchivedXattrs.ACCESS_ACL, parent, name, failures);
      int safeMode = failures.size() == before ? grouped : mode & ~Audience.NOT_OWNER;
      attempt("its mode", failures, () -> setMode(safeMode, reach, parent, name));
      if (file.isDirectory()) {
        acl(file, ArchivedXattrs.DEFAULT_ACL, parent, name, failures);
      }
    }
    setTimes(file, parent, name, failures);
    return failures;
  }

  /** As {@link #apply}, but leaves the owner, the group, the mode and the ACLs alone. */
  static List<String> applyExceptRights(ArchivedFile file, int parent, String name) {
    List<String> failures = new ArrayList<>();
    setXattrs(file, parent, name, failures);
    setTimes(file, parent, name, failures);
    return failures;
  }

  private static void setXattrs(ArchivedFile file, int parent, String name, List<String> failures) {
    for (Map.Entry<String, byte[]> xattr : file.xattrs().entrySet()) {
      String attribute = xattr.getKey();
      boolean isSet =
          file.isDirectory()
              && (PlacementAttributes.ofDirectories().contains(attribute)
                  || EvictionAttributes.isOfDirectory(attribute)
                  || attribute.equals(Caches.HIDDEN));
      if (!ArchivedXattrs.isAcl(attribute) && !isSet) {
        attempt(
            NativeText.shown(attribute),
            failures,
            () -> FilesAt.setXattr(parent, name, attribute, xattr.getValue()));
      }
    }
  }

  private static void setTimes(ArchivedFile file, int parent, String name, List<String> failures) {
    attempt(
        "its time",
        failures,
        () -> FilesAt.setTimes(parent, name, file.accessed(), file.modified()));
  }

  private static void setMode(int mode, Audience reach, int parent, String name)
      throws SystemCallException {
    boolean isLimited = !reach.equals(Audience.EVERYBODY);
    FilesAt.setMode(
        parent, name, isLimited ? mode & reach.limit(Audience.ofCopy(parent, name)) : mode);
  }

  private static int withinGroup(
      ArchivedFile file, int mode, int parent, String name, List<String> failures) {
    try {
      return new Audience(file.gid(), mode).keepGroup(parent, name);
    } catch (SystemCallException e) {
      failures.add("its group is not as it was: " + e.getMessage());
      return mode;
    }
  }

  private void acl(ArchivedFile file, String kind, int parent, String name, List<String> failures) {
    String attribute = kind.equals(ArchivedXattrs.ACCESS_ACL) ? PosixAcl.ACCESS : PosixAcl.DEFAULT;
    byte[] text = file.xattrs().get(kind);
    if (text != null) {
      attempt(
          "its ACL",
          failures,
          () -> {
            byte[] acl = AclText.parse(new String(text, StandardCharsets.UTF_8));
            FilesAt.setXattr(parent, name, attribute, acl);
          });
    } else if (inheritsAcl) {
      attempt("its ACL", failures, () -> FilesAt.removeXattr(parent, name, attribute));
    }
  }
}
