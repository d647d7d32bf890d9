package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.OwnDirectories;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Optional;

/**
 * Extended attributes of a directory that say which generations it has written or loaded. Only such
 * a directory may continue a target. Each value begins with the directory's inode number, so that
 * it does not count on a copy. Only its owner can mark a sticky directory, so other users mark a
 * hidden subdirectory. A filesystem without attributes, such as NFS 3, remembers nothing: there a
 * directory continues only what the same process has written.
 */
final class Lineage implements AutoCloseable {
  private static final String PREFIX = "user.regionfs-persist.";

  /** The id is in the name, so that two processes that choose one at once both keep theirs. */
  private static final String ID = PREFIX + "id.";

  private static final String LOADED = PREFIX + "loaded";
  private static final String VERSIONS = PREFIX + "versions";
  private static final String PROCESS = TargetKeys.random();
  private static final int STICKY = 01000;
  private static final String UNFINISHED = "unfinished";
  private static final int OWNER_WRITES = 0200;

  private final Path path;
  private final int directory;

  @MustBeClosed
  Lineage(Path path) throws SystemCallException {
    this.path = path;
    this.directory = AtSyscalls.openDirectory(RawNames.of(path));
  }

  static boolean isMark(String attribute) {
    return attribute.startsWith(PREFIX);
  }

  /** The descriptor. The path may lead elsewhere by now. */
  int directory() {
    return directory;
  }

  /** The name of the directory that has the marks. */
  private String marked() throws SystemCallException {
    FileStat stat = AtSyscalls.stat(directory, "");
    int user = LibC.INSTANCE.getuid();
    String name = OwnDirectories.PREFIX + Integer.toUnsignedString(user);
    boolean isOthers = (stat.mode() & STICKY) != 0 && user != 0 && user != stat.uid();
    if (!isOthers) {
      return ".";
    }
    try {
      AtSyscalls.makeDirectory(directory, name, 0700);
    } catch (SystemCallException e) {
      if (e.errno() != Errno.EEXIST.code()) {
        throw e;
      }
    }
    return AtSyscalls.stat(directory, name).uid() == user ? name : ".";
  }

  /** See {@link KnownVersions}. Empty if there is no such note. */
  String versions() throws IOException {
    byte[] value = AtSyscalls.xattr(directory, marked(), VERSIONS);
    return value == null ? "" : new String(value, UTF_8).replaceFirst("^\\d+:", "");
  }

  void setVersions(String note) throws IOException {
    if (!has(VERSIONS, note)) {
      set(VERSIONS, note);
    }
  }

  /** The id for manifests. The first call chooses it. */
  String id() throws IOException {
    if (AtSyscalls.lacksXattr(directory, LOADED)) {
      return PROCESS + "-" + AtSyscalls.stat(directory, "").inode();
    }
    for (String attribute : AtSyscalls.xattrNames(directory, marked())) {
      if (attribute.startsWith(ID) && has(attribute, "")) {
        return attribute.substring(ID.length());
      }
    }
    String id = TargetKeys.random();
    set(ID + id, "");
    return id;
  }

  boolean hasWrittenOrLoaded(Generation newest) throws IOException {
    Optional<Manifest> manifest = newest.manifest();
    if (AtSyscalls.lacksXattr(directory, LOADED)) {
      return manifest.isPresent() && manifest.get().header().source().equals(id());
    }
    return has(LOADED, newest.fingerprint())
        || (manifest.isPresent() && has(ID + manifest.get().header().source(), ""));
  }

  /** Throws if a load has not finished, unless its files are accepted as they are. */
  void requireLoaded(boolean accepts) throws IOException {
    if (has(LOADED, UNFINISHED)) {
      if (!accepts) {
        throw new RefusedException(
            "a load into the directory has not finished: repeat it with --overwrite, or accept the files with 'regionfs persist --force'");
      }
      set(LOADED, "");
    }
  }

  /** Returns false if the directory cannot have marks, so that it cannot be persisted either. */
  boolean beginLoad() throws IOException {
    try {
      write(LOADED, UNFINISHED);
      return true;
    } catch (SystemCallException e) {
      if (AtSyscalls.xattrNames(directory, ".").stream().anyMatch(Lineage::isMark)) {
        throw unmarked(e);
      }
      return false;
    }
  }

  /**
   * @param newest of the target when the load began, even if the user has chosen an older one
   */
  void finishLoad(Generation newest) throws IOException {
    set(LOADED, newest.fingerprint());
  }

  private boolean has(String attribute, String text) throws IOException {
    return Arrays.equals(AtSyscalls.xattr(directory, marked(), attribute), value(text));
  }

  private void set(String attribute, String text) throws IOException {
    try {
      write(attribute, text);
      DurableFiles.sync(path); // a delegated directory could lose the change with its host
    } catch (SystemCallException e) {
      throw unmarked(e);
    }
  }

  /** Even the owner needs the permission to write, which a loaded directory may lack. */
  private void write(String attribute, String text) throws SystemCallException {
    FileStat stat = AtSyscalls.stat(directory, "");
    boolean isReadOnly = stat.uid() == LibC.INSTANCE.getuid() && (stat.mode() & OWNER_WRITES) == 0;
    if (isReadOnly) {
      AtSyscalls.setMode(directory, ".", stat.mode() | OWNER_WRITES);
    }
    try {
      AtSyscalls.setXattr(directory, marked(), attribute, value(text));
    } finally {
      if (isReadOnly) {
        AtSyscalls.setMode(directory, ".", stat.mode());
      }
    }
  }

  private IOException unmarked(SystemCallException cause) {
    return new IOException(
        "cannot set an extended attribute on %s: %s: use a writable directory in RegionFS, outside of its read-only caches"
            .formatted(path, cause.getMessage()),
        cause);
  }

  private byte[] value(String text) throws SystemCallException {
    return (AtSyscalls.stat(directory, "").inode() + ":" + text).getBytes(UTF_8);
  }

  @Override
  public void close() {
    LibC.INSTANCE.close(directory);
  }
}
