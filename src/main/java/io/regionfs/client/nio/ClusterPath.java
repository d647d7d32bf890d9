package io.regionfs.client.nio;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.memory.remote.MemoryPath;
import io.regionfs.memory.remote.OpenMemory;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.ProviderMismatchException;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A path in a cluster. Names are bytes, as on Linux. Strings are encoded as UTF-8, and a path that
 * came from a directory keeps its bytes, even if they are not UTF-8. Immutable.
 */
final class ClusterPath implements Path, MemoryPath {
  private static final byte SLASH = '/';
  private static final byte[] DOT = {'.'};
  private static final byte[] DOT_DOT = {'.', '.'};
  private static final byte[] EMPTY = {};

  private final ClusterFileSystem fileSystem;
  private final boolean absolute;

  /** Without slashes. The empty path has one empty name, the root has none. */
  private final List<byte[]> names;

  private int hash;

  private ClusterPath(ClusterFileSystem fileSystem, boolean absolute, List<byte[]> names) {
    this.fileSystem = fileSystem;
    this.absolute = absolute;
    this.names = names;
  }

  private ClusterPath with(boolean isAbsolute, List<byte[]> parts) {
    return new ClusterPath(
        fileSystem, isAbsolute, !isAbsolute && parts.isEmpty() ? List.of(EMPTY) : parts);
  }

  static ClusterPath root(ClusterFileSystem fileSystem) {
    return new ClusterPath(fileSystem, true, List.of());
  }

  static ClusterPath parse(ClusterFileSystem fileSystem, String text) {
    return parse(fileSystem, encode(text));
  }

  static ClusterPath parse(ClusterFileSystem fileSystem, byte[] bytes) {
    List<byte[]> names = split(bytes);
    boolean absolute = bytes.length > 0 && bytes[0] == SLASH;
    return root(fileSystem).with(absolute, names);
  }

  /** A relative path with this one name. */
  static ClusterPath ofName(ClusterFileSystem fileSystem, byte[] name) {
    return root(fileSystem).with(false, List.of(name));
  }

  private static byte[] encode(String text) {
    int nul = text.indexOf('\0');
    if (nul >= 0) {
      throw new InvalidPathException(text, "Nul character not allowed", nul);
    }
    try {
      ByteBuffer encoded = StandardCharsets.UTF_8.newEncoder().encode(CharBuffer.wrap(text));
      byte[] bytes = new byte[encoded.remaining()];
      encoded.get(bytes);
      return bytes;
    } catch (CharacterCodingException e) {
      throw new InvalidPathException(text, "Half of a surrogate pair cannot be a name in UTF-8");
    }
  }

  /** The parts between slashes that are not empty. */
  static List<byte[]> split(byte[] path) {
    List<byte[]> names = new ArrayList<>();
    int start = 0;
    for (int i = 0; i <= path.length; i++) {
      if (i == path.length || path[i] == SLASH) {
        if (i > start) {
          names.add(Arrays.copyOfRange(path, start, i));
        }
        start = i + 1;
      }
    }
    return names;
  }

  static ClusterPath of(Path path) {
    if (Objects.requireNonNull(path) instanceof ClusterPath own) {
      return own;
    }
    throw new ProviderMismatchException(path + " is not a path of RegionFS");
  }

  List<byte[]> names() {
    return names;
  }

  private boolean isEmpty() {
    return names.size() == 1 && names.get(0).length == 0;
  }

  /** The path of an entry of this directory. */
  ClusterPath child(byte[] name) {
    return with(absolute, isEmpty() ? List.of(name) : joined(names, List.of(name)));
  }

  private static List<byte[]> joined(List<byte[]> first, List<byte[]> second) {
    List<byte[]> all = new ArrayList<>(first.size() + second.size());
    all.addAll(first);
    all.addAll(second);
    return all;
  }

  @Override
  public ClusterFileSystem getFileSystem() {
    return fileSystem;
  }

  @Override
  public boolean isAbsolute() {
    return absolute;
  }

  @Override
  public @Nullable ClusterPath getRoot() {
    return absolute ? root(fileSystem) : null;
  }

  @Override
  public @Nullable ClusterPath getFileName() {
    return names.isEmpty() ? null : with(false, names.subList(names.size() - 1, names.size()));
  }

  @Override
  public @Nullable ClusterPath getParent() {
    if (names.isEmpty() || (names.size() == 1 && !absolute)) {
      return null;
    }
    return with(absolute, names.subList(0, names.size() - 1));
  }

  @Override
  public int getNameCount() {
    return names.size();
  }

  @Override
  public ClusterPath getName(int index) {
    return subpath(index, index + 1);
  }

  @Override
  public ClusterPath subpath(int begin, int end) {
    if (begin < 0 || end > names.size() || begin >= end) {
      throw new IllegalArgumentException("names " + begin + " to " + end + " of " + this);
    }
    return with(false, names.subList(begin, end));
  }

  private static boolean equal(List<byte[]> one, List<byte[]> other) {
    if (one.size() != other.size()) {
      return false;
    }
    for (int i = 0; i < one.size(); i++) {
      if (!Arrays.equals(one.get(i), other.get(i))) {
        return false;
      }
    }
    return true;
  }

