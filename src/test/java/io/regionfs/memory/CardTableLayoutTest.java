package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Block;
import org.junit.jupiter.api.Test;

class CardTableLayoutTest {
  @Test
  void cardsCoverARegionWithoutGapsAndEachIsSmallForItsOffset() {
    int last = CardTableLayout.at(Region.MAX_SIZE - 1);
    assertThat(last).isLessThan(CardTableLayout.BYTES);
    assertThat(CardTableLayout.startOf(CardTableLayout.ANY + 1)).isZero();
    assertThat(CardTableLayout.startOf(last + 1)).isEqualTo(Region.MAX_SIZE);
    for (int card = CardTableLayout.ANY + 1; card <= last; card++) {
      long start = CardTableLayout.startOf(card);
      long end = CardTableLayout.startOf(card + 1);
      assertThat(new int[] {CardTableLayout.at(start), CardTableLayout.at(end - 1)})
          .containsOnly(card);
      assertThat(end - start).isLessThanOrEqualTo(Math.max(Block.BYTES, start / 4096));
    }
  }
}
