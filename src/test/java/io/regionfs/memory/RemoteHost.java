package io.regionfs.memory;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.Seal;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.server.HomeHandler;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.memory.store.TestMemory;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A home that lends memory and a borrower in one process, joined by a device and local calls. The
 * home can be stopped and started again at other addresses.
 */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed in close()
public final class RemoteHost implements AutoCloseable {
  public static final NodeId HOME = new NodeId(7);
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final NodeId id;
  private final @Nullable Regions others;
  private final DeviceUnderTest device;
  public final Fabric homeFabric;
  public final Fabric borrowerFabric;
  final RpcTransport transport = new LocalTransport();
  private final Path directory;
  private final LentMemoryOptions options;
  private LentMemory memory;
  private HomeHandler handler;
  private RpcServer server;
  private FabricListener listener;
  private volatile ClusterNode node;
  private volatile boolean alive = true;

  public RemoteHost(long capacityBytes, DeviceUnderTest device) throws IOException {
    this(HOME, capacityBytes, device, null);
  }

  /**
   * @param others where it finds regions of other homes, borrowed; null: there are none
   */
  RemoteHost(NodeId id, long capacityBytes, DeviceUnderTest device, @Nullable Regions others)
      throws IOException {
    this(id, capacityBytes, device, others, 256L << 20);
  }

  RemoteHost(
      NodeId id,
      long capacityBytes,
      DeviceUnderTest device,
      @Nullable Regions others,
      long pinBudgetBytes)
      throws IOException {
    this.id = id;
    this.others = others;
    this.device = device;
    homeFabric = device.open();
    borrowerFabric = device.open();
    directory = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
    options = TestMemory.options(directory, capacityBytes, pinBudgetBytes);
    start();
  }

  public void start() throws IOException {
    listener = homeFabric.listen(new InetSocketAddress(device.address(), 0));
    memory =
        LentMemory.open(
            SystemEnvironment.ofProcess(),
            options,
            homeFabric,
            listener.address(),
            bytes -> MappedBuffer.make(homeFabric, bytes));
    handler = new HomeHandler(memory, others == null ? memory : others, null, null);
    server = transport.serve(new InetSocketAddress(LOOPBACK, 0), handler);
    node =
        new ClusterNode(
            id,
            "home",
            server.address(),
            listener.address(),
            true,
            0,
            0,
            0,
            "soft (test)",
            false,
            false,
            "",
            false);
  }

  /** As if its process ended; its memory directory stays. */
  public void stop() {
    listener.close();
    server.close();
    handler.close();
    memory.close();
  }

  /** What the metadata service says of the home. */
  void declareDead() {
    alive = false;
  }

  /** The home withdraws a region behind the borrower's back. */
  void drop(InodeId inode) {
    memory.drop(inode);
  }

  /** Where its memory is reached one-sided. */
  InetSocketAddress dataAddress() {
    return node.data();
  }

  public LentMemory memory() {
    return memory;
  }

  HomeHandler handler() {
    return handler;
  }

  public RemoteRegions regions(RemoteOptions remoteOptions) {
    return regions(remoteOptions, borrowerFabric);
  }

  public RemoteRegions regions(RemoteOptions remoteOptions, Fabric fabric) {
    return new RemoteRegions(
        SystemEnvironment.ofProcess(), metadata(), fabric, transport, remoteOptions);
  }

  /** A file that is being written, so that only its home knows its size. */
  private Attributes file(InodeId inode) {
    Instant time = Instant.EPOCH;
    return new Attributes(
        new Attributes.Identity(
            inode, FileType.FILE, 0, inode.value(), time, Attributes.ShownCtime.OWN),
        new Attributes.Access(0644, 0, 0, false),
        1,
        new RegionStat(0, 0, time, time),
        time,
        new Attributes.Storage(Layout.plain(id), Seal.NONE, true));
  }

  private Metadata metadata() {
    return (Metadata)
        Proxy.newProxyInstance(
            Metadata.class.getClassLoader(),
            new Class<?>[] {Metadata.class},
            (proxy, method, arguments) -> {
              if (method.getName().equals("attributes")) {
                return file((InodeId) arguments[0]);
              }
              if (method.getName().equals("distrustRecentNodes")) {
                return null;
              }
              if (method.getName().equals("isKnownToBeAway")) {
                return !alive;
              }
              if (!method.getName().equals("node")) {
                throw new UnsupportedOperationException(method.getName());
              }
              ClusterNode now = node;
              return new ClusterNode(
                  now.id(),
                  now.name(),
                  now.rpc(),
                  now.data(),
                  alive,
                  0,
                  0,
                  0,
                  now.fabric(),
                  false,
                  false,
                  "",
                  false);
            });
  }

  @Override
  public void close() {
    stop();
    transport.close();
    borrowerFabric.close();
    homeFabric.close();
    try {
      MemoryDirectory.delete(directory);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }
}
