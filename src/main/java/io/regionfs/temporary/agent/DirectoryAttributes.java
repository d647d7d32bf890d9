package io.regionfs.temporary.agent;

import static io.regionfs.posix.FilesAt.AT_FDCWD;

import io.regionfs.archive.Audience;
import io.regionfs.archive.Caches;
import io.regionfs.archive.RemovalList;
import io.regionfs.model.Errno;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.PosixAcl;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The last step of a stage-out: gives directories their times and attributes. One that the target
 * had before keeps its mode, owner, group and ACLs, unless the job has changed those of the
 * staged-in one. Names are as in {@link TreeCopy}. For one request.
 */
final class DirectoryAttributes {
  private final AgentCall.Copy request;
  private final Set<String> made;
  private final TargetTree target;
  private final TargetRights rights;
  private final List<String> failures = new ArrayList<>();

  /** About the first attribute that the target has refused; empty: none. */
  private String warning = "";

  private interface Step {
    void run() throws SystemCallException;
  }

  DirectoryAttributes(AgentCall.Directories directories) {
    this.request = directories.copy();
    this.made = Set.copyOf(directories.made());
    this.target = new TargetTree(request.to());
    this.rights = new TargetRights(request);
  }

  /** The target squashes root, knows no modes or attributes, or the file is another user's. */
  static boolean isRefusal(SystemCallException failure) {
    return Stream.of(Errno.EPERM, Errno.EACCES, Errno.EOPNOTSUPP, Errno.EINVAL, Errno.ENOSYS)
        .anyMatch(errno -> errno.code() == failure.errno());
  }

  /** Subdirectories come first, because their parent's mode may shut this user out. */
  void apply(Runnable progress) {
    List<String> names = TreeCopy.names(request.items());
    Stream.concat(Stream.of("."), names.stream()).distinct().forEach(this::keepHiddenNames);
    for (int i = names.size() - 1; i >= 0; i--) {
      String name = names.get(i);
      try {
        if (target.isDirectory(name)) {
          apply(name);
        }
      } catch (SystemCallException e) {
        failures.add("cannot write " + target.shown(name) + ": " + e.getMessage());
      }
      progress.run();
    }
  }

  /** An ordinary directory's list has been copied as a file. */
  private void keepHiddenNames(String name) {
    String original = rights.source(name) + "/.";
    try {
      Set<String> hidden =
          Caches.isOfOrigin(AT_FDCWD, original) ? Caches.hiddenNames(AT_FDCWD, original) : Set.of();
      if (!hidden.isEmpty() && target.isDirectory(name)) {
        Audience source = TargetRights.audience(original);
        RemovalList.add(hidden, source, rights.reachIn(name), AT_FDCWD, target.path(name) + "/.");
      }
    } catch (IOException e) {
      failures.add("cannot write " + target.shown(name) + ": " + e.getMessage());
    }
  }

  List<String> failures() {
    return failures;
  }

  String warning() {
    return warning;
  }

  private void apply(String name) throws SystemCallException {
    String original = rights.source(name) + "/."; // it may stand for a link
    String copy = target.path(name);
    FileStat stat = FilesAt.stat(original);
    for (String attribute : FilesAt.xattrNames(AT_FDCWD, original)) {
      if (attribute.startsWith("user.") && !attribute.startsWith("user.regionfs.")) {
        attempt(name, "an attribute", () -> copyAttribute(original, copy, attribute));
      }
    }
    if (made.contains(name) || rights.hasChangedRights(name)) {
      copyRights(name, original, stat);
    }
    attempt(name, "time", () -> FilesAt.setTimes(AT_FDCWD, copy, null, stat.modified()));
  }

  /** The mode comes last: its bits for the group may only be meant as the mask of an ACL. */
  private void copyRights(String name, String original, FileStat stat) throws SystemCallException {
    String copy = target.path(name);
    if (LibC.INSTANCE.getuid() == 0) {
      attempt(name, "owner", () -> FilesAt.setOwner(AT_FDCWD, copy, stat.uid(), stat.gid()));
    }
    Audience wanted = Audience.of(stat);
    int grouped = wanted.keepGroup(AT_FDCWD, copy);
    // The copy gets the original's ACL in place of its own, and an ACL may name any user.
    boolean getsAcl = TargetRights.acl(original) != null;
    Audience copied = getsAcl ? Audience.EVERYBODY : Audience.of(FilesAt.stat(copy));
    int allowed = grouped & rights.limitOf(name, copied);
    attempt(name, "default ACL", () -> copyAttribute(original, copy, PosixAcl.DEFAULT));
    attempt(
        name,
        "ACL",
        allowed == wanted.mode()
            ? () -> copyAttribute(original, copy, PosixAcl.ACCESS)
            : () -> FilesAt.removeXattr(AT_FDCWD, copy, PosixAcl.ACCESS));
    int mode =
        TargetRights.acl(copy) == null ? allowed & TargetRights.audience(original).mode() : allowed;
    attempt(name, "mode", () -> FilesAt.setMode(AT_FDCWD, copy, mode));
  }

  private static void copyAttribute(String original, String copy, String attribute)
      throws SystemCallException {
    byte[] value = FilesAt.xattr(AT_FDCWD, original, attribute);
    if (value != null) {
      FilesAt.setXattr(AT_FDCWD, copy, attribute, value);
    } else if (FilesAt.xattr(AT_FDCWD, copy, attribute) != null) {
      FilesAt.removeXattr(AT_FDCWD, copy, attribute);
    }
  }

  private void attempt(String name, String what, Step step) throws SystemCallException {
    try {
      step.run();
    } catch (SystemCallException e) {
      if (!isRefusal(e)) {
        throw e;
      }
      if (warning.isEmpty()) {
        warning = "%s: cannot set %s: %s".formatted(target.shown(name), what, e.getMessage());
      }
    }
  }
}
