package io.regionfs.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.delegation.DelegatingCluster.Node;
import io.regionfs.meta.Metadata.Entry;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Another node looks at a delegated tree of 1 + 5 + 25 + 125 directories. */
@SuppressWarnings("NullAway.Init") // set before each test
class TreeWalksTest {
  private static final int WIDTH = 5;
  private static final int DIRECTORIES = 156;

  private DelegatingCluster cluster;
  private Node holder;
  private Node reader;
  private InodeId unrelated;

  @BeforeEach
  void start(@TempDir Path journals) throws IOException {
    cluster = new DelegatingCluster(journals, DelegatingCluster.LONG_LEASE);
    holder = cluster.node("a", true);
    reader = cluster.node("b", true);
    unrelated = holder.create(InodeId.ROOT, "unrelated", FileType.DIRECTORY).inode();
    fill(holder.create(InodeId.ROOT, "top", FileType.DIRECTORY).inode(), 3);
    holder.metadata.sync();
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private void fill(InodeId directory, int depth) {
    holder.create(directory, "file", FileType.FILE);
    for (int i = 0; depth > 0 && i < WIDTH; i++) {
      fill(holder.create(directory, "d" + i, FileType.DIRECTORY).inode(), depth - 1);
    }
  }

  private static InodeId find(Node node, String path) {
    InodeId found = InodeId.ROOT;
    for (String name : path.split("/", -1)) {
      found = node.metadata.lookup(found, Name.of(name)).inode();
    }
    return found;
  }

  /** Returns the number of directories. */
  private int walk(InodeId directory) {
    int count = 1;
    for (Entry entry : reader.metadata.list(directory, 0).entries()) {
      if (reader.metadata.lookup(directory, entry.name()).type() == FileType.DIRECTORY) {
        count += walk(entry.inode());
      }
    }
    return count;
  }

  @Test
  void aWalkNeedsFewReturnsAndLeavesOtherTreesAlone() {
    int before = cluster.calls.get();
    assertThat(walk(find(reader, "top"))).isEqualTo(DIRECTORIES);
    assertThat(cluster.calls.get() - before).isLessThan(DIRECTORIES * 3 / 2);
    assertThat(cluster.holder(unrelated)).isEqualTo(holder.id().value());
  }

  @Test
  void aPathLeavesTheRestDelegated() {
    InodeId beside = find(holder, "top/d0/d1");
    find(reader, "top/d0/d0/d0/file");
    assertThat(cluster.holder(beside)).isEqualTo(holder.id().value());
  }
}
