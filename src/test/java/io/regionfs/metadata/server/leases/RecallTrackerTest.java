package io.regionfs.metadata.server.leases;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SetAttributes;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The table of grants when it fills, and what follows from what, without calls or clocks. */
class RecallTrackerTest {
  private static final int NODE = 1;
  private static final long SECOND = 1_000_000_000L;

  private final GrantTable grants = new GrantTable(1600);
  private final Set<LeaseHolder> called = new HashSet<>();
  private final RecallTracker recalls =
      new RecallTracker(grants, Duration.ofSeconds(10), called::add);

  private PendingChange change(long inode) {
    Operation operation =
        Operation.newBuilder().setSetAttributes(SetAttributes.newBuilder().setInode(inode)).build();
    return Objects.requireNonNull(
        recalls.changed(
            CommandDescription.of(operation),
            Reply.getDefaultInstance(),
            List.of(inode),
            Request.getDefaultInstance(),
            0));
  }

  private LeaseHolder join() {
    recalls.joined(NODE, 0);
    return Objects.requireNonNull(recalls.grantee(NODE, 0));
  }

  @Test
  void aFullTableIsThinnedOutByRecalls() {
    LeaseHolder holder = join();
    for (long inode = 1; inode <= 1600; inode++) {
      assertThat(grants.add(inode, holder.number())).isTrue();
    }
    assertThat(grants.add(9999, holder.number())).isFalse();
    recalls.tick(0);
    assertThat(grants.size()).isEqualTo(1400);
    assertThat(called).containsExactly(holder);
    Set<Long> recalled = new HashSet<>(holder.nextRecall());
    assertThat(recalled).hasSize(200);
    long one = recalled.iterator().next();
    PendingChange hold = change(one);
    assertThat(hold.done()).isNotDone();
    recalls.answered(holder, 0);
    assertThat(hold.done()).isCompleted();
    assertThat(recalls.holdsNone()).isTrue();
    assertThat(recalls.isToBeCalled(holder)).isFalse();
  }

  @Test
  void aHoldEndsAfterThoseItBuildsOn() {
    LeaseHolder holder = join();
    grants.add(5, holder.number());
    PendingChange first = change(5);
    PendingChange second = change(5);
    assertThat(second).isNotSameAs(first);
    assertThat(recalls.holdOn(5)).isSameAs(second);
    holder.nextRecall();
    recalls.answered(holder, 0);
    assertThat(first.done()).isCompleted();
    assertThat(second.done()).isCompleted();
    assertThat(recalls.holdOn(5)).isNull();
  }

  @Test
  void whatGathersWhileARecallIsOnItsWayGoesWithTheNext() {
    LeaseHolder holder = join();
    grants.add(5, holder.number());
    grants.add(6, holder.number());
    PendingChange first = change(5);
    assertThat(holder.nextRecall()).containsExactly(5L);
    PendingChange second = change(6);
    recalls.answered(holder, 0);
    assertThat(first.done()).isCompleted();
    assertThat(second.done()).isNotDone();
    assertThat(holder.nextRecall()).containsExactly(6L);
    recalls.answered(holder, 0);
    assertThat(second.done()).isCompleted();
  }

  @Test
  void aNodeWhoseMembershipEndedIsWaitedForAsLongAsItMayRead() {
    LeaseHolder holder = join();
    grants.add(5, holder.number());
    recalls.ended(NODE);
    assertThat(recalls.grantee(NODE, 0)).isNull();
    PendingChange hold = change(5);
    recalls.tick(10 * SECOND);
    assertThat(hold.done()).isNotDone();
    recalls.tick(11 * SECOND);
    assertThat(hold.done()).isCompleted();
  }
}
