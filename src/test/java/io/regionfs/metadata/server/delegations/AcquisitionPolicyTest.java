package io.regionfs.metadata.server.delegations;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Command;
import io.regionfs.proto.FileType;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class AcquisitionPolicyTest {
  private static final int NODE = 1;
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private final Namespace names = new Namespace();
  private long now = 1;
  private final AcquisitionPolicy policy = new AcquisitionPolicy(names, () -> now, PAUSE);
  private long lastInode = Tree.ROOT;
  private long top;
  private long middle;
  private long low;

  @BeforeEach
  void make() {
    AddNode node =
        AddNode.newBuilder()
            .setName("a")
            .setKey(1)
            .setRpcAddress("10.0.0.1:1")
            .setDataAddress("10.0.0.1:2")
            .build();
    names.apply(Command.newBuilder().setOperation(Operation.newBuilder().setAddNode(node)).build());
    top = directory(Tree.ROOT);
    middle = directory(top);
    low = directory(middle);
  }

  private long directory(long parent) {
    Operation.Builder create =
        Operation.newBuilder().setCreate(Tree.creation(parent, "d", FileType.FILE_TYPE_DIRECTORY));
    return Tree.inode(
        names.apply(Command.newBuilder().setNewInode(++lastInode).setOperation(create).build()));
  }

  /** The highest directory that the node gets; 0: none. */
  private long choice(long directory) {
    return choice(directory, 0);
  }

  private long choice(long directory, long cached) {
    return chosen(directory, cached).stream().min(Long::compare).orElse(0L);
  }

  private List<Long> chosen(long directory, long cached) {
    AcquireInodes request =
        AcquireInodes.newBuilder()
            .setHolder(JournalEpoch.newBuilder().setNode(NODE))
            .setDirectory(directory)
            .addInodes(directory)
            .setMostInodes(9)
            .setMostNames(9)
            .build();
    return policy.choose(request, inode -> inode == cached);
  }

  private void pass(Duration time) {
    now += time.toNanos();
  }

  @Test
  void aNodeGetsTheHighestDirectoryThatIsFree() {
    assertThat(choice(low)).isEqualTo(top);
    assertThat(choice(low, top)).isEqualTo(middle);
    assertThat(choice(Tree.ROOT)).isZero();
  }

  @Test
  void whatIsNeededElsewhereStaysLongerEachTime() {
    policy.returned(List.of(middle));
    assertThat(choice(middle)).isZero();
    assertThat(chosen(top, 0)).containsExactly(top);
    assertThat(choice(low)).isEqualTo(low);
    pass(PAUSE);
    assertThat(choice(middle)).isEqualTo(top);
    policy.returned(List.of(middle));
    pass(PAUSE.multipliedBy(2));
    assertThat(choice(middle)).isZero();
    pass(PAUSE.multipliedBy(2));
    assertThat(choice(middle)).isEqualTo(top);
  }

  @Test
  void aLongRestMakesThePauseShortAgain() {
    policy.returned(List.of(middle));
    policy.returned(List.of(middle));
    pass(PAUSE.multipliedBy(10));
    policy.returned(List.of(middle));
    pass(PAUSE);
    assertThat(choice(middle)).isEqualTo(top);
  }

  private void look(int node, long directory) {
    Query query =
        Query.newBuilder().setList(ListQuery.newBuilder().setDirectory(directory)).build();
    policy.used(Request.newBuilder().setNode(node).setQuery(query).build());
  }

  @Test
  void whatAnotherNodeHasJustUsedStays() {
    look(NODE, middle);
    assertThat(choice(low)).isEqualTo(top);
    look(NODE + 1, middle);
    pass(PAUSE.dividedBy(2));
    look(NODE, middle);
    assertThat(choice(low)).isEqualTo(low);
    assertThat(chosen(middle, 0)).as("a look does not count against a change").contains(middle);

    Operation.Builder create =
        Operation.newBuilder().setCreate(Tree.creation(middle, "x", FileType.FILE_TYPE_FIFO));
    policy.used(Request.newBuilder().setNode(NODE + 1).setOperation(create).build());
    pass(PAUSE.dividedBy(2));
    assertThat(choice(middle)).isZero();
    pass(PAUSE);
    assertThat(choice(middle)).isEqualTo(top);
  }
}
