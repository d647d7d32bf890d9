package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class BoundedMapTest {
  @Test
  void anLruMapDropsTheLeastRecentlyUsedKey() {
    Map<String, Integer> map = BoundedMap.lru(2);
    map.put("a", 1);
    map.put("b", 2);
    assertThat(map.get("a")).isEqualTo(1);
    assertThat(map.containsKey("b")).isTrue();
    map.put("c", 3);
    assertThat(map.keySet()).containsExactly("a", "c");
  }

  @Test
  void aFifoMapDropsTheFirstKeyAlthoughItWasUsed() {
    Map<String, Integer> map = BoundedMap.fifo(2);
    map.put("a", 1);
    map.put("b", 2);
    map.put("a", 3);
    map.put("c", 4);
    assertThat(map.keySet()).containsExactly("b", "c");
  }

  @Test
  void eachWayToAddAKeyKeepsTheBound() {
    Map<String, Integer> map = BoundedMap.lru(1);
    map.put("a", 1);
    map.computeIfAbsent("b", key -> 2);
    assertThat(map).containsOnlyKeys("b");
    map.merge("c", 3, Integer::sum);
    assertThat(map).containsOnlyKeys("c");

    Set<String> set = BoundedMap.fifoSet(2);
    set.addAll(List.of("a", "b", "a", "c"));
    assertThat(set).containsExactly("b", "c");
  }
}
