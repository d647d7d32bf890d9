package io.regionfs.metadata;

import static io.regionfs.testing.Polling.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.metadata.client.RecallHandler;
import io.regionfs.metadata.server.LocalLog;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * What {@link Metadata} promises, over a transport: two nodes, "a" and "b", and one service. The
 * corner cases of names are in the namespace's own test.
 */
@SuppressWarnings("MustBeClosedChecker") // start() and stop() open and close
public abstract class MetadataContract {
  private static final Instant THEN = Instant.ofEpochSecond(1_000_000_000, 123_456_789);
  private static final Duration LEASE = Duration.ofMillis(1500);
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private RpcTransport transport;
  private MetadataService service;
  private RpcServer server;
  private Host a;
  private Host b;

  /** The directory in which everything happens. */
  private InodeId top = InodeId.ROOT;

  /** A transport, which the contract closes. */
  protected abstract RpcTransport newTransport() throws Exception;

  /** Called after a node has joined. The result is closed before the node leaves. */
  protected AutoCloseable joined(MetadataClient metadata, NodeId node) throws IOException {
    return () -> {};
  }

  /** Returns the directory in which everything happens, and which the first node may make. */
  protected InodeId top(Supplier<InodeId> maker) {
    return InodeId.ROOT;
  }

  /** One node with all it needs; remembers what its membership told it. */
  private final class Host implements Membership.Listener, AutoCloseable {
    final RpcClient client = transport.client(server.address());
    final MetadataClient metadata =
        new MetadataClient(
            SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
    final AtomicInteger renewals = new AtomicInteger();
    final ConcurrentLinkedQueue<InodeId> dead = new ConcurrentLinkedQueue<>();
    final RecallHandler recalls = new RecallHandler(metadata);
    final RpcServer answers;
    final Membership membership;
    final AutoCloseable delegated;

    Host(String name, long key) throws IOException {
      answers = transport.serve(loopback(0), recalls);
      membership = Membership.join(metadata, identity(name, key, answers.address()), null);
      delegated = joined(metadata, membership.node());
      membership.start(this::load, this);
    }

    private Membership.Load load() {
      renewals.incrementAndGet();
      return new Membership.Load(1000, 10, 1, "soft");
    }

    @Override
    public void dead(List<InodeId> inodes) {
      dead.addAll(inodes);
    }

    @Override
    public CompletableFuture<Void> leaseLost() {
      return CompletableFuture.completedFuture(null);
    }

    NodeId id() {
      return membership.node();
    }

    @Override
    public void close() {
      try {
        delegated.close();
      } catch (Exception e) {
        throw new AssertionError(e);
      }
      membership.close();
      answers.close();
      recalls.close();
      metadata.close();
      client.close();
    }
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }

  private static Membership.Identity identity(String name, long key, InetSocketAddress address) {
    return new Membership.Identity(name, key, address, address, false, false);
  }

  @BeforeEach
  void start() throws Exception {
    transport = newTransport();
    MetaReplicaState replicaState = new MetaReplicaState();
    service =
        new MetadataService(
            SystemEnvironment.ofProcess(),
            new MetadataOptions("cluster-x", "here", LEASE),
            replicaState,
            new LocalLog(replicaState),
            null,
            transport,
            new SimpleMeterRegistry());
    server = transport.serve(loopback(0), service);
    a = new Host("a", 1);
    b = new Host("b", 2);
    top = top(() -> makeDirectory(InodeId.ROOT, "top").inode());
  }

  @AfterEach
  void stop() {
    b.close();
    a.close();
    server.close();
    service.close();
    transport.close();
  }

  private NewInode file(String name, boolean open, boolean write) {
    NewInode file =
        new NewInode(top, Name.of(name), FileType.FILE, 0644, new Caller(7, 8, 0)).home(a.id());
    return open ? file.opened(write) : file;
  }

  private Attributes make(String name) {
    return a.metadata.create(file(name, false, false));
  }

  /** Makes a file that the other node has found by its name. */
  private InodeId makeKnown(String name) {
    make(name);
    return b.metadata.lookup(top, Name.of(name)).inode();
  }

  private InodeId makeKnownDirectory(String name) {
    makeDirectory(top, name);
    return b.metadata.lookup(top, Name.of(name)).inode();
  }

