package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.proto.Command;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JournalReplayTest {
  private static final NodeId NODE = new NodeId(1);

  private final List<Delegated> sent = new ArrayList<>();

  private final DelegatedDirectories.Service service =
      new DelegatedDirectories.Service() {
        @Override
        public Environment environment() {
          return SystemEnvironment.ofProcess();
        }

        @Override
        public Reply send(Operation.Builder operation) {
          sent.add(operation.getDelegated());
          return Reply.getDefaultInstance();
        }

        @Override
        public Reply ask(Query.Builder query) {
          return Reply.getDefaultInstance();
        }

        @Override
        public boolean isLeaseHeld() {
          return true;
        }

        @Override
        public void forget(List<InodeId> inodes) {}
      };

  /** Whoever does not write a journal later would otherwise send this one again at each start. */
  @Test
  void aJournalIsSentOnce(@TempDir Path directory) throws IOException {
    List<Path> paths = List.of(directory.resolve("0"), directory.resolve("1"));
    try (CommandJournal journal = new CommandJournal(paths)) {
      for (int number = 1; number <= 3; number++) {
        journal.append(NODE.value(), 7, number, command(number), false);
      }
    }
    assertThat(JournalReplay.isAnyLeft(paths)).isTrue();
    assertThat(JournalReplay.run(service, NODE, paths, new FakeRegions(), hosts -> true, () -> {}))
        .isTrue();
    assertThat(sent.get(0).getCommandsList())
        .extracting(Command::getNewInode)
        .containsExactly(1L, 2L, 3L);
    assertThat(JournalReplay.isAnyLeft(paths)).isFalse();
    assertThat(JournalReplay.run(service, NODE, paths, new FakeRegions(), hosts -> true, () -> {}))
        .isFalse();
  }

  @Test
  void whatMayBeLostIsWrittenWithTheNextCommand(@TempDir Path directory) throws IOException {
    List<Path> paths = List.of(directory.resolve("0"), directory.resolve("1"));
    try (CommandJournal journal = new CommandJournal(paths)) {
      journal.append(NODE.value(), 7, 1, command(1), true);
      assertThat(CommandJournal.read(paths)).isEmpty();
      journal.append(NODE.value(), 7, 2, command(2), false);
      journal.append(NODE.value(), 7, 3, command(3), true);
      assertThat(CommandJournal.read(paths))
          .extracting(Delegated::getFirst, one -> one.getCommands(0).getNewInode())
          .containsExactly(tuple(1L, 1L), tuple(2L, 2L));
      journal.committed(3);
      assertThat(JournalReplay.isAnyLeft(paths)).isFalse();
      journal.append(NODE.value(), 7, 4, command(4), false);
      assertThat(CommandJournal.read(paths)).extracting(Delegated::getFirst).containsExactly(4L);
    }
  }

  private static Command command(int newInode) {
    return Command.newBuilder().setNewInode(newInode).build();
  }
}
