package io.regionfs.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Close;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Membership;
import io.regionfs.proto.NodeInfo;
import io.regionfs.proto.Open;
import io.regionfs.proto.OpenFiles;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Remove;
import io.regionfs.proto.Renew;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.SetQuota;
import io.regionfs.proto.Time;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the service does for a host that may not change anything, and what it refuses. */
class ReadOnlyHostsTest extends ServiceFixture<LocalLog> {
  private static final long ROOT = 1;
  private static final int WRITER = 1;
  private static final int READER = 2;
  private long file;

  ReadOnlyHostsTest() {
    super(LocalLog::new);
  }

  @BeforeEach
  void makeHostsAndAFile() {
    assertThat(join("writer", false, false).getJoined().getNode()).isEqualTo(WRITER);
    assertThat(join("reader", true, true).getJoined().getNode()).isEqualTo(READER);
    Operation.Builder create =
        Operation.newBuilder().setCreate(Tree.creation(ROOT, "f", FileType.FILE_TYPE_FILE));
    file = call(numbered().setOperation(create)).getAttributes().getInode();
  }

  private Reply join(String name, boolean readOnly, boolean says) {
    AddNode.Builder node =
        AddNode.newBuilder()
            .setName(name)
            .setKey(name.hashCode())
            .setRpcAddress("10.0.0.1:1")
            .setDataAddress("10.0.0.1:2")
            .setReadOnly(says);
    return call(
        numbered().setReadOnly(readOnly).setMembership(Membership.newBuilder().setJoin(node)));
  }

  private Reply ask(Operation.Builder operation) {
    return call(numbered().setReadOnly(true).setOperation(operation));
  }

  private static Operation.Builder open(int node, long inode, boolean write) {
    return Operation.newBuilder()
        .setOpen(Open.newBuilder().setInode(inode).setNode(node).setWrite(write));
  }

  @Test
  void itOpensReadsAndCloses() {
    List<Operation.Builder> allowed =
        List.of(
            open(READER, file, false),
            Operation.newBuilder()
                .setClose(Close.newBuilder().setInode(file).setNode(READER).build()),
            Operation.newBuilder()
                .setOpenFiles(OpenFiles.newBuilder().addInodes(file).setNode(READER)));
    for (Operation.Builder operation : allowed) {
      Reply reply = ask(operation);
      assertThat(reply.getErrno()).as("%s: %s", operation, reply.getDetail()).isZero();
    }
    Reply nodes =
        call(
            numbered()
                .setReadOnly(true)
                .setQuery(Query.newBuilder().setNodes(Ping.getDefaultInstance())));
    assertThat(nodes.getNodes().getNodesList())
        .extracting(NodeInfo::getReadOnly)
        .containsExactly(false, true);
  }

  @Test
  void itChangesNothing() {
    List<Operation.Builder> changes =
        List.of(
            Operation.newBuilder().setCreate(Tree.creation(ROOT, "g", FileType.FILE_TYPE_FILE)),
            Operation.newBuilder().setRemove(Remove.newBuilder().setParent(ROOT)),
            Operation.newBuilder()
                .setSetAttributes(SetAttributes.newBuilder().setInode(file).setMode(0777)),
            Operation.newBuilder()
                .setClose(
                    Close.newBuilder()
                        .setInode(file)
                        .setNode(READER)
                        .setAtime(Time.newBuilder().setSeconds(1))),
            Operation.newBuilder().setSetQuota(SetQuota.newBuilder().setUser(1).setMaxBytes(1)),
            open(READER, file, true));
    for (Operation.Builder change : changes) {
      assertThat(ask(change).getErrno()).as("%s", change).isEqualTo(Errno.EROFS.code());
    }
  }

  @Test
  void itSpeaksForNoHostThatMayWrite() {
    assertThat(ask(open(WRITER, file, false)).getErrno()).isEqualTo(Errno.EROFS.code());
    assertThat(join("other", true, false).getErrno()).isEqualTo(Errno.EROFS.code());
    for (Membership.Builder call :
        List.of(
            Membership.newBuilder().setLeave(WRITER),
            Membership.newBuilder().setRenew(Renew.newBuilder().setNode(WRITER)))) {
      Reply reply = call(numbered().setReadOnly(true).setMembership(call));
      assertThat(reply.getErrno()).isEqualTo(Errno.EROFS.code());
    }
    Reply left =
        call(numbered().setReadOnly(true).setMembership(Membership.newBuilder().setLeave(READER)));
    assertThat(left.getErrno()).isZero();
  }
}
