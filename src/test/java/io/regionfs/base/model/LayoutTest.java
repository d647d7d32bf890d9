package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.ReplicaSet.Role;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LayoutTest {
  private static final NodeId A = new NodeId(1);
  private static final NodeId B = new NodeId(2);
  private static final NodeId C = new NodeId(3);

  /** Two stripes of 4 bytes, one part from 10 on, and three stripes from 13 on. */
  private static final Layout GROWN =
      Layout.striped(4, List.of(A, B))
          .withComponent(10, List.of(C))
          .withComponent(13, List.of(new NodeId(4), new NodeId(5), new NodeId(6)));

  private static final String PARTS = "0000111100222333444455553333444455553333";

  @Test
  void everyOffsetBelongsToOnePart() {
    for (int offset = 0; offset < 28; offset++) {
      char part = PARTS.charAt(offset);
      long end =
          IntStream.range(offset, 40).filter(at -> PARTS.charAt(at) != part).min().orElseThrow();
      assertThat(GROWN.partAt(offset)).as("part at %d", offset).isEqualTo(part - '0');
      assertThat(GROWN.runEnd(offset)).as("end from %d", offset).isEqualTo(end);
      for (int other = 0; other < GROWN.parts().size(); other++) {
        assertThat(GROWN.nextOffsetIn(other, offset))
            .as("part %d from %d", other, offset)
            .isEqualTo(PARTS.indexOf('0' + other, offset));
        int digit = '0' + other;
        assertThat(GROWN.bytesIn(other, offset))
            .as("part %d below %d", other, offset)
            .isEqualTo(PARTS.chars().limit(offset).filter(one -> one == digit).count());
      }
    }
  }

  @Test
  void theLargestOffsetsDoNotOverflow() {
    long last = Long.MAX_VALUE - 1;
    assertThat(Layout.plain(A).runEnd(0)).isEqualTo(Long.MAX_VALUE);
    assertThat(GROWN.runEnd(last)).isEqualTo(Long.MAX_VALUE);
    for (int part = 0; part < GROWN.parts().size(); part++) {
      assertThat(GROWN.nextOffsetIn(part, last)).isEqualTo(part == GROWN.partAt(last) ? last : -1);
    }
  }

  @Test
  void componentsAreDroppedWholeAndTheFirstStays() {
    assertThat(GROWN.withoutPartsFrom(14)).isEqualTo(GROWN);
    assertThat(GROWN.withoutPartsFrom(13).primaries()).containsExactly(A, B, C);
    assertThat(GROWN.withoutPartsFrom(0).primaries()).containsExactly(A, B);
  }

  @Test
  void aMigrationAddsSyncsPromotesAndDrops() {
    ReplicaSet added = ReplicaSet.of(A).withSyncing(B);
    assertThat(added.roleOf(B)).isEqualTo(Role.SYNCING);
    assertThat(added.upToDate()).containsExactly(A);
    ReplicaSet promoted = added.withInSync(B).promote(B);
    assertThat(promoted.hosts()).containsExactly(B, A);
    assertThat(promoted.roleOf(A)).isEqualTo(Role.IN_SYNC);
    assertThat(promoted.without(A)).isEqualTo(ReplicaSet.of(B));
  }

  @Test
  void aHostHasOnePartAndOneRole() {
    Layout layout = Layout.striped(4, List.of(A, B)).withPart(1, ReplicaSet.of(B).withInSync(C));
    assertThat(layout.partOf(C)).isEqualTo(1);
    assertThat(layout.roleOf(C)).isEqualTo(Role.IN_SYNC);
    assertThat(layout.roleOf(new NodeId(9))).isEqualTo(Role.NONE);
    assertThat(layout.hosts()).containsExactly(A, B, C);
  }
}
