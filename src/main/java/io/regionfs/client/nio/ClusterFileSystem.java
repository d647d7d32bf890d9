package io.regionfs.client.nio;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.memory.remote.OpenMemory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.WatchService;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A cluster as this program sees it. Closing it closes everything that was opened through it, and
 * leaves the cluster.
 */
final class ClusterFileSystem extends FileSystem {
  private final ClusterFileSystemProvider provider;
  private final Cluster cluster;
  private final UserRequests requests;
  private final ClusterFiles files;
  private final ChannelBuffers buffers;
  private final LockTable locks = new LockTable();
  private final ExecutorService threads =
      Executors.newCachedThreadPool(DaemonThreads.numbered("regionfs-async"));
  private final Set<Closeable> opened = ConcurrentHashMap.newKeySet();
  private final Set<ClusterWatchService> watches = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean closed = new AtomicBoolean();

  /** Closes the cluster with itself. */
  ClusterFileSystem(ClusterFileSystemProvider provider, Cluster cluster, ProcessIdentity identity) {
    this.provider = provider;
    this.cluster = cluster;
    PathWalk walk = new PathWalk(cluster.files(), identity.credentials());
    this.requests = new UserRequests(cluster.files(), identity, walk, this::isOpen);
    this.files = new ClusterFiles(requests);
    this.buffers = new ChannelBuffers(cluster.files()::newBuffer);
    cluster.beforeClosing(buffers::close);
  }

  ClusterAddress address() {
    return cluster.address();
  }

  /** A program can have one cluster open twice, by different addresses. */
  boolean isSameCluster(ClusterFileSystem other) {
    return cluster.id().equals(other.cluster.id());
  }

  UserRequests requests() {
    return requests;
  }

  ClusterFiles files() {
    return files;
  }

  ChannelBuffers buffers() {
    return buffers;
  }

  /** For channels that were opened without an executor. An idle thread ends after a minute. */
  ExecutorService asynchronousThreads() {
    return threads;
  }

  LockTable locks() {
    return locks;
  }

  /**
   * @param permissions of a new file
   * @param interruptible whether an interrupt closes the channel
   */
  ClusterFileChannel open(ClusterPath path, OpenMode mode, int permissions, boolean interruptible)
      throws IOException {
    FileOpening.Opened file = new FileOpening(requests).open(path, mode, permissions);
    return keep(new ClusterFileChannel(this, path, mode, file, interruptible));
  }

  /** See {@link io.regionfs.memory.remote.MemoryPath}. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  OpenMemory openMemory(ClusterPath path, OpenMode mode) throws IOException {
    FileOpening.Opened opened = new FileOpening(requests).open(path, mode, FileMode.NEW_FILE);
    MemoryFile file = keep(new MemoryFile(this, opened.file()));
    boolean completed = false;
    try {
      OpenMemory memory =
          requests.ask(
              path,
              () -> {
                Attributes attributes = cluster.files().attributes(opened.inode());
                if (attributes.type() != FileType.FILE) {
                  throw new FsException(Errno.EISDIR, "a directory has no memory");
                }
                return cluster
                    .memory(attributes, mode, file::close)
                    .checkedBy(opened.file()::requireWhole);
              });
      completed = true;
      return memory;
    } finally {
      if (!completed) {
        file.close();
      }
    }
  }

  /** See {@link io.regionfs.memory.remote.MemoryPath}. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  Closeable lend(ClusterPath path, ByteBuffer memory) throws IOException {
    AtomicReference<@Nullable IOException> refusal = new AtomicReference<>();
    Closeable lent =
        requests.run(
            path,
            null,
            false,
            () -> {
              PathWalk.Place place = requests.walk().find(path, false);
              if (place.found() != null) {
                throw new FsException(Errno.EEXIST, path.toString());
              }
              Caller caller = requests.identity().caller();
              try {
                return cluster.lend(
                    memory,
                    place.directory().inode(),
                    place.requireName(),
                    caller,
                    command -> cluster.files().onBehalfOf(caller, command));
              } catch (IOException e) {
                refusal.set(e);
                return () -> {};
              }
            });
    IOException refused = refusal.get();
    if (refused != null) {
      throw refused;
    }
    return lent;
  }

  DirectoryStream<Path> list(ClusterPath path, DirectoryStream.Filter<? super Path> filter)
      throws IOException {
    OpenDirectory directory;
    try {
      directory = files.openDirectory(path);
    } catch (FileSystemException e) {
      if (Failures.is(e, Errno.ENOTDIR)) {
        throw new NotDirectoryException(path.toString());
      }
      throw e;
    }
    return keep(new ClusterDirectoryStream(path, directory, filter));
  }

  /** Closes the resource at the end, or now if the end has come meanwhile. */
  private <T extends Closeable> T keep(T resource) throws IOException {
    opened.add(resource);
    if (closed.get()) {
      resource.close();
    }
    return resource;
  }

  void closed(Closeable resource) {
    opened.remove(resource);
    if (resource instanceof ClusterWatchService service) {
      watches.remove(service);
    }
  }

  @Override
  public ClusterFileSystemProvider provider() {
    return provider;
  }

  @Override
  public void close() throws IOException {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    IOException failure = null;
    for (Closeable resource : opened) {
      try {
        resource.close();
      } catch (IOException e) {
        failure = e;
      }
    }
    provider.closed(this);
    threads.shutdown();
    cluster.close();
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public boolean isOpen() {
    return !closed.get();
  }

  @Override
  public boolean isReadOnly() {
    return cluster.isReadOnly();
  }

  @Override
  public String getSeparator() {
    return "/";
  }

  @Override
  public Iterable<Path> getRootDirectories() {
    return List.of(ClusterPath.root(this));
  }

  @Override
  public Iterable<FileStore> getFileStores() {
    return List.of(new ClusterFileStore(ClusterPath.root(this)));
  }

  @Override
  public Set<String> supportedFileAttributeViews() {
    return NamedAttributes.VIEWS;
  }

  @Override
  public ClusterPath getPath(String first, String... more) {
    StringBuilder path = new StringBuilder(first);
    for (String part : more) {
      if (!part.isEmpty()) {
        path.append(path.isEmpty() ? "" : "/").append(part);
      }
    }
    return ClusterPath.parse(this, path.toString());
  }

  @Override
  public PathMatcher getPathMatcher(String syntaxAndPattern) {
    return GlobPattern.matcher(syntaxAndPattern);
  }

  @Override
  public UserPrincipalLookupService getUserPrincipalLookupService() {
    return new Principals();
  }

  @Override
  public WatchService newWatchService() throws IOException {
    ClusterWatchService service = new ClusterWatchService(this);
    watches.add(service);
    cluster.files().onForget(new Recalls(watches));
    return keep(service);
  }

  /** Tells the watch services what may have changed. */
  private record Recalls(Set<ClusterWatchService> watches)
      implements io.regionfs.fs.FileSystem.ForgetListener {
    @Override
    public void forget(InodeId inode) {
      watches.forEach(service -> service.forget(inode));
    }

    @Override
    public void forgetAll() {
      watches.forEach(ClusterWatchService::forgetAll);
    }
  }

  @Override
  public String toString() {
    return address().toString();
  }
}
