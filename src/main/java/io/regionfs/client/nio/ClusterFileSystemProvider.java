package io.regionfs.client.nio;

import static io.regionfs.base.model.InodePermissions.EXECUTE;
import static io.regionfs.base.model.InodePermissions.READ;
import static io.regionfs.base.model.InodePermissions.WRITE;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.AccessMode;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemNotFoundException;
import java.nio.file.LinkOption;
import java.nio.file.NotLinkException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileAttributeView;
import java.nio.file.attribute.FileOwnerAttributeView;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.nio.file.spi.FileSystemProvider;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import org.jspecify.annotations.Nullable;

/** The provider of {@code regionfs://}. Safe for use by many threads. */
public final class ClusterFileSystemProvider extends FileSystemProvider {
  private final Joining joining;

  /** By {@link ClusterAddress#key}. */
  @GuardedBy("this")
  private final Map<List<String>, ClusterFileSystem> open = new HashMap<>();

  /** Joins a cluster. */
  interface Joining {
    Cluster join(ClusterAddress address, Map<String, ?> settings) throws IOException;
  }

  /** For {@link java.util.ServiceLoader}. */
  @SuppressWarnings("MustBeClosedChecker") // a file system closes its cluster
  public ClusterFileSystemProvider() {
    this(JoinedCluster::join);
  }

  ClusterFileSystemProvider(Joining joining) {
    this.joining = joining;
  }

  @Override
  public String getScheme() {
    return ClusterAddress.SCHEME;
  }

  @Override
  public FileSystem newFileSystem(URI uri, Map<String, ?> settings) throws IOException {
    return open(ClusterAddress.of(uri), settings);
  }

  /** Other threads that want a filesystem wait meanwhile. */
  private synchronized ClusterFileSystem open(ClusterAddress address, Map<String, ?> settings)
      throws IOException {
    if (open.containsKey(address.key())) {
      throw new FileSystemAlreadyExistsException(
          address + " is open already: use FileSystems.getFileSystem");
    }
    ClusterFileSystem opened =
        new ClusterFileSystem(this, joining.join(address, settings), ProcessIdentity.current());
    open.put(address.key(), opened);
    return opened;
  }

  synchronized void closed(ClusterFileSystem fileSystem) {
    open.remove(fileSystem.address().key(), fileSystem);
  }

  @Override
  public FileSystem getFileSystem(URI uri) {
    return find(ClusterAddress.of(uri));
  }

  private synchronized ClusterFileSystem find(ClusterAddress address) {
    ClusterFileSystem found = open.get(address.key());
    if (found == null) {
      throw new FileSystemNotFoundException(
          address + " is not open: call FileSystems.newFileSystem first");
    }
    return found;
  }

  /** Joins the cluster if it is not open yet, because a program may only have the URI. */
  @Override
  public Path getPath(URI uri) {
    return ClusterPath.parse(findOrOpen(ClusterAddress.of(uri)), ClusterAddress.pathOf(uri));
  }

  private synchronized ClusterFileSystem findOrOpen(ClusterAddress address) {
    ClusterFileSystem found = open.get(address.key());
    if (found != null) {
      return found;
    }
    try {
      return open(address, Map.of());
    } catch (IOException | IllegalArgumentException e) {
      FileSystemNotFoundException failure =
          new FileSystemNotFoundException(
              address
                  + " is not open, and cannot be joined with the default settings ("
                  + e.getMessage()
                  + "): call FileSystems.newFileSystem first");
      failure.initCause(e);
      throw failure;
    }
  }

  private static ClusterFiles files(ClusterPath path) {
    return path.getFileSystem().files();
  }

  private static ClusterFileChannel open(
      Path path,
      Set<? extends OpenOption> options,
      boolean interruptible,
      FileAttribute<?>... attributes)
      throws IOException {
    ClusterPath own = ClusterPath.of(path);
    int mode = FileMode.ofNew(FileMode.NEW_FILE, attributes);
    return own.getFileSystem().open(own, OpenMode.of(options), mode, interruptible);
  }

