package io.regionfs.delegation;

import com.google.protobuf.ByteString;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.meta.JournalBackups;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.MetadataClientOptions;
import io.regionfs.meta.NewInode;
import io.regionfs.meta.RecallHandler;
import io.regionfs.metaserver.MetadataOptions;
import io.regionfs.metaserver.MetadataService;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Attributes;
import io.regionfs.model.FakeHeap;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcResponder;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.local.LocalTransport;
import io.regionfs.testing.Polling;
import io.regionfs.threads.SystemEnvironment;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A metadata service and nodes in one process, which may get directories for themselves. */
@SuppressWarnings("MustBeClosedChecker") // closed with this object
final class DelegatingCluster implements AutoCloseable {
  /** No node loses it, however busy the machine is. */
  static final Duration LONG_LEASE = Duration.ofMinutes(1);

  private static final Duration SHORT_LEASE = Duration.ofMillis(1500);

  /** Short, so that nodes get directories again and again. */
  private static final Duration PAUSE = Duration.ofMillis(1);

  final Replica replica = new Replica();
  final FillingLog log = new FillingLog(replica);

  /** Queries and commands that the service has received. */
  final AtomicInteger calls = new AtomicInteger();

  /** Changes the replies of the service on their way. */
  volatile UnaryOperator<Reply> replies = UnaryOperator.identity();

  private final LocalTransport transport = new LocalTransport();
  private final MetadataService service;
  private final InetSocketAddress address;
  private final Path directory;
  private final List<Node> nodes = new ArrayList<>();
  private RpcServer server;

  /** The memory of each host, which outlives its node. */
  private final Map<String, FakeRegions> memories = new ConcurrentHashMap<>();

  /**
   * @param directory for the journals
   */
  DelegatingCluster(Path directory) throws IOException {
    this(directory, SHORT_LEASE);
  }

  /**
   * @param directory for the journals
   */
  DelegatingCluster(Path directory, Duration lease) throws IOException {
    this(directory, lease, MetadataOptions.DEFAULT_RELEASE_AFTER);
  }

  DelegatingCluster(Path directory, Duration lease, Duration releaseAfter) throws IOException {
    this.directory = directory;
    this.service =
        new MetadataService(
            SystemEnvironment.ofProcess(),
            new MetadataOptions("cluster-x", "here", lease, PAUSE).withReleaseAfter(releaseAfter),
            replica,
            log,
            null,
            transport,
            new SimpleMeterRegistry());
    this.server = transport.serve(loopback(), this::handle);
    this.address = server.address();
  }

  private void handle(Request request, RpcResponder responder) {
    if (!request.hasMembership()) {
      calls.incrementAndGet();
    }
    service.handle(request, reply -> responder.reply(replies.apply(reply)));
  }

  private static InetSocketAddress loopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  /** Returns when the condition holds. */
  static void await(String what, BooleanSupplier condition) {
    Polling.until(what, LONG_LEASE, Duration.ofMillis(5), condition);
  }

  /** Nobody reaches the service until {@link #heal}. */
  void cut() {
    server.close();
  }

  void heal() throws IOException {
    server = transport.serve(address, this::handle);
  }

  /** The node to which the service has delegated a directory; 0: none. */
  int holder(InodeId directory) {
    return replica.read(names -> names.inodes().delegations().holder(directory.value()));
  }

  /** Whether the service would free the node's directories if the node ended now. */
  boolean isIdle(Node node) {
    return replica.read(names -> names.inodes().delegations().isIdle(node.id().value()));
  }

  Node node(String name, boolean delegations) throws IOException {
    Node node = new Node(name, delegations);
    nodes.add(node);
    return node;
  }

  /** A node with what it needs to call the service and to be called. */
  final class Node implements Membership.Listener, AutoCloseable {
    final MetadataClient metadata;
    final FakeHeap heap = new FakeHeap();
    private final String name;
    private final RpcClient client = transport.client(address);
    private final RecallHandler recalls;
    private final RpcServer answers;
    private final Membership membership;

    /** The regions of new files, with the size of the journal when each was made. */
    final Map<InodeId, Long> regions = new ConcurrentHashMap<>();

    private final @Nullable LocalDirectories local;

    private Node(String name, boolean delegations) throws IOException {
      this.name = name;
      metadata =
          new MetadataClient(
              SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
      recalls = new RecallHandler(metadata);
      answers = transport.serve(loopback(), recalls);
      InetSocketAddress own = answers.address();
      membership =
          Membership.join(metadata, new Membership.Identity(name, name.hashCode(), own, own));
      local = delegations ? delegate() : null;
      membership.start(() -> new Membership.Load(1000, 10, 1, "soft"), this);
    }

    private LocalDirectories delegate() throws IOException {
      List<Path> journal = List.of(directory.resolve(name + ".0"), directory.resolve(name + ".1"));
      memory().listener = file -> regions.put(file, journalBytes());
      if (JournalReplay.run(
          metadata.delegationService(),
          membership.node(),
          journal,
          memory(),
          hosts -> true,
          () -> {})) {
        membership.joinAgain();
      }
      LocalDirectories directories =
          new LocalDirectories(
              metadata.delegationService(),
              membership.node(),
              journal,
              null,
              memory(),
              JournalBackups.NONE,
              PAUSE,
              heap.limit);
      directories.start();
      metadata.delegate(directories);
      return directories;
    }

    FakeRegions memory() {
      return memories.computeIfAbsent(name, unused -> new FakeRegions());
    }

    long journalBytes() {
      File[] files = directory.toFile().listFiles((parent, file) -> file.startsWith(name + "."));
      return Stream.of(files).mapToLong(File::length).sum();
    }

    boolean holds(InodeId inode) {
      return local != null && local.holds(inode);
    }

    /** Whether this node works by itself in some directories. */
    boolean getsDirectories() {
      return local != null;
    }

    NodeId id() {
      return membership.node();
    }

    Attributes create(InodeId parent, String child, FileType type) {
      return metadata.create(
          new NewInode(
              parent,
              Name.of(child),
              type,
              0755,
              0,
              7,
              8,
              ByteString.EMPTY,
              type == FileType.FILE ? id() : NodeId.NONE,
              false,
              false));
    }

    @Override
    public void dead(List<InodeId> inodes) {}

    @Override
    public void leaseLost() {}

    /** Ends the node as SIGKILL does: what the service has not heard stays in the journal. */
    void kill() {
      nodes.remove(this);
      answers.close();
      metadata.close();
      end();
    }

    Node killAndRestart() throws IOException {
      kill();
      return node(name, local != null);
    }

    private void end() {
      if (local != null) {
        local.close();
      }
      membership.close();
      recalls.close();
      client.close();
    }

    @Override
    public void close() {
      if (local != null) {
        local.close();
      }
      membership.close();
      answers.close();
      recalls.close();
      metadata.close();
      client.close();
    }
  }

  @Override
  public void close() {
    nodes.forEach(Node::close);
    server.close();
    service.close();
    transport.close();
  }
}
