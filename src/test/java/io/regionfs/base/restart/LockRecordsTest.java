package io.regionfs.base.restart;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.LockRanges;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LockRecordsTest {
  @Test
  void theNextProcessLearnsOfLossesAndPlaces() {
    LockRecords.Owner owner = new LockRecords.Owner(new InodeId(5), 1, false);
    LockRanges.Range range = new LockRanges.Range(0, 9, true);
    LockRecords.Wait wait = new LockRecords.Wait(owner, range, 3L << 40);
    try (RecordTable table = RecordTable.inMemory()) {
      LockRecords records = new LockRecords(table);
      records.taken(new LockRecords.Lock(7, owner, range, 100, false));
      records.lost(owner);
      var _ = records.waiting(wait);

      LockRecords next = new LockRecords(table);
      assertThat(next.inherited())
          .containsExactly(new LockRecords.Lock(7, owner, range, 100, true));
      assertThat(next.inheritedWaits()).containsExactly(wait);
    }
  }

  @Test
  void theRecordsAreTheHeldRangesAfterEachChange() {
    Random random = new Random(37);
    LockRecords.Owner owner = new LockRecords.Owner(new InodeId(5), 1, false);
    LockRanges held = new LockRanges();
    try (RecordTable table = RecordTable.inMemory()) {
      LockRecords records = new LockRecords(table);
      for (int i = 0; i < 2_000; i++) {
        long first = random.nextInt(40);
        long last = random.nextInt(30) == 0 ? Long.MAX_VALUE : first + random.nextInt(5);
        if (random.nextInt(3) == 0) {
          held.clear(first, last);
          records.releasing(owner, first, last);
        } else {
          LockRanges.Range range = new LockRanges.Range(first, last, random.nextBoolean());
          held.set(first, last, range.exclusive());
          records.taken(new LockRecords.Lock(7, owner, range, 100, false));
        }
        assertThat(
                new LockRecords(table).inherited().stream().map(LockRecords.Lock::range).toList())
            .containsExactlyInAnyOrderElementsOf(held.all());
      }
    }
  }
}
