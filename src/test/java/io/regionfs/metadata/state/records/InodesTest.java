package io.regionfs.metadata.state.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.state.EndangeredFiles;
import io.regionfs.metadata.state.Tree;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What {@link Inodes} derives from the names. */
class InodesTest {
  private static final int EXCHANGE = 2;

  private final Tree tree = new Tree();
  private final Inodes inodes = tree.namespace.inodes();

  private List<String> names(long file) {
    List<String> names = new ArrayList<>();
    inodes.forEachNameOf(
        inodes.get(file),
        (parent, entry) -> names.add(parent.id + "/" + entry.name().toStringUtf8()));
    return names;
  }

  private List<Long> nameless() {
    return EndangeredFiles.keptBy(tree.namespace, 1, file -> false);
  }

  @Test
  void namesAreFoundHoweverManyNumbersWereGiven() {
    inodes.setLastId(1L << 50);
    long directory = Tree.inode(tree.directory(Tree.ROOT, "d"));
    long one = Tree.inode(tree.file(Tree.ROOT, "a"));
    long two = Tree.inode(tree.file(directory, "b"));

    tree.rename(Tree.ROOT, "a", directory, "b", EXCHANGE);
    assertThat(names(one)).containsExactly(directory + "/b");
    assertThat(names(two)).containsExactly(Tree.ROOT + "/a");

    tree.link(one, Tree.ROOT, "c");
    assertThat(names(one)).containsExactly(Tree.ROOT + "/c", directory + "/b");
    tree.unlink(Tree.ROOT, "c");
    assertThat(names(one)).containsExactly(directory + "/b");
  }

  @Test
  void aFileIsNamelessFromItsLastUnlinkToItsLastClose() {
    tree.join("n1", 1);
    long file = Tree.inode(tree.file(Tree.ROOT, "a"));
    tree.link(file, Tree.ROOT, "b");
    tree.open(file, 1, false);

    tree.unlink(Tree.ROOT, "a");
    assertThat(nameless()).isEmpty();
    tree.unlink(Tree.ROOT, "b");
    assertThat(nameless()).containsExactly(file);
    assertThat(names(file)).isEmpty();
    tree.close(file, 1);
    assertThat(nameless()).isEmpty();
  }
}
