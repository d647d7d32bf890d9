package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.Metadata.Entry;
import io.regionfs.simulation.NodeHost;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Another node looks at a delegated tree of 1 + 5 + 25 + 125 directories. */
class TreeWalksTest extends DelegationScript {
  private static final int WIDTH = 5;
  private static final int DIRECTORIES = 156;

  private final NodeHost holder = add();
  private final NodeHost reader = add();
  private final InodeId unrelated = mkdir(holder, InodeId.ROOT, "unrelated");

  @BeforeEach
  void makeTree() {
    fill(mkdir(holder, InodeId.ROOT, "top"), 3);
    holder.metadata().sync();
  }

  private void fill(InodeId directory, int depth) {
    file(holder, directory, "file");
    for (int i = 0; depth > 0 && i < WIDTH; i++) {
      fill(mkdir(holder, directory, "d" + i), depth - 1);
    }
  }

  private static InodeId find(NodeHost node, String path) {
    InodeId found = InodeId.ROOT;
    for (String name : path.split("/", -1)) {
      found = node.metadata().lookup(found, Name.of(name)).inode();
    }
    return found;
  }

  /** Returns the number of directories. */
  private int walk(InodeId directory) {
    int count = 1;
    for (Entry entry : reader.metadata().list(directory, 0).entries()) {
      if (reader.metadata().lookup(directory, entry.name()).type() == FileType.DIRECTORY) {
        count += walk(entry.inode());
      }
    }
    return count;
  }

  @Test
  void aWalkNeedsFewReturnsAndLeavesOtherTreesAlone() {
    int before = calls.size();
    assertThat(walk(find(reader, "top"))).isEqualTo(DIRECTORIES);
    assertThat(calls.size() - before).isLessThan(DIRECTORIES * 3 / 2);
    assertThat(holderOf(unrelated)).isEqualTo(holder.id());
  }

  @Test
  void aPathLeavesTheRestDelegated() {
    InodeId beside = find(holder, "top/d0/d1");
    find(reader, "top/d0/d0/d0/file");
    assertThat(holderOf(beside)).isEqualTo(holder.id());
  }
}