  @Override
  public FileChannel newFileChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return open(path, options, true, attributes);
  }

  /**
   * @param executor runs the operations; null: threads of the filesystem do
   */
  @Override
  public AsynchronousFileChannel newAsynchronousFileChannel(
      Path path,
      Set<? extends OpenOption> options,
      @Nullable ExecutorService executor,
      FileAttribute<?>... attributes)
      throws IOException {
    if (options.contains(StandardOpenOption.APPEND)) {
      throw new UnsupportedOperationException("APPEND not allowed");
    }
    ClusterFileChannel channel = open(path, options, false, attributes);
    return new ClusterAsynchronousChannel(
        channel,
        executor == null ? ClusterPath.of(path).getFileSystem().asynchronousThreads() : executor);
  }

  @Override
  public SeekableByteChannel newByteChannel(
      Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    return open(path, options, true, attributes);
  }

  @Override
  public InputStream newInputStream(Path path, OpenOption... options) throws IOException {
    Set<OpenOption> wanted = new HashSet<>(Arrays.asList(options));
    if (wanted.contains(StandardOpenOption.WRITE) || wanted.contains(StandardOpenOption.APPEND)) {
      throw new UnsupportedOperationException("an input stream cannot write");
    }
    return new BulkInputStream(Channels.newInputStream(open(path, wanted, false)));
  }

  @Override
  public OutputStream newOutputStream(Path path, OpenOption... options) throws IOException {
    Set<OpenOption> wanted = new HashSet<>(Arrays.asList(options));
    if (wanted.contains(StandardOpenOption.READ)) {
      throw new IllegalArgumentException("READ not allowed");
    }
    if (wanted.isEmpty()) {
      wanted.add(StandardOpenOption.CREATE);
      wanted.add(StandardOpenOption.TRUNCATE_EXISTING);
    }
    wanted.add(StandardOpenOption.WRITE);
    return Channels.newOutputStream(open(path, wanted, false));
  }

  @Override
  public DirectoryStream<Path> newDirectoryStream(
      Path directory, DirectoryStream.Filter<? super Path> filter) throws IOException {
    ClusterPath path = ClusterPath.of(directory);
    return path.getFileSystem().list(path, Objects.requireNonNull(filter));
  }

  @Override
  public void createDirectory(Path directory, FileAttribute<?>... attributes) throws IOException {
    ClusterPath path = ClusterPath.of(directory);
    files(path).makeDirectory(path, FileMode.ofNew(FileMode.NEW_DIRECTORY, attributes));
  }

  @Override
  public void createSymbolicLink(Path link, Path target, FileAttribute<?>... attributes)
      throws IOException {
    if (attributes.length > 0) {
      throw new UnsupportedOperationException(
          "Initial file attributes not supported when creating symbolic link");
    }
    ClusterPath path = ClusterPath.of(link);
    files(path).makeSymlink(path, ClusterPath.of(target).bytes());
  }

  @Override
  public void createLink(Path link, Path existing) throws IOException {
    ClusterPath path = ClusterPath.of(link);
    files(path).link(path, ClusterPath.of(existing));
  }

  @Override
  public Path readSymbolicLink(Path link) throws IOException {
    ClusterPath path = ClusterPath.of(link);
    try {
      return ClusterPath.parse(path.getFileSystem(), files(path).readLink(path));
    } catch (FileSystemException e) {
      if (Failures.is(e, Errno.EINVAL)) {
        throw new NotLinkException(path.toString());
      }
      throw e;
    }
  }

  @Override
  public void delete(Path path) throws IOException {
    FileCopy.delete(ClusterPath.of(path));
  }

  @Override
  public void copy(Path source, Path target, CopyOption... options) throws IOException {
    new FileCopy(ClusterPath.of(source), ClusterPath.of(target)).copy(options);
  }

  @Override
  public void move(Path source, Path target, CopyOption... options) throws IOException {
    new FileMove(ClusterPath.of(source), ClusterPath.of(target)).move(options);
  }

  @Override
  public boolean isSameFile(Path one, Path other) throws IOException {
    ClusterPath path = ClusterPath.of(one);
    if (path.equals(other)) {
      return true;
    }
    return other instanceof ClusterPath second
        && second.getFileSystem() == path.getFileSystem()
        && files(path)
            .attributes(path, true)
            .inode()
            .equals(files(path).attributes(second, true).inode());
  }

  @Override
  public boolean isHidden(Path path) {
    ClusterPath name = ClusterPath.of(path).getFileName();
    return name != null && name.toString().startsWith(".");
  }

  @Override
  public FileStore getFileStore(Path path) throws IOException {
    ClusterPath own = ClusterPath.of(path);
    files(own).checkAccess(own, 0);
    return new ClusterFileStore(own);
  }

  @Override
  public void checkAccess(Path path, AccessMode... modes) throws IOException {
    int wanted = 0;
    for (AccessMode mode : modes) {
      wanted |=
          switch (mode) {
            case READ -> READ;
            case WRITE -> WRITE;
            case EXECUTE -> EXECUTE;
          };
    }
    ClusterPath own = ClusterPath.of(path);
    files(own).checkAccess(own, wanted);
    if ((wanted & WRITE) != 0 && own.getFileSystem().isReadOnly()) {
      throw new FileSystemException(path.toString(), null, "Read-only file system");
    }
  }

  @Override
  public <V extends FileAttributeView> @Nullable V getFileAttributeView(
      Path path, Class<V> type, LinkOption... options) {
    ClusterPath own = ClusterPath.of(path);
    boolean follow = !LinkOptions.noFollow(options);
    FileAttributeView view = null;
    if (type == BasicFileAttributeView.class) {
      view = new InodeView("basic", own, follow);
    } else if (type == PosixFileAttributeView.class) {
      view = new InodeView("posix", own, follow);
    } else if (type == FileOwnerAttributeView.class) {
      view = new InodeView("owner", own, follow);
    } else if (type == UserDefinedFileAttributeView.class) {
      view = new UserAttributesView(own, follow);
    }
    return view == null ? null : type.cast(view);
  }

  @Override
  public <A extends BasicFileAttributes> A readAttributes(
      Path path, Class<A> type, LinkOption... options) throws IOException {
    if (type != BasicFileAttributes.class && type != PosixFileAttributes.class) {
      throw new UnsupportedOperationException("attributes of " + Objects.requireNonNull(type));
    }
    ClusterPath own = ClusterPath.of(path);
    return type.cast(
        new ClusterAttributes(files(own).attributes(own, !LinkOptions.noFollow(options))));
  }

  @Override
  public Map<String, Object> readAttributes(Path path, String attributes, LinkOption... options)
      throws IOException {
    return NamedAttributes.read(ClusterPath.of(path), !LinkOptions.noFollow(options), attributes);
  }

  @Override
  public void setAttribute(Path path, String attribute, Object value, LinkOption... options)
      throws IOException {
    NamedAttributes.set(ClusterPath.of(path), !LinkOptions.noFollow(options), attribute, value);
  }
}
