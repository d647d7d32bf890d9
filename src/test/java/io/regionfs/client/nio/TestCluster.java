package io.regionfs.client.nio;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.EndlessLease;
import io.regionfs.fs.FakeRegions;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.TestService;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.memory.remote.OpenMemory;
import io.regionfs.metadata.QuotaLimits;
import io.regionfs.metadata.client.MetadataClient;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The provider on two filesystems that share regions in the heap. It has threads of its own, for
 * watches and asynchronous channels, so the simulator cannot run it.
 */
final class TestCluster implements AutoCloseable {
  private static final ClusterAddress ADDRESS = new ClusterAddress(List.of("alpha:7470"));

  final FakeRegions regions = new FakeRegions();
  private final String id = UUID.randomUUID().toString();
  private final TestService service;
  private final RegionFileSystem one;
  private final RegionFileSystem two;
  private final ClusterFileSystemProvider provider;
  private final List<ClusterFileSystem> opened = new ArrayList<>();

  TestCluster() throws IOException {
    this(null);
  }

  /**
   * @param other a cluster that the same programs use; null: none
   */
  TestCluster(@Nullable TestCluster other) throws IOException {
    provider =
        other == null
            ? new ClusterFileSystemProvider((address, settings) -> new Member(1))
            : other.provider;
    service = new TestService();
    one = node(1);
    two = node(2);
  }

  private RegionFileSystem node(int number) {
    return new RegionFileSystem(
        SystemEnvironment.ofProcess(),
        service.metadata(number),
        regions,
        service.id(number),
        new FsOptions("none", false, Coherence.OPEN, Lifetime.FILE, true, 1, false),
        EndlessLease.HELD);
  }

  private final class Member implements Cluster {
    private final int node;
    private Runnable atEnd = () -> {};

    Member(int node) {
      this.node = node;
    }

    @Override
    public Closeable lend(
        ByteBuffer memory,
        InodeId directory,
        Name name,
        Caller caller,
        Consumer<Runnable> command) {
      throw new UnsupportedOperationException("this member has no device");
    }

    @Override
    public ClusterAddress address() {
      return ADDRESS;
    }

    @Override
    public String id() {
      return id;
    }

    @Override
    public FileSystem files() {
      return node == 1 ? one : two;
    }

    @Override
    public OpenMemory memory(Attributes file, OpenMode mode, Runnable close) {
      throw new UnsupportedOperationException("these hosts have no devices");
    }

    @Override
    public boolean isReadOnly() {
      return false;
    }

    @Override
    public void beforeClosing(Runnable action) {
      atEnd = action;
    }

    @Override
    public void close() {
      atEnd.run();
    }
  }

  /** Gives a directory a quota of files. */
  void limit(Path directory, long files) throws IOException {
    InodeId inode = new InodeId((long) Files.getAttribute(directory, "unix:ino"));
    ((MetadataClient) service.metadata(1)).setQuota(new QuotaLimits(inode, 0, files, null));
  }

  /** A program on host 1 or 2 that runs as this user, without capabilities. */
  ClusterFileSystem as(int node, int uid) {
    return open(
        node, new ProcessIdentity(new Caller(uid, uid, 0, 022, true), Credentials.of(uid, uid)));
  }

  /** This process, on host 1, as a program opens it. */
  ClusterFileSystem joined() throws IOException {
    ClusterFileSystem fileSystem =
        (ClusterFileSystem) provider.newFileSystem(URI.create("regionfs://alpha"), Map.of());
    opened.add(fileSystem);
    return fileSystem;
  }

  /** This process, on host 1 or 2. */
  ClusterFileSystem on(int node) {
    return open(node, ProcessIdentity.current());
  }

  private ClusterFileSystem open(int node, ProcessIdentity identity) {
    ClusterFileSystem fileSystem = new ClusterFileSystem(provider, new Member(node), identity);
    opened.add(fileSystem);
    return fileSystem;
  }

  @Override
  public void close() throws IOException {
    for (ClusterFileSystem fileSystem : opened) {
      fileSystem.close();
    }
    one.close();
    two.close();
    service.close();
  }
}