  private @Nullable ClusterPath ofSameFileSystem(Path other) {
    return Objects.requireNonNull(other) instanceof ClusterPath own && own.fileSystem == fileSystem
        ? own
        : null;
  }

  @Override
  public boolean startsWith(Path other) {
    ClusterPath start = ofSameFileSystem(other);
    return start != null
        && start.absolute == absolute
        && start.isEmpty() == isEmpty()
        && start.names.size() <= names.size()
        && equal(names.subList(0, start.names.size()), start.names);
  }

  @Override
  public boolean endsWith(Path other) {
    ClusterPath end = ofSameFileSystem(other);
    if (end == null || end.names.size() > names.size() || end.isEmpty() != isEmpty()) {
      return false;
    }
    if (end.absolute && !(absolute && end.names.size() == names.size())) {
      return false;
    }
    return equal(names.subList(names.size() - end.names.size(), names.size()), end.names);
  }

  /** As the JDK's: a ".." that follows a name removes it, also if the name is a symbolic link. */
  @Override
  public ClusterPath normalize() {
    List<byte[]> kept = new ArrayList<>();
    for (byte[] name : names) {
      boolean up = Arrays.equals(name, DOT_DOT);
      int last = kept.size() - 1;
      if (up && last >= 0 && !Arrays.equals(kept.get(last), DOT_DOT)) {
        kept.remove(last);
      } else if (!Arrays.equals(name, DOT) && !(up && absolute)) {
        kept.add(name);
      }
    }
    return with(absolute, kept);
  }

  @Override
  public ClusterPath resolve(Path other) {
    ClusterPath added = of(other);
    if (added.absolute || isEmpty()) {
      return added;
    }
    return added.isEmpty() ? this : with(absolute, joined(names, added.names));
  }

  @Override
  public ClusterPath relativize(Path other) {
    ClusterPath target = of(other);
    if (target.absolute != absolute) {
      throw new IllegalArgumentException("'other' is different type of Path");
    }
    if (isEmpty()) {
      return target;
    }
    ClusterPath base = normalize();
    List<byte[]> from = base.isEmpty() ? List.of() : base.names;
    ClusterPath end = target.normalize();
    List<byte[]> to = end.isEmpty() ? List.of() : end.names;
    int common = 0;
    while (common < Math.min(from.size(), to.size())
        && Arrays.equals(from.get(common), to.get(common))) {
      common++;
    }
    List<byte[]> result = new ArrayList<>();
    for (byte[] name : from.subList(common, from.size())) {
      if (Arrays.equals(name, DOT_DOT)) {
        throw new IllegalArgumentException("Unable to compute relative path from " + this);
      }
      result.add(DOT_DOT);
    }
    result.addAll(to.subList(common, to.size()));
    return with(false, result);
  }

  @Override
  public URI toUri() {
    return fileSystem.address().uriOf(toAbsolutePath().bytes());
  }

  /** The working directory is the root. */
  @Override
  public ClusterPath toAbsolutePath() {
    return absolute ? this : with(true, isEmpty() ? List.of() : names);
  }

  @Override
  public ClusterPath toRealPath(LinkOption... options) throws IOException {
    return with(true, fileSystem.files().realNames(this, !LinkOptions.noFollow(options)));
  }

  @Override
  public WatchKey register(
      WatchService watcher, WatchEvent.Kind<?>[] events, WatchEvent.Modifier... modifiers)
      throws IOException {
    if (Objects.requireNonNull(watcher) instanceof ClusterWatchService own) {
      return own.register(this, events);
    }
    throw new ProviderMismatchException("the watch service is not of this filesystem");
  }

  @Override
  @MustBeClosed
  public OpenMemory openMemory(Set<? extends OpenOption> options) throws IOException {
    return fileSystem.openMemory(this, OpenMode.of(options));
  }

  @Override
  @MustBeClosed
  public Closeable lend(ByteBuffer memory) throws IOException {
    return fileSystem.lend(this, memory);
  }

  @Override
  public int compareTo(Path other) {
    return Arrays.compareUnsigned(bytes(), of(other).bytes());
  }

  /** The whole path. */
  byte[] bytes() {
    int length = absolute ? Math.max(1, names.size()) : names.size() - 1;
    for (byte[] name : names) {
      length += name.length;
    }
    byte[] bytes = new byte[length];
    int at = 0;
    if (absolute) {
      bytes[at++] = SLASH;
    }
    for (int i = 0; i < names.size(); i++) {
      if (i > 0) {
        bytes[at++] = SLASH;
      }
      byte[] name = names.get(i);
      System.arraycopy(name, 0, bytes, at, name.length);
      at += name.length;
    }
    return bytes;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof ClusterPath path
        && path.fileSystem == fileSystem
        && path.absolute == absolute
        && equal(path.names, names);
  }

  @Override
  public int hashCode() {
    if (hash == 0) {
      hash = Arrays.hashCode(bytes());
    }
    return hash;
  }

  @Override
  public String toString() {
    return new String(bytes(), StandardCharsets.UTF_8);
  }
}
