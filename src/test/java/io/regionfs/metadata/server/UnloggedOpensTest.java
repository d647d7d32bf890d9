package io.regionfs.metadata.server;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Tree;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.FileType;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.Link;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Rename;
import io.regionfs.proto.Renew;
import io.regionfs.proto.RenewReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SetAttributes;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Files that may be open under a lease, with silent nodes and commands in flight. */
@SuppressWarnings("MustBeClosedChecker") // the transport closes its servers
class UnloggedOpensTest extends ServiceFixture<ElectedLog> {
  private static final long BEYOND_CACHE_LEASE_MILLIS = 3000;

  private final Reader reader = new Reader();
  private final Reader worker = new Reader();
  private long directory;
  private long file;

  UnloggedOpensTest() {
    super(ElectedLog::new, new LocalTransport());
  }

  private static final class Reader implements RpcHandler {
    final Set<Long> open = ConcurrentHashMap.newKeySet();
    final AtomicInteger recalls = new AtomicInteger();
    volatile boolean silent;
    int id;

    @Override
    public void handle(Request request, RpcResponder responder) {
      Recall recall = request.getRecall();
      Reply.Builder reply = Reply.newBuilder().setErrno(silent ? Errno.EAGAIN.code() : 0);
      open.stream()
          .filter(file -> recall.getAll() || recall.getInodesList().contains(file))
          .forEach(reply::addLeasedOpens);
      recalls.incrementAndGet();
      responder.reply(reply.build());
    }
  }

  @BeforeEach
  void start() throws IOException {
    log.elect(true, 1, "here");
    join(reader, "reader");
    join(worker, "worker");
    directory = make(ROOT, "d", FileType.FILE_TYPE_DIRECTORY);
    file = make(ROOT, "f", FileType.FILE_TYPE_FILE);
  }

  private void join(Reader node, String name) throws IOException {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    AddNode.Builder identity =
        AddNode.newBuilder()
            .setName(name)
            .setKey(name.hashCode())
            .setRpcAddress("127.0.0.1:" + transport().serve(any, node).address().getPort())
            .setDataAddress("127.0.0.1:1");
    node.id = done(membership(Membership.newBuilder().setJoin(identity))).getJoined().getNode();
  }

  private List<Reply> membership(Membership.Builder membership) {
    return send(numbered().setVersion(1).setMembership(membership));
  }

  /** A node that owes an answer is refused until the answer has arrived. */
  private RenewReply renew(Reader node) {
    Membership.Builder renew =
        Membership.newBuilder().setRenew(Renew.newBuilder().setNode(node.id));
    Reply[] reply = new Reply[1];
    await(() -> {
      reply[0] = answer(membership(renew));
      return reply[0].getErrno() == 0;
    });
    return reply[0].getRenewed();
  }

  private List<Reply> command(Operation.Builder operation) {
    return send(numbered().setVersion(1).setOperation(operation));
  }

  private long make(long parent, String name, FileType type) {
    return Tree.inode(done(command(create(parent, name, type))));
  }

  private static Operation.Builder create(long parent, String name, FileType type) {
    return Operation.newBuilder().setCreate(Tree.creation(parent, name, type));
  }

  private static Operation.Builder unlink(String name) {
    return Operation.newBuilder()
        .setRemove(Remove.newBuilder().setParent(ROOT).setName(Tree.bytes(name)));
  }

  private static Operation.Builder rename(String name, long newParent, String newName) {
    return Operation.newBuilder()
        .setRename(
            Rename.newBuilder()
                .setOldParent(ROOT)
                .setOldName(Tree.bytes(name))
                .setNewParent(newParent)
                .setNewName(Tree.bytes(newName)));
  }

  private List<Long> acquire(long needed) {
    AcquireInodes.Builder request =
        AcquireInodes.newBuilder()
            .setHolder(JournalEpoch.newBuilder().setNode(worker.id).setJournal(1).setEpoch(1))
            .setDirectory(directory)
            .addInodes(needed)
            .setMostInodes(9)
            .setMostNames(9);
    return done(command(Operation.newBuilder().setAcquireInodes(request)))
        .getAcquired()
        .getInodesList();
  }

  private Reply ask(Reader node, Query.Builder query) {
    return answer(send(Request.newBuilder().setVersion(1).setNode(node.id).setQuery(query)));
  }

  private boolean isGranted(Reader node, long inode) {
    return ask(node, Query.newBuilder().setAttributesOf(inode))
        .getGrant()
        .getInodesList()
        .contains(inode);
  }

  private void open(long inode) {
    assertThat(isGranted(reader, inode)).isTrue();
    reader.open.add(inode);
  }

