package io.regionfs.client;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.server.HomeHandler;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.TestMemory;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.metadata.server.LocalLog;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A program whose renewals do not reach the metadata service, while it reaches a file's home. */
@SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
@Timeout(value = 2, unit = TimeUnit.MINUTES)
class CutOffProgramTest implements Membership.Listener {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final InetSocketAddress ANY_PORT = new InetSocketAddress(LOOPBACK, 0);
  private static final long BUDGET = 16 << 20;

  private final ResourceCloser closer = new ResourceCloser();
  private final Path directory = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
  private final MetadataService service;
  private final RpcTransport transport;

  /** Whether the renewals of the first program are dropped. */
  private volatile boolean cut;

  CutOffProgramTest() throws IOException {
    FabricSelection device =
        FabricSelection.choose(FabricRequest.soft(), LOOPBACK, SoftDeviceOptions.defaults());
    transport = closer.add("calls", RpcTransports.over(device, ClusterSecret.in(null)));
    MetaReplicaState replicaState = new MetaReplicaState();
    MetadataOptions options = new MetadataOptions("test", "here", Duration.ofSeconds(3));
    service =
        closer.add(
            "service", LocalLog.service(SystemEnvironment.ofProcess(), options, replicaState));
    lendMemory(closer.add("fabric", device.open()));
  }

  private void lendMemory(Fabric fabric) throws IOException {
    FabricListener listener = closer.add("listener", fabric.listen(ANY_PORT));
    LentMemory memory =
        closer.add(
            "memory",
            LentMemory.open(
                SystemEnvironment.ofProcess(),
                TestMemory.options(directory, BUDGET, BUDGET),
                fabric,
                listener.address(),
                bytes -> {
                  throw new UnsupportedOperationException("this host has no programs");
                }));
    HomeHandler handler = closer.add("handler", new HomeHandler(memory, memory, null, null));
    RpcDispatcher dispatcher = new RpcDispatcher(false, false);
    dispatcher.connectHome(handler);
    RpcServer home = closer.add("home", transport.serve(ANY_PORT, dispatcher));
    RpcServer server = closer.add("server", transport.serve(ANY_PORT, service));
    MetadataClient metadata =
        closer.add(
            "metadata",
            new MetadataClient(
                SystemEnvironment.ofProcess(),
                List.of(closer.add("client", transport.client(server.address()))),
                MetadataClientOptions.PATIENT));
    Membership.Identity host =
        new Membership.Identity("home", 1, home.address(), listener.address(), false, false);
    Membership membership = closer.add("membership", Membership.join(metadata, host, null));
    dispatcher.joinedAs(membership.member(), listener);
    membership.start(() -> new Membership.Load(BUDGET, 0, 0, "soft"), this);
  }

  @Override
  public void dead(List<InodeId> inodes) {}

  @Override
  public CompletableFuture<Void> leaseLost() {
    return CompletableFuture.completedFuture(null);
  }

  /** Each program has an address of the service for itself. */
  private FileSystem join(boolean cuttable) throws IOException {
    RpcServer server =
        closer.add(
            "server",
            transport.serve(ANY_PORT, (request, responder) -> pass(request, responder, cuttable)));
    URI uri = URI.create("regionfs://127.0.0.1:" + server.address().getPort());
    return closer.add("program", FileSystems.newFileSystem(uri, Map.of("noSecret", true)));
  }

  private void pass(Request request, RpcResponder responder, boolean cuttable) {
    if (!(cuttable && cut && request.hasMembership())) {
      service.handle(request, responder);
    }
  }

  @AfterEach
  void close() throws IOException {
    cut = false;
    closer.close();
    assertThat(MemoryDirectory.delete(directory)).isTrue();
  }

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Returns when the operation has ended or waits. */
  private static FutureTask<?> begin(FutureTask<?> operation) throws InterruptedException {
    Thread thread = new Thread(operation);
    thread.start();
    while (thread.isAlive() && !isPausing(thread)) {
      thread.join(5);
    }
    return operation;
  }

  private static boolean isPausing(Thread thread) {
    return List.of(thread.getStackTrace()).stream()
        .anyMatch(frame -> frame.getMethodName().matches("pause(After)?"));
  }

  @Test
  void itChangesNothingUnderALockThatAnotherHasGot() throws Exception {
    Path first = join(true).getPath("/file");
    Path second = join(false).getPath("/file");
    Files.writeString(second, "none");
    try (FileChannel early = FileChannel.open(first, READ, WRITE);
        FileChannel late = FileChannel.open(second, READ, WRITE)) {
      FileLock lost = early.lock();
      early.write(bytes("mine"), 0);
      cut = true;
      assertThat(late.lock().isValid()).isTrue(); // waits for the end of the lease
      late.write(bytes("next"), 0);
      FutureTask<?> write = begin(new FutureTask<>(() -> early.write(bytes("late"), 0)));
      cut = false;
      assertThatThrownBy(write::get).hasMessageContaining("lease ran out");
      assertThatThrownBy(() -> early.truncate(1)).hasMessageContaining("lease ran out");
      assertThat(second).hasContent("next");
      lost.release();
    }
  }
}
