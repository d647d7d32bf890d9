package io.regionfs.metadata.state.records;

import static io.regionfs.metadata.state.Tree.HOME;
import static io.regionfs.metadata.state.Tree.ROOT;
import static io.regionfs.metadata.state.Tree.inode;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.FileCountsQuery;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileLayout;
import io.regionfs.proto.FilesAtQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.SetCopies;
import io.regionfs.proto.TakeHome;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FileCensusTest {
  private static final int OTHER = HOME + 1;

  private final Tree tree = new Tree();

  @BeforeEach
  void join() {
    for (int key = 1; key <= OTHER; key++) {
      Operation.Builder joining = Tree.joining("host" + key, key).toBuilder();
      joining.getAddNodeBuilder().setKnowsCopies(true);
      tree.run(joining);
    }
  }

  private long written(String name) {
    long file = inode(tree.file(ROOT, name));
    tree.open(file, HOME, true);
    tree.closeWrite(file, HOME, Tree.values(file, 10, 1));
    tree.close(file, HOME);
    return file;
  }

  private List<FileGroup> counts(Integer... nodes) {
    FileCountsQuery query = FileCountsQuery.newBuilder().addAllNodes(List.of(nodes)).build();
    return ask(Query.newBuilder().setFileCounts(query)).getGroupsList();
  }

  private FileGroups ask(Query.Builder query) {
    return tree.namespace.query(query.build()).getFileGroups();
  }

  private static FileGroup one(FileLayout.Builder layout) {
    return FileGroup.newBuilder().setLayout(layout).setCount(1).build();
  }

  private static FileLayout.Builder at(int home) {
    return FileLayout.newBuilder().setHome(home);
  }

  @Test
  void aFileCountsFromItsFirstOpenForWritingUntilItHasNoName() {
    long file = inode(tree.file(ROOT, "f"));
    assertThat(counts(HOME)).isEmpty();
    tree.open(file, HOME, true);
    assertThat(counts(HOME)).containsExactly(one(at(HOME).setUnreported(true)));
    tree.closeWrite(file, HOME, Tree.values(file, 10, 1));
    assertThat(counts(HOME)).containsExactly(one(at(HOME)));
    assertThat(counts()).as("nothing is wrong with it").isEmpty();
    tree.unlink(ROOT, "f");
    assertThat(counts(HOME)).isEmpty();
  }

  @Test
  void missingCopiesAndEndedNodesAreReportedUnasked() {
    long file = written("f");
    tree.setXattr(file, Metadata.REPLICAS, ByteString.copyFromUtf8("2"), 0);
    assertThat(counts()).containsExactly(one(at(HOME).setReplicas(2)));
    tree.run(
        Operation.newBuilder()
            .setSetCopies(SetCopies.newBuilder().setInode(file).setHome(HOME).addCopies(OTHER)));
    assertThat(counts()).isEmpty();
    tree.expire(HOME);
    assertThat(counts()).containsExactly(one(at(HOME).setReplicas(2).addCopies(OTHER)));
    tree.run(
        Operation.newBuilder()
            .setTakeHome(TakeHome.newBuilder().setInode(file).setFrom(HOME).setTo(OTHER)));
    assertThat(counts()).containsExactly(one(at(OTHER).setReplicas(2)));
  }

  @Test
  void theFilesOfANodeAreListedInPages() {
    List<Long> files = new ArrayList<>();
    for (int i = 0; i < 21_000; i++) {
      files.add(written("f" + i));
    }
    List<Long> listed = new ArrayList<>();
    int pages = 0;
    long after = 0;
    do {
      FilesAtQuery query = FilesAtQuery.newBuilder().setNode(HOME).setAfter(after).build();
      FileGroups page = ask(Query.newBuilder().setFilesAt(query));
      page.getGroupsList().forEach(group -> listed.addAll(group.getInodesList()));
      after = page.getNext();
      pages++;
    } while (after != 0);
    assertThat(pages).isEqualTo(2);
    assertThat(listed).isEqualTo(files);
    FilesAtQuery other = FilesAtQuery.newBuilder().setNode(OTHER).build();
    assertThat(ask(Query.newBuilder().setFilesAt(other)).getGroupsList()).isEmpty();
  }
}
