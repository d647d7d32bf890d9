package io.regionfs.metadata.server;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Tree;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.FileType;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Settle;
import io.regionfs.proto.Time;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** What becomes of files whose writers are gone. */
@SuppressWarnings("MustBeClosedChecker") // the transport closes its servers
class OrphanReconcilerTest extends ServiceFixture<ElectedLog> {
  private final AtomicInteger asked = new AtomicInteger();
  private volatile boolean direct;

  OrphanReconcilerTest() {
    super(ElectedLog::new, new LocalTransport());
  }

  @Override
  Reply call(Request.Builder request) {
    return done(send(request.setVersion(1)));
  }

  private int join(String name, int port) {
    AddNode identity =
        AddNode.newBuilder()
            .setName(name)
            .setKey(port)
            .setRpcAddress("127.0.0.1:" + port)
            .setDataAddress("127.0.0.1:1")
            .build();
    Membership.Builder join = Membership.newBuilder().setJoin(identity);
    return call(numbered().setMembership(join)).getJoined().getNode();
  }

  private RpcServer serveHome(int port) throws Exception {
    RpcHandler home =
        (request, responder) -> {
          if (request.hasHome()) {
            asked.incrementAndGet();
            Settle stat =
                Settle.newBuilder().setSize(4711).setMtime(Time.newBuilder().setSeconds(9)).build();
            responder.reply(
                Reply.newBuilder()
                    .setHome(HomeReply.newBuilder().setStat(stat).setDirect(direct))
                    .build());
          } else {
            responder.reply(Reply.getDefaultInstance());
          }
        };
    return transport().serve(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), home);
  }

  private long createOpenBy(int node, int home) {
    Operation.Builder create =
        Operation.newBuilder()
            .setCreate(
                Tree.creation(ROOT, "f", FileType.FILE_TYPE_FILE)
                    .setHome(home)
                    .setOpenBy(node)
                    .setOpenForWrite(true));
    return call(numbered().setOperation(create)).getAttributes().getInode();
  }

  private Attributes attributes(long inode) {
    return call(numbered().setQuery(Query.newBuilder().setAttributesOf(inode))).getAttributes();
  }

  private void leave(int node) {
    call(numbered().setMembership(Membership.newBuilder().setLeave(node)));
  }

  @Test
  void theHomesValuesAreTakenWhenTheWriterIsGone() throws Exception {
    log.elect(true, 1, "here");
    serveHome(7001);
    int home = join("home", 7001);
    int writer = join("writer", 7002);
    long file = createOpenBy(writer, home);
    assertThat(attributes(file).getAtHome()).isTrue();
    leave(writer);
    await(() -> !attributes(file).getAtHome());
    assertThat(attributes(file).getSize()).isEqualTo(4711);
  }

  @Test
  void aFileIsNotSettledWhileProgramsAtItsHomeUseItByPassthrough() throws Exception {
    log.elect(true, 1, "here");
    direct = true;
    serveHome(7001);
    int home = join("home", 7001);
    int writer = join("writer", 7002);
    long file = createOpenBy(writer, home);
    leave(writer);
    await(() -> asked.get() >= 2);
    assertThat(attributes(file).getAtHome()).isTrue();
    direct = false;
    await(() -> !attributes(file).getAtHome());
  }

  @Test
  void aHomeThatIsAwayIsAskedWhenItJoins() throws Exception {
    log.elect(true, 1, "here");
    int home = join("home", 7001);
    int writer = join("writer", 7002);
    long file = createOpenBy(writer, home);
    leave(home);
    leave(writer);
    assertThat(attributes(file).getAtHome()).isTrue();
    serveHome(7001);
    join("home", 7001);
    await(() -> !attributes(file).getAtHome());
  }

  @Test
  void aFileThatWasNeverWrittenIsEmptyAlsoIfItsHomeIsStillStarting() throws Exception {
    log.elect(true, 1, "here");
    RpcHandler starting =
        (request, responder) -> {
          Reply.Builder reply = Reply.newBuilder();
          if (request.getHome().getMaybeUnwritten() && asked.incrementAndGet() > 3) {
            reply.getHomeBuilder().setUnwritten(Ping.getDefaultInstance());
          } else if (request.hasHome()) {
            reply.setErrno(Errno.EAGAIN.code());
          }
          responder.reply(reply.build());
        };
    transport().serve(new InetSocketAddress(InetAddress.getLoopbackAddress(), 7001), starting);
    int home = join("home", 7001);
    long file = createOpenBy(home, home);
    Attributes created = attributes(file);
    join("home", 7001);
    await(() -> !attributes(file).getAtHome());
    assertThat(attributes(file)).isEqualTo(created.toBuilder().setAtHome(false).build());
  }

  @Test
  void aNewLeaderLooksForThem() throws Exception {
    log.elect(true, 1, "here");
    int home = join("home", 7001);
    int writer = join("writer", 7002);
    long file = createOpenBy(writer, home);
    leave(writer);
    serveHome(7001);
    log.elect(true, 2, "here");
    await(() -> !attributes(file).getAtHome());
  }

  @Test
  void whatIsWrittenIsLeftAlone() throws Exception {
    log.elect(true, 1, "here");
    serveHome(7001);
    int home = join("home", 7001);
    int writer = join("writer", 7002);
    long file = createOpenBy(writer, home);
    int other = join("other", 7003);
    leave(other);
    log.elect(true, 2, "here");
    join("another", 7004);
    time.pass(Duration.ofSeconds(3));
    assertThat(attributes(file).getAtHome()).isTrue();
    assertThat(asked.get()).isZero();
  }
}
