package io.regionfs.copy.archive;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.PosixAcl;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Gives copies their attributes. The order matters: a new owner clears set-id bits and
 * capabilities, a mode without its ACL may admit further users, and everything changes the times.
 */
public final class Attributes {
  private static final int SET_ID = 06000;

  /** Only root can give files to others. */
  private final boolean givesOwners = LibC.INSTANCE.getuid() == 0;

  /** Whether new files may get an ACL that their sources do not have. */
  private boolean inheritsAcl;

  /**
   * An attribute that a copy has not got.
   *
   * @param errno EINVAL if the source has an invalid one
   */
  public record Failure(String what, int errno, String reason) {
    String text() {
      return what + " is not as it was: " + reason;
    }
  }

  /** Existing files will get attributes, and may have ACLs that their sources lack. */
  public void expectAcls() {
    inheritsAcl = true;
  }

  /** Files will be made in a directory that was there before the copy. */
  public void noteExisting(int parent, String name) throws SystemCallException {
    inheritsAcl |= AtSyscalls.xattr(parent, name, PosixAcl.DEFAULT) != null;
  }

  /** A step that may fail without the others. */
  private interface Step {
    void run() throws SystemCallException;
  }

  private static void attempt(String what, List<Failure> failures, Step step) {
    try {
      step.run();
    } catch (SystemCallException e) {
      failures.add(new Failure(what, e.errno(), e.getMessage()));
    } catch (IllegalArgumentException e) {
      failures.add(new Failure(what, Errno.EINVAL.code(), "" + e.getMessage()));
    }
  }

  /**
   * Lets a directory say where its files go, before there are any. Returns what failed.
   *
   * @param placement see {@link LoadedPlacement}
   */
  static List<Failure> place(Map<String, String> placement, int parent, String name) {
    List<Failure> failures = new ArrayList<>();
    placement.forEach((attribute, value) -> {
      byte[] bytes = value.getBytes(StandardCharsets.ISO_8859_1);
      attempt(
          attribute,
          failures,
          bytes.length == 0
              ? () -> AtSyscalls.removeXattr(parent, name, attribute)
              : () -> AtSyscalls.setXattr(parent, name, attribute, bytes));
    });
    return failures;
  }

  /**
   * Returns what failed.
   *
   * @param reach the users whom the file may admit at most
   */
  public List<Failure> apply(ArchivedFile file, EffectiveAccess reach, int parent, String name) {
    List<Failure> failures = new ArrayList<>();
    if (givesOwners) {
      attempt(
          "its owner", failures, () -> AtSyscalls.setOwner(parent, name, file.uid(), file.gid()));
    }
    // Set-id bits must not give the rights of whoever loads in place of those of the owner.
    boolean owned =
        failures.isEmpty() && file.uid() != HeaderValues.NO_ID && file.gid() != HeaderValues.NO_ID;
    int mode = owned || file.isDirectory() ? file.mode() : file.mode() & ~SET_ID;
    setXattrs(file, parent, name, failures);
    if (file.type() != FileStat.SYMLINK) {
      int allowed = setAccessAcl(file, mode, reach, parent, name, failures);
      attempt("its mode", failures, () -> AtSyscalls.setMode(parent, name, allowed));
      if (file.isDirectory()) {
        attempt("its ACL", failures, () -> setDefaultAcl(file, parent, name));
      }
    }
    setTimes(file, parent, name, failures);
    return failures;
  }

  /** As {@link #apply}, but leaves the owner, the group, the mode and the ACLs alone. */
  public static List<Failure> applyExceptRights(ArchivedFile file, int parent, String name) {
    List<Failure> failures = new ArrayList<>();
    setXattrs(file, parent, name, failures);
    setTimes(file, parent, name, failures);
    return failures;
  }

  private static void setXattrs(
      ArchivedFile file, int parent, String name, List<Failure> failures) {
    for (Map.Entry<String, byte[]> xattr : file.xattrs().entrySet()) {
      String attribute = xattr.getKey();
      boolean isSet =
          file.isDirectory()
              && (PlacementAttributes.ofDirectories().contains(attribute)
                  || EvictionAttributes.isOfDirectory(attribute)
                  || attribute.equals(CacheCopyRules.HIDDEN));
      if (!ArchivedXattrs.isAcl(attribute) && !isSet) {
        attempt(
            RawNames.shown(attribute),
            failures,
            () -> AtSyscalls.setXattr(parent, name, attribute, xattr.getValue()));
      }
    }
  }

  private static void setTimes(ArchivedFile file, int parent, String name, List<Failure> failures) {
    // Many FUSE filesystems silently ignore a call that sets only one of the times.
    Instant accessed = Objects.requireNonNullElseGet(file.accessed(), Instant::now);
    attempt(
        "its time", failures, () -> AtSyscalls.setTimes(parent, name, accessed, file.modified()));
  }

  /**
   * Gives the copy its group and its ACL, and returns the mode that it may then have. In doubt that
   * is a private one.
   */
  private int setAccessAcl(
      ArchivedFile file,
      int mode,
      EffectiveAccess reach,
      int parent,
      String name,
      List<Failure> failures) {
    byte[] text = file.xattrs().get(ArchivedXattrs.ACCESS_ACL);
    try {
      int grouped = new EffectiveAccess(file.gid(), mode).keepGroup(parent, name);
      // An ACL can give the bits of the group to any user.
      boolean groupCounts = text == null && !reach.equals(EffectiveAccess.EVERYBODY);
      int allowed =
          grouped
              & reach.limit(
                  groupCounts
                      ? EffectiveAccess.of(AtSyscalls.stat(parent, name))
                      : EffectiveAccess.EVERYBODY);
      int before = failures.size();
      attempt("its ACL", failures, () -> setAcl(PosixAcl.ACCESS, text, allowed, parent, name));
      boolean hasFailed = failures.size() > before;
      if (text != null && AtSyscalls.xattr(parent, name, PosixAcl.ACCESS) == null) {
        return allowed & (EffectiveAccess.ofSource(file).mode() | ~EffectiveAccess.NOT_OWNER);
      }
      return hasFailed ? mode & ~EffectiveAccess.NOT_OWNER : allowed;
    } catch (SystemCallException e) {
      failures.add(new Failure("its group", e.errno(), e.getMessage()));
      return mode & ~EffectiveAccess.NOT_OWNER;
    }
  }

  private void setDefaultAcl(ArchivedFile directory, int parent, String name)
      throws SystemCallException {
    byte[] text = directory.xattrs().get(ArchivedXattrs.DEFAULT_ACL);
    setAcl(PosixAcl.DEFAULT, text, EffectiveAccess.NOT_OWNER, parent, name);
  }

  /**
   * @param mode limits the ACL, which would otherwise open the file until it gets that mode
   */
  private void setAcl(String attribute, byte @Nullable [] text, int mode, int parent, String name)
      throws SystemCallException {
    if (text != null) {
      byte[] acl = AclText.parse(new String(text, StandardCharsets.UTF_8));
      AtSyscalls.setXattr(parent, name, attribute, PosixAcl.limitedTo(mode, acl));
    } else if (inheritsAcl && AtSyscalls.xattr(parent, name, attribute) != null) {
      AtSyscalls.removeXattr(parent, name, attribute);
    }
  }
}
