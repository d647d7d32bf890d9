package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.testing.Polling;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Two jobs with one target. */
class ClaimTest extends PersistFixture {
  private static final Duration SHORT = Duration.ofMillis(60);

  @Test
  void aLiveWriterSharesItsTargetOnlyWithItsOwnDirectory() throws Exception {
    target = new HeapTarget();
    try (Claim first = new Claim(target, tree, SHORT);
        Claim other = new Claim(target, top, Claim.PATIENCE);
        Claim same = new Claim(target, tree, Claim.PATIENCE)) {
      first.announce();
      first.hold();
      assertThatThrownBy(() -> other.requireFree(any -> {}))
          .hasMessageContainingAll("another job", "process " + ProcessHandle.current().pid());
      same.requireFree(any -> {});
    }
    // An objection may cross the leaving of its newcomer.
    assertThat(target.list(TargetKeys.PLANS).keySet()).allMatch(key -> key.endsWith(".refused"));
  }

  @Test
  void aWriterThatWasTakenForDeadClaimsAgain() throws Exception {
    target = new HeapTarget();
    try (Claim stalled = new Claim(target, tree, SHORT)) {
      target.create(TargetKeys.PLANS + "other", new byte[0]);
      stalled.hold();
      Polling.await("its key", () -> target.list(TargetKeys.PLANS).toString().contains("writer-"));
    }
  }

  @Test
  void aDeadWriterBlocksNobody() throws Exception {
    new Claim(target, tree, SHORT).announce();
    try (Claim next = new Claim(target, top, SHORT)) {
      assertThat(target.list(TargetKeys.PLANS)).hasSize(1);
      next.requireFree(any -> {});
    }
    assertThat(target.list(TargetKeys.PLANS)).isEmpty();
  }
}
