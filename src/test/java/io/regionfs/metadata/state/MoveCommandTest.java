package io.regionfs.metadata.state;

import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.errno;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.MoveFile;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** When the service gives a file another home. */
class MoveCommandTest {
  private static final int TO = 2;

  private final Tree tree = new Tree();

  @BeforeEach
  void join() {
    host(1, true);
    host(2, true);
  }

  private void host(int key, boolean followsFiles) {
    AddNode node =
        AddNode.newBuilder()
            .setName("host" + key)
            .setKey(key)
            .setRpcAddress("127.0.0.1:" + key)
            .setDataAddress("127.0.0.1:" + key)
            .setFollowsFiles(followsFiles)
            .build();
    assertThat(tree.run(Operation.newBuilder().setAddNode(node)).getErrno()).isZero();
  }

  private Attributes attributes(long file) {
    return tree.namespace.query(Query.newBuilder().setAttributesOf(file).build()).getAttributes();
  }

  private Reply move(Attributes file, int to) {
    return tree.run(
        Operation.newBuilder()
            .setMoveFile(
                MoveFile.newBuilder()
                    .setInode(file.getInode())
                    .setFrom(Tree.HOME)
                    .setTo(to)
                    .setCtime(file.getCtime())));
  }

  @Test
  void nothingChangesButTheHome() {
    Attributes file = attributes(inode(tree.file(ROOT, "file")));
    assertThat(move(file, TO).getAttributes()).isEqualTo(file.toBuilder().setHome(TO).build());
    assertThat(attributes(file.getInode()).getHome()).isEqualTo(TO);
    assertThat(errno(move(file, TO))).as("it is not there any more").isEqualTo(Errno.ESTALE);
    assertThat(tree.unlink(ROOT, "file").getRemoval().getHome()).as("who frees it").isEqualTo(TO);
  }

  @Test
  void aRequestFromBeforeAChangeIsRefused() {
    Attributes file = attributes(inode(tree.file(ROOT, "file")));
    inode(tree.link(file.getInode(), ROOT, "other"));
    assertThat(errno(move(file, TO))).isEqualTo(Errno.ESTALE);
    assertThat(errno(move(attributes(file.getInode()), TO))).isEqualTo(Errno.of(0));
  }

  @Test
  void bothHomesMustBeThereAndAllHostsMustFollow() {
    Attributes file = attributes(inode(tree.file(ROOT, "file")));
    assertThat(errno(move(file, 3))).isEqualTo(Errno.ENXIO);
    host(4, false);
    Reply refused = move(file, TO);
    assertThat(errno(refused)).isEqualTo(Errno.EOPNOTSUPP);
    assertThat(refused.getDetail()).contains("host4").contains("upgrade");
    assertThat(attributes(file.getInode()).getHome()).isEqualTo(Tree.HOME);
  }
}