  private boolean exists(long inode) {
    Query query = Query.newBuilder().setAttributesOf(inode).build();
    return replica.read(names -> names.query(query)).getErrno() == 0;
  }

  private void outwaitCacheLeases() {
    time.pass(Duration.ofMillis(BEYOND_CACHE_LEASE_MILLIS));
  }

  @Test
  void theOnlyHolderRemovesAFileWithOneCommitAndNoRecall() {
    assertThat(isGranted(worker, file)).isTrue();
    long commits = replica.read(names -> names.commands());
    Reply reply =
        call(
            numbered()
                .setVersion(1)
                .setNode(worker.id)
                .addForgotten(file)
                .setOperation(unlink("f")));
    assertThat(reply.getErrno()).isZero();
    assertThat(exists(file)).isFalse();
    assertThat(replica.<Long>read(names -> names.commands())).isEqualTo(commits + 1);
    assertThat(worker.recalls).hasValue(0);
  }

  @Test
  void aSilentHolderKeepsTheFileAndIsAskedAboutItUntilItCloses() {
    open(file);
    reader.silent = true;
    List<Reply> removed = command(unlink("f"));
    assertThat(removed).isEmpty();
    outwaitCacheLeases();
    done(removed);
    assertThat(exists(file)).isTrue();
    reader.silent = false;
    assertThat(renew(reader).getCountedOpensList()).contains(file);
    assertThat(renew(reader).getCountedOpensList()).contains(file);
    assertThat(renew(worker).getCountedOpensList()).isEmpty();
  }

  @Test
  void anEarlierRecallWithoutAnAnswerStillCounts() {
    open(file);
    reader.silent = true;
    outwaitCacheLeases();
    done(
        command(
            Operation.newBuilder()
                .setSetAttributes(SetAttributes.newBuilder().setInode(file).setMode(0600))));
    done(command(unlink("f")));
    assertThat(exists(file)).isTrue();
    done(membership(Membership.newBuilder().setLeave(reader.id)));
    assertThat(exists(file)).isFalse();
  }

  @Test
  void aNodeThatHasNotAnsweredANewLeaderMayHaveAnyFileOpen() {
    long second = make(ROOT, "g", FileType.FILE_TYPE_FILE);
    open(file);
    open(second);
    reader.silent = true;
    log.elect(true, 2, "here");
    List<Reply> removed = command(unlink("f"));
    outwaitCacheLeases();
    done(removed);
    assertThat(exists(file)).isTrue();
    reader.silent = false;
    done(command(unlink("g")));
    assertThat(exists(second)).isTrue();
    await(() -> renew(reader).getCountedOpensList().contains(second));
  }

  @Test
  void aFileGetsNoLeaseWhileItsRemovalIsInTheLog() {
    log.applyAtOnce(false);
    List<Reply> removed = command(unlink("f"));
    assertThat(isGranted(reader, file)).isFalse();
    log.applyAll();
    done(removed);
  }

  @Test
  void aFenceCoversAFileThatIsMadeMeanwhile() {
    log.applyAtOnce(false);
    command(create(ROOT, "new", FileType.FILE_TYPE_FILE));
    command(unlink("new"));
    log.applyFirst();
    LookupQuery.Builder name = LookupQuery.newBuilder().setParent(ROOT).setName(Tree.bytes("new"));
    Reply found = ask(reader, Query.newBuilder().setLookup(name));
    assertThat(found.getGrant().getInodesList())
        .containsExactly(ROOT)
        .doesNotContain(Tree.inode(found));
  }

  @Test
  void aFileIsRecalledBeforeItGetsANameThatIsBeingRemoved() {
    long second = make(ROOT, "g", FileType.FILE_TYPE_FILE);
    open(file);
    open(second);
    reader.silent = true;
    outwaitCacheLeases();
    log.applyAtOnce(false);
    command(rename("f", ROOT, "moved"));
    Link.Builder link = Link.newBuilder().setInode(second).setParent(ROOT).setName(Tree.bytes("h"));
    command(Operation.newBuilder().setLink(link));
    command(unlink("moved"));
    command(unlink("h"));
    command(unlink("g"));
    log.applyAll();
    assertThat(ask(worker, Query.newBuilder().setAttributesOf(file)).getAttributes().getLinks())
        .isZero();
    assertThat(exists(file)).isTrue();
    assertThat(exists(second)).isTrue();
  }

  @Test
  void aFileIsNotDelegatedWhileASilentNodeMayHaveItOpen() {
    long inner = make(directory, "f", FileType.FILE_TYPE_FILE);
    open(inner);
    reader.silent = true;
    outwaitCacheLeases();
    assertThat(acquire(inner)).isEmpty();

    reader.open.clear();
    reader.silent = false;
    await(() -> acquire(inner).contains(inner));
  }
}
