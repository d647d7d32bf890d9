package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RingThreadsTest {
  @ParameterizedTest
  @CsvSource({"2, 64", "64, 16", "512, 8"})
  void manyQueuesShareTheThreads(int queues, int each) {
    assertThat(RingRequestLoop.threadsOfQueue(queues, 64)).isEqualTo(each);
  }
}
