package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Block;
import org.junit.jupiter.api.Test;

class CardsTest {
  @Test
  void cardsCoverARegionWithoutGapsAndEachIsSmallForItsOffset() {
    int last = Cards.at(Region.MAX_SIZE - 1);
    assertThat(last).isLessThan(Cards.BYTES);
    assertThat(Cards.startOf(Cards.ANY + 1)).isZero();
    assertThat(Cards.startOf(last + 1)).isEqualTo(Region.MAX_SIZE);
    for (int card = Cards.ANY + 1; card <= last; card++) {
      long start = Cards.startOf(card);
      long end = Cards.startOf(card + 1);
      assertThat(new int[] {Cards.at(start), Cards.at(end - 1)}).containsOnly(card);
      assertThat(end - start).isLessThanOrEqualTo(Math.max(Block.BYTES, start / 4096));
    }
  }
}
