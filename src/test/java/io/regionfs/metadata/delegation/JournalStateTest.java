package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.proto.Command;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@SuppressWarnings("NullAway.Init") // set before each test
class JournalStateTest {
  private static final Command COMMAND = Command.getDefaultInstance();

  private final ManualEnvironment time = new ManualEnvironment();
  private JournalState journal;
  private boolean full;

  @BeforeEach
  void activate(@TempDir Path directory) throws IOException {
    CommandJournal files =
        new CommandJournal(List.of(directory.resolve("0"), directory.resolve("1"))) {
          @Override
          void append(int node, long id, long first, Command command, boolean later)
              throws IOException {
            if (full) {
              throw new IOException("No space left on device");
            }
          }
        };
    journal = new JournalState(time, 1, files, new ReplicatedJournal(time, false));
    answer(begin()); // numbers for inodes
    journal.askToActivate();
    answer(begin());
    assertThat(journal.isActive()).isTrue();
  }

  @AfterEach
  void end() {
    journal.end();
  }

  /** Waits for the next call. */
  private Operation begin() {
    time.pass(Duration.ofNanos(journal.nanosUntilDue(true, time.nanos())));
    return Objects.requireNonNull(journal.beginCall(true));
  }

  private void answer(Operation call) {
    var _ = journal.onAnswer(call, Reply.getDefaultInstance());
  }

  @Test
  void anIdleJournalNeedsNoTimer() {
    Operation call = begin();
    assertThat(call.getDelegated().getIdle()).isTrue();
    answer(call);
    assertThat(journal.nanosUntilDue(true, time.nanos())).isEqualTo(JournalState.NEVER);
  }

  /** The service has given the directories of the idle node to others after this answer. */
  @Test
  void onlyABatchAfterTheEndOfTheLeaseEndsTheSuspension() {
    Operation earlier = begin();
    journal.onLeaseLost(true);
    answer(earlier);
    assertThat(journal.isSuspended()).isTrue();
    answer(begin());
    assertThat(journal.isSuspended()).isFalse();
  }

  /** The process was stopped while the answer was in its socket. */
  @Test
  void aLateAnswerDoesNotShowThatTheDirectoriesAreKept() {
    assertThat(journal.add(COMMAND)).isTrue();
    Operation call = begin();
    time.pass(MetadataOptions.SHORTEST_RELEASE_AFTER);
    answer(call);
    assertThat(journal.isActive()).isFalse();
  }

  @Test
  void theAnswerForAnEarlierJournalDoesNotActivateTheNextOne() {
    journal.ledger.demand();
    Operation earlier = begin();
    journal.onLeaseLost(false);
    answer(earlier);
    assertThat(journal.isActive()).isFalse();
  }

  @Test
  void noCommandIsSafeBehindOneThatIsMissingInTheFiles() {
    full = true;
    assertThat(journal.add(COMMAND)).isFalse();
    full = false;
    assertThat(journal.add(COMMAND)).isFalse();
    answer(begin());
    assertThat(journal.add(COMMAND)).isTrue();
  }
}