  private Attributes makeDirectory(InodeId parent, String name) {
    return a.metadata.create(
        new NewInode(parent, Name.of(name), FileType.DIRECTORY, 0755, new Caller(7, 8, 0)));
  }

  private static void refused(Errno errno, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).as(e.getMessage()).isEqualTo(errno));
  }

  @Test
  void whatOneNodeMakesTheOtherFinds() {
    Attributes made = make("x");
    Attributes found = b.metadata.lookup(top, Name.of("x"));
    assertThat(found).isEqualTo(made);
    assertThat(found.type()).isEqualTo(FileType.FILE);
    assertThat(found.mode()).isEqualTo(0644);
    assertThat(found.uid()).isEqualTo(7);
    assertThat(found.gid()).isEqualTo(8);
    assertThat(found.home()).isEqualTo(a.id());
    assertThat(found.links()).isEqualTo(1);
    assertThat(found.btime()).isEqualTo(found.mtime());
    assertThat(b.metadata.attributes(made.inode())).isEqualTo(made);
  }

  @Test
  void refusalsCarryTheirErrno() {
    make("x");
    refused(Errno.ENOENT, () -> a.metadata.lookup(top, Name.of("y")));
    refused(Errno.EEXIST, () -> make("x"));
    refused(Errno.ENOTDIR, () -> a.metadata.rmdir(top, Name.of("x")));
    refused(Errno.ENOENT, () -> a.metadata.attributes(new InodeId(99)));
    makeDirectory(top, "d");
    refused(Errno.EISDIR, () -> a.metadata.unlink(top, Name.of("d")));
  }

  @Test
  void aSymlinkKeepsItsTargetBytes() {
    byte[] target = {'.', '.', '/', (byte) 0xff, 1};
    Attributes made =
        a.metadata.create(
            new NewInode(top, Name.of("s"), FileType.SYMLINK, 0777, new Caller(0, 0, 0))
                .target(ByteString.copyFrom(target)));
    assertThat(made.size()).isEqualTo(target.length);
    assertThat(b.metadata.readLink(b.metadata.lookup(top, Name.of("s")).inode())).isEqualTo(target);
    refused(Errno.EINVAL, () -> b.metadata.readLink(top));
  }

  @Test
  void namesMoveAndMultiply() {
    InodeId d = makeKnownDirectory("d");
    InodeId x = make("x").inode();
    assertThat(a.metadata.link(x, d, Name.of("y")).links()).isEqualTo(2);
    assertThat(b.metadata.rename(top, Name.of("x"), d, Name.of("z"), 0))
        .isEqualTo(Metadata.Removal.NOTHING);
    assertThat(a.metadata.lookup(d, Name.of("z")).inode()).isEqualTo(x);
    refused(Errno.ENOENT, () -> a.metadata.lookup(top, Name.of("x")));
    InodeId other = make("other").inode();
    assertThat(a.metadata.rename(d, Name.of("z"), top, Name.of("other"), 0))
        .isEqualTo(new Metadata.Removal(other, a.id(), List.of()));
    refused(Errno.EEXIST, () -> a.metadata.rename(d, Name.of("y"), top, Name.of("other"), 1));
    refused(Errno.ENOTEMPTY, () -> a.metadata.rmdir(top, Name.of("d")));
    a.metadata.unlink(d, Name.of("y"));
    a.metadata.rmdir(top, Name.of("d"));
  }

  @Test
  void aListingIsPagedAndComplete() {
    InodeId d = makeKnownDirectory("d");
    InodeId sub = makeDirectory(d, "sub").inode();
    List<String> expected = new ArrayList<>(List.of("sub"));
    for (int i = 0; i < 1000; i++) {
      String name = "a-rather-long-name-of-a-file-" + i;
      a.metadata.link(i == 0 ? make("x").inode() : lookup("x"), d, Name.of(name));
      expected.add(name);
    }
    List<String> names = new ArrayList<>();
    long cookie = 0;
    int pages = 0;
    Metadata.DirectoryPage page;
    do {
      page = b.metadata.list(d, cookie);
      pages++;
      assertThat(page.parent()).isEqualTo(top);
      for (Metadata.Entry entry : page.entries()) {
        assertThat(entry.cookie()).isGreaterThan(cookie);
        cookie = entry.cookie();
        names.add(entry.name().toString());
        assertThat(entry.type())
            .isEqualTo(entry.inode().equals(sub) ? FileType.DIRECTORY : FileType.FILE);
      }
    } while (!page.last());
    assertThat(names).isEqualTo(expected);
    assertThat(pages).isGreaterThan(1);
    refused(Errno.ENOTDIR, () -> b.metadata.list(lookup("x"), 0));
  }

  private InodeId lookup(String name) {
    return a.metadata.lookup(top, Name.of(name)).inode();
  }

  private Attributes makeIn(Host host, InodeId directory, String name, int owner) {
    return host.metadata.create(
        new NewInode(directory, Name.of(name), FileType.FILE, 0644, new Caller(owner, 8, 0))
            .home(host.id()));
  }

  @Test
  void aDirectoryQuotaHoldsForAllNodes() {
    InodeId d = makeDirectory(top, "d").inode();
    makeIn(a, d, "before", 7);
    a.metadata.setQuota(new QuotaLimits(d, 0, 3L, null));
    makeIn(b, d, "x", 7);
    makeIn(a, d, "y", 7);
    refused(Errno.EDQUOT, () -> makeIn(a, d, "z", 7));
    refused(Errno.EDQUOT, () -> makeIn(b, d, "z", 0));
    a.metadata.unlink(d, Name.of("x"));
    makeIn(b, d, "z", 7);
    QuotaReport.Use use = b.metadata.quotas().quotas().get(0);
    assertThat(use.path()).endsWith("/d");
    assertThat(use.files()).isEqualTo(3);
    assertThat(b.metadata.space(d).maxInodes()).isEqualTo(3);
    assertThat(b.metadata.space(top).maxInodes()).isZero();
    a.metadata.setQuota(new QuotaLimits(d, 0, 0L, null));
    assertThat(a.metadata.quotas().quotas()).isEmpty();
    makeIn(a, d, "more", 7);
  }

  @Test
  void aUserQuotaHoldsInAllDirectories() {
    InodeId mine = makeDirectory(top, "mine").inode();
    makeIn(a, mine, "before", 9);
    a.metadata.setQuota(new QuotaLimits(null, 9, 3L, null));
    await("the nodes know", () -> a.metadata.quotas().unaware().isEmpty());
    makeIn(a, mine, "x", 9);
    Attributes others = makeIn(a, mine, "others", 7);
    makeIn(b, top, "y", 9);
    refused(Errno.EDQUOT, () -> makeIn(a, mine, "z", 9));
    AttributeChange gift = new AttributeChange(null, 9, null, null, null, null);
    refused(Errno.EDQUOT, () -> a.metadata.setAttributes(others.inode(), gift));
    a.metadata.unlink(mine, Name.of("x"));
    makeIn(b, top, "z", 9);
    refused(Errno.EDQUOT, () -> makeIn(a, mine, "more", 9));
  }

  /** Whatever a node does by itself there, it asks for room once the directory is under a quota. */
  @Test
  void whatMovesUnderAQuotaIsLimitedThere() {
    InodeId limited = makeDirectory(InodeId.ROOT, "limited").inode();
    a.metadata.setQuota(new QuotaLimits(limited, 0, 4L, null));
    InodeId outer = makeDirectory(top, "outer").inode();
    InodeId inner = makeDirectory(outer, "inner").inode();
    makeIn(a, inner, "x", 7);
    b.metadata.rename(top, Name.of("outer"), limited, Name.of("outer"), 0);
    makeIn(a, inner, "y", 7);
    refused(Errno.EDQUOT, () -> makeIn(a, inner, "z", 7));
    refused(Errno.EXDEV, () -> a.metadata.link(make("w").inode(), outer, Name.of("w")));
  }

  @Test
  void attributesChange() {
    InodeId x = makeKnown("x");
    TimeChange then = new TimeChange(THEN);
    Attributes changed =
        b.metadata.setAttributes(x, new AttributeChange(0100_4755, 1, 2, null, then, null));
    assertThat(changed.mode()).isEqualTo(04755);
    assertThat(changed.uid()).isEqualTo(1);
    assertThat(changed.gid()).isEqualTo(2);
    assertThat(changed.atime()).isEqualTo(THEN);
    assertThat(changed.ctime()).isAfter(changed.btime());
    changed = b.metadata.setAttributes(x, new AttributeChange(null, null, null, null, null, then));
    assertThat(changed.mtime()).isEqualTo(THEN);
    changed =
        a.metadata.setAttributes(
            x, new AttributeChange(null, null, null, null, TimeChange.NOW, TimeChange.NOW));
    assertThat(changed.mtime()).isAfter(THEN).isEqualTo(changed.ctime());
    assertThat(changed.atime()).isEqualTo(changed.mtime());
  }

  @Test
  void aWriteSessionMakesTheHomeTheAuthority() {
    InodeId x = makeKnown("x");
    Attributes before = b.metadata.open(x, true);
    assertThat(before.atHome()).isFalse();
    assertThat(before.size()).isZero();
    assertThat(a.metadata.attributes(x).atHome()).isTrue();
    b.metadata.closeWrite(x, new RegionStat(5000, 8192, THEN, Instant.now()));
    Attributes after = a.metadata.attributes(x);
    assertThat(after.atHome()).isFalse();
    assertThat(after.size()).isEqualTo(5000);
    assertThat(after.allocatedBytes()).isEqualTo(8192);
    assertThat(after.mtime()).isEqualTo(THEN);
    assertThat(b.metadata.close(x, null)).isEqualTo(Metadata.Closed.DONE);
  }

  @Test
  void aCloseMayEndTheWriteSessionToo() {
    InodeId x = makeKnown("x");
    RegionStat stat = new RegionStat(5000, 8192, THEN, Instant.now());
    a.metadata.open(x, true);
    b.metadata.open(x, true);
    assertThat(a.metadata.close(x, stat).atHome()).as("the other one settles it").isFalse();
    assertThat(a.metadata.attributes(x).atHome()).isTrue();
    assertThat(b.metadata.close(x, stat).atHome()).isTrue();
    a.metadata.open(x, true);
    assertThat(a.metadata.close(x, stat)).isEqualTo(Metadata.Closed.DONE);
    assertThat(b.metadata.attributes(x).atHome()).isFalse();
    assertThat(b.metadata.attributes(x).size()).isEqualTo(5000);
  }

  @Test
  void manyOpensEndAtOnce() {
    InodeId x = make("x").inode();
    InodeId y = make("y").inode();
    a.metadata.open(x, false);
    a.metadata.open(y, false);
    a.metadata.unlink(top, Name.of("x"));
    assertThat(
            a.metadata.closeAll(
                List.of(new Metadata.Closing(x, null), new Metadata.Closing(y, null))))
        .containsExactly(new Metadata.Removal(x, a.id(), List.of()));
    refused(Errno.ENOENT, () -> a.metadata.attributes(x));
    assertThat(a.metadata.closeAll(List.of(new Metadata.Closing(x, null)))).isEmpty();
    assertThat(b.metadata.unlink(top, Name.of("y")))
        .isEqualTo(new Metadata.Removal(y, a.id(), List.of()));
  }

  @Test
  void anUnlinkedFileLivesUntilItsLastCloseAnywhere() {
    a.metadata.create(file("x", true, true));
    InodeId x = b.metadata.lookup(top, Name.of("x")).inode();
    b.metadata.open(x, false);
    assertThat(a.metadata.unlink(top, Name.of("x"))).isEqualTo(Metadata.Removal.NOTHING);
    assertThat(b.metadata.attributes(x).links()).isZero();
    a.metadata.closeWrite(x, new RegionStat(1, 4096, THEN, THEN));
    assertThat(a.metadata.close(x, null)).isEqualTo(Metadata.Closed.DONE);
    assertThat(b.metadata.attributes(x).size()).isEqualTo(1);
    assertThat(b.metadata.close(x, null).removal())
        .isEqualTo(new Metadata.Removal(x, a.id(), List.of()));
    refused(Errno.ENOENT, () -> a.metadata.attributes(x));
  }

  @Test
  void aHomeHearsOfItsDeadUntilItDroppedThem() {
    InodeId x = make("x").inode();
    b.metadata.unlink(top, Name.of("x"));
    await("dead inode", () -> a.dead.contains(x));
    await("forgotten", () -> isNotNamedAgain(x));
    assertThat(b.dead).isEmpty();
  }

  /** Do whole renewals pass that do not name it? */
  private boolean isNotNamedAgain(InodeId inode) {
    a.dead.clear();
    int enough = a.renewals.get() + 3;
    await("three renewals", () -> a.renewals.get() >= enough);
    return !a.dead.contains(inode);
  }

  @Test
  void extendedAttributes() {
    InodeId x = makeKnown("x");
    byte[] name = "user.n".getBytes(UTF_8);
    byte[] value = new byte[64 << 10]; // more than a message
    new Random(1).nextBytes(value);
    refused(Errno.ENODATA, () -> a.metadata.xattr(x, name));
    refused(Errno.ENODATA, () -> a.metadata.setXattr(x, name, value, 2));
    a.metadata.setXattr(x, name, value, 1);
    assertThat(b.metadata.xattr(x, name)).isEqualTo(value);
    refused(Errno.EEXIST, () -> a.metadata.setXattr(x, name, value, 1));
    refused(Errno.ENOSPC, () -> a.metadata.setXattr(x, "user.m".getBytes(UTF_8), value, 0));
    refused(Errno.E2BIG, () -> a.metadata.setXattr(x, name, new byte[(64 << 10) + 1], 0));
    refused(Errno.E2BIG, () -> a.metadata.setXattr(x, name, new byte[2 << 20], 0));
    assertThat(b.metadata.xattrNames(x)).containsExactly(name);
    b.metadata.removeXattr(x, name);
    assertThat(a.metadata.xattrNames(x)).isEmpty();
    refused(Errno.ENODATA, () -> b.metadata.removeXattr(x, name));
  }

  @Test
  void nodesKnowEachOtherAndTheirSpace() {
    assertThat(a.metadata.nodes()).extracting(ClusterNode::name).containsExactly("a", "b");
    ClusterNode other = a.metadata.node(b.id());
    assertThat(other.name()).isEqualTo("b");
    assertThat(other.alive()).isTrue();
    assertThat(other.rpc()).isEqualTo(b.answers.address());
    assertThat(other.fabric()).isEqualTo("soft");
    assertThat(a.metadata.space()).isEqualTo(new Metadata.Space(2000, 20, 1980, top.value(), 0));
    assertThat(a.membership.clusterId()).isEqualTo("cluster-x");
    assertThat(a.metadata.service().clusterId()).isEqualTo("cluster-x");
    assertThat(a.metadata.service().queries()).isPositive();
    refused(Errno.EIO, () -> a.metadata.node(new NodeId(99)));
  }

  @Test
  void aNodeThatLeavesIsNotAlive() {
    InodeId x = b.metadata.create(file("x", true, true)).inode();
    a.metadata.unlink(top, Name.of("x"));
    NodeId left = b.id();
    b.close();
    refused(Errno.ENOENT, () -> a.metadata.attributes(x));
    await("not alive", () -> !a.metadata.node(left).alive());
    assertThat(a.metadata.space().capacityBytes()).isEqualTo(1000);
  }

  @Test
  void aNamesakeIsRefusedAndARestartKeepsItsNumber() {
    try (RpcClient client = transport.client(server.address());
        MetadataClient metadata =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT)) {
      refused(
          Errno.EEXIST, () -> Membership.join(metadata, identity("a", 3, loopback(7003)), null));
      InodeId x = b.metadata.create(file("x", true, true)).inode();
      b.metadata.unlink(top, Name.of("x"));
      try (Membership restarted =
          Membership.join(metadata, identity("b", 2, loopback(7002)), null)) {
        assertThat(restarted.node()).isEqualTo(b.id());
        refused(Errno.ENOENT, () -> a.metadata.attributes(x));
      }
    }
  }

  @Test
  void callsWaitForAServiceThatIsAway() throws Exception {
    make("x");
    InetSocketAddress address = server.address();
    server.close();
    Thread waiting = new Thread(() -> makeDirectory(InodeId.ROOT, "y"), "waiting");
    waiting.start();
    await("waiting", () -> waiting.getState() == Thread.State.TIMED_WAITING);
    server = transport.serve(address, service);
    waiting.join(PATIENCE.toMillis());
    assertThat(waiting.isAlive()).isFalse();
    assertThat(a.metadata.lookup(InodeId.ROOT, Name.of("y")).links()).isEqualTo(2);
  }

  @Test
  @Tag("slow")
  void aCallThatWaitsCanBeInterruptedOrGiveUp() {
    server.close();
    Thread.currentThread().interrupt();
    refused(Errno.EINTR, () -> make("x"));
    assertThat(Thread.interrupted()).isFalse();
    MetadataClientOptions hasty =
        new MetadataClientOptions(Duration.ofSeconds(5), Duration.ofMillis(50));
    try (MetadataClient metadata =
        new MetadataClient(SystemEnvironment.ofProcess(), List.of(a.client), hasty)) {
      refused(Errno.ETIMEDOUT, () -> metadata.attributes(top));
    }
  }

  /** Asks until the answers can be kept: a node that has just joined, or an inode just changed. */
  private static void awaitLease(Host host, InodeId inode) {
    await(
        "a lease on " + inode,
        () -> {
          host.metadata.attributes(inode);
          return host.metadata.leasedNanos(inode) > 0;
        });
  }

  /** That the host asks the service nothing for this. */
  private static void costsNoCall(Host host, Runnable questions) {
    await(
        "answers from the cache",
        () -> {
          questions.run();
          long before = host.metadata.service().queries();
          questions.run();
          return host.metadata.service().queries() == before + 1;
        });
  }

  @Test
  void whatDoesNotChangeIsAskedOnce() {
    InodeId d = makeKnownDirectory("d");
    InodeId x = a.metadata.create(file("x", false, false)).inode();
    a.metadata.link(x, d, Name.of("y"));
    byte[] name = "user.n".getBytes(UTF_8);
    byte[] none = "user.none".getBytes(UTF_8);
    a.metadata.setXattr(x, name, name, 0);
    costsNoCall(
        b,
        () -> {
          assertThat(b.metadata.lookup(top, Name.of("d")).inode()).isEqualTo(d);
          assertThat(b.metadata.lookup(d, Name.of("y")).inode()).isEqualTo(x);
          refused(Errno.ENOENT, () -> b.metadata.lookup(d, Name.of("z")));
          assertThat(b.metadata.attributes(x).links()).isEqualTo(2);
          assertThat(b.metadata.list(d, 0).entries()).hasSize(1);
          assertThat(b.metadata.xattr(x, name)).isEqualTo(name);
          refused(Errno.ENODATA, () -> b.metadata.xattr(x, none));
          assertThat(b.metadata.xattrNames(x)).containsExactly(name);
        });
  }

  @Test
  void aListingBringsTheAttributes() {
    InodeId d = makeKnownDirectory("d");
    InodeId x = make("x").inode();
    a.metadata.link(x, d, Name.of("y"));
    await(
        "listed and known",
        () -> {
          b.metadata.list(d, 0);
          long before = b.metadata.service().queries();
          assertThat(b.metadata.lookup(d, Name.of("y")).inode()).isEqualTo(x);
          refused(Errno.ENODATA, () -> b.metadata.xattr(x, "user.n".getBytes(UTF_8)));
          return b.metadata.service().queries() == before + 1;
        });
  }

  @Test
  void whatAnotherNodeChangedIsSeenAtOnce() {
    for (int i = 0; i < 20; i++) {
      Name name = Name.of("n" + i);
      byte[] key = "user.n".getBytes(UTF_8);
      InodeId d = makeKnownDirectory("d" + i);
      awaitLease(b, d);
      refused(Errno.ENOENT, () -> b.metadata.lookup(d, name));
      assertThat(b.metadata.list(d, 0).entries()).isEmpty();
      InodeId x = make("x" + i).inode();
      a.metadata.link(x, d, name);
      assertThat(b.metadata.lookup(d, name).inode()).isEqualTo(x);
      assertThat(b.metadata.list(d, 0).entries()).hasSize(1);
      refused(Errno.ENODATA, () -> b.metadata.xattr(x, key));
      a.metadata.setXattr(x, key, key, 0);
      assertThat(b.metadata.xattr(x, key)).isEqualTo(key);
      a.metadata.setAttributes(x, new AttributeChange(0600, null, null, null, null, null));
      assertThat(b.metadata.attributes(x).mode()).isEqualTo(0600);
      assertThat(b.metadata.lookup(d, name).mode()).isEqualTo(0600);
      a.metadata.unlink(d, name);
      refused(Errno.ENOENT, () -> b.metadata.lookup(d, name));
      assertThat(b.metadata.attributes(x).links()).isEqualTo(1);
    }
  }

  @Test
  void whoKeepsAnswersIsToldWhenTheyChange() {
    ConcurrentLinkedQueue<InodeId> told = new ConcurrentLinkedQueue<>();
    b.metadata.onForget(
        new Metadata.ForgetListener() {
          @Override
          public void forget(InodeId inode) {
            told.add(inode);
          }

          @Override
          public void forgetAll() {}
        });
    InodeId x = makeKnown("x");
    awaitLease(b, x);
    assertThat(b.metadata.leasedNanos(x)).isLessThanOrEqualTo(LEASE.toNanos());
    a.metadata.setAttributes(x, new AttributeChange(0600, null, null, null, null, null));
    assertThat(told).contains(x);
    assertThat(b.metadata.leasedNanos(x)).isZero();
  }

  @Test
  void whoWritesAFileIsToldWhenItGetsPrivileges() {
    ConcurrentLinkedQueue<InodeId> told = new ConcurrentLinkedQueue<>();
    b.metadata.onForget(
        new Metadata.ForgetListener() {
          @Override
          public void forget(InodeId inode) {}

          @Override
          public void recalled(InodeId inode) {
            if (!inode.equals(top)) { // which the other node may acquire
              told.add(inode);
            }
          }

          @Override
          public void forgetAll() {}
        });
    InodeId x = makeKnown("x");
    byte[] capability = "security.capability".getBytes(UTF_8);
    awaitLease(b, top); // it can be told
    b.metadata.open(x, true);
    a.metadata.setAttributes(x, new AttributeChange(0755, null, null, null, null, null));
    told.clear(); // of the lease that came with the open
    a.metadata.setXattr(x, "user.a".getBytes(UTF_8), capability, 0);
    b.metadata.setAttributes(x, new AttributeChange(04755, null, null, null, null, null));
    assertThat(told).as("nothing given, or by itself").isEmpty();
    for (int mode : new int[] {04755, 02711, 06777}) {
      a.metadata.setAttributes(x, new AttributeChange(mode, null, null, null, null, null));
      assertThat(told).as("set-id").containsOnly(x);
      told.clear();
    }
    a.metadata.setAttributes(x, AttributeChange.of(AttributeChange.Kill.ALL));
    a.metadata.setXattr(x, capability, capability, 0);
    assertThat(told.poll()).as("capability").isEqualTo(x);
    assertThat(a.metadata.attributes(x).capability()).isTrue();
    b.metadata.closeWrite(x, null);
    a.metadata.setXattr(x, capability, capability, 0);
    assertThat(told).as("it does not write any more").isEmpty();
  }

  @Test
  void whatItsHomeKnowsBetterIsNotKept() {
    InodeId x = makeKnown("x");
    awaitLease(b, x);
    a.metadata.open(x, true);
    assertThat(b.metadata.attributes(x).atHome()).isTrue();
    assertThat(b.metadata.leasedNanos(x)).isZero();
    a.metadata.closeWrite(x, new RegionStat(5000, 8192, THEN, THEN));
    assertThat(b.metadata.attributes(x).size()).isEqualTo(5000);
  }

  @Test
  void anOwnChangeIsSeenAtOnce() {
    InodeId x = make("x").inode();
    for (int mode = 0; mode < 20; mode++) {
      awaitLease(a, top);
      a.metadata.attributes(x);
      int changed = mode;
      a.metadata.setAttributes(x, new AttributeChange(changed, null, null, null, null, null));
      assertThat(a.metadata.attributes(x).mode()).isEqualTo(changed);
      Name name = Name.of("y" + mode);
      refused(Errno.ENOENT, () -> a.metadata.lookup(top, name));
      a.metadata.link(x, top, name);
      assertThat(a.metadata.lookup(top, name).links()).isEqualTo(mode + 2);
    }
  }

  private static Lock lockOn(long owner, boolean exclusive) {
    return new Lock(owner, false, exclusive, 10, 19, 4711);
  }

  private InodeId openByBoth(String name) {
    InodeId inode = makeKnown(name);
    a.metadata.open(inode, false);
    b.metadata.open(inode, false);
    return inode;
  }

  @Test
  void aLockStandsAgainstThoseOfOtherNodes() {
    InodeId x = openByBoth("x");
    a.metadata.lock(x, lockOn(1, true), false, place -> {});
    refused(Errno.EAGAIN, () -> b.metadata.lock(x, lockOn(1, false), false, place -> {}));
    assertThat(a.metadata.conflicting(x, lockOn(2, false))).isEqualTo(lockOn(1, true));
    assertThat(b.metadata.conflicting(x, lockOn(1, false)))
        .isEqualTo(new Lock(1, false, true, 10, 19, 0));
    a.metadata.lock(x, lockOn(1, false), false, place -> {});
    b.metadata.lock(x, lockOn(1, false), false, place -> {});
    b.metadata.lock(x, new Lock(1, true, true, 0, Long.MAX_VALUE, 1), false, place -> {});
    a.metadata.unlock(x, lockOn(1, false));
    b.metadata.lock(x, lockOn(1, true), false, place -> {});
    b.metadata.unlock(x, lockOn(1, false));
    assertThat(a.metadata.conflicting(x, lockOn(1, true))).isNull();
    refused(
        Errno.EAGAIN,
        () ->
            a.metadata.lock(x, new Lock(9, true, false, 0, Long.MAX_VALUE, 1), false, place -> {}));
  }

  @Test
  void whoWaitsForALockGetsItInTurn() throws Exception {
    InodeId x = openByBoth("x");
    InodeId y = openByBoth("y");
    a.metadata.lock(x, lockOn(1, false), false, place -> {});
    b.metadata.lock(y, lockOn(1, true), false, place -> {});
    CompletableFuture<Void> waiting =
        CompletableFuture.runAsync(() -> b.metadata.lock(x, lockOn(1, true), true, place -> {}));
    await("a turn", () -> !mayShare(x));
    refused(Errno.EDEADLK, () -> a.metadata.lock(y, lockOn(1, true), true, place -> {}));
    assertThat(waiting).isNotDone();
    a.metadata.unlock(x, lockOn(1, false));
    waiting.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    refused(Errno.EAGAIN, () -> a.metadata.lock(x, lockOn(1, true), false, place -> {}));
    CompletableFuture<Void> another =
        CompletableFuture.runAsync(() -> a.metadata.lock(x, lockOn(1, true), true, place -> {}));
    b.close();
    another.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
  }

  @Test
  void anInterruptedWaitLeavesNothing() throws Exception {
    InodeId x = openByBoth("x");
    a.metadata.lock(x, lockOn(1, false), false, place -> {});
    AtomicReference<Throwable> outcome = new AtomicReference<>();
    Thread waiting =
        new Thread(
            () -> {
              try {
                b.metadata.lock(x, lockOn(1, true), true, place -> {});
              } catch (FsException e) {
                outcome.set(e);
              }
            },
            "waiting");
    waiting.start();
    await("a turn", () -> !mayShare(x));
    waiting.interrupt();
    waiting.join(PATIENCE.toMillis());
    assertThat(outcome.get())
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINTR));
    assertThat(mayShare(x)).isTrue();
    a.metadata.unlock(x, lockOn(1, false));
    assertThat(a.metadata.conflicting(x, lockOn(1, true))).isNull();
  }

  /** Who shares what is held has to wait behind who waits. */
  private boolean mayShare(InodeId inode) {
    try {
      a.metadata.lock(inode, lockOn(2, false), false, place -> {});
    } catch (FsException e) {
      assertThat(e.errno()).isEqualTo(Errno.EAGAIN);
      return false;
    }
    a.metadata.unlock(inode, lockOn(2, false));
    return true;
  }
}
