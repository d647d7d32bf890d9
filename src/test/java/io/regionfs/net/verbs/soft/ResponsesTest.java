package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Which acknowledgements wait for the next frame. */
class ResponsesTest {
  private final Responses responses = new Responses(4);

  @Test
  void thoseOfUnsignalledSendsWaitUntilOneIsSignalled() {
    responses.acknowledge(0, true);
    responses.acknowledge(1, true);
    assertThat(responses.mayWait()).isTrue();
    responses.acknowledge(2, false);
    responses.acknowledge(3, true);
    assertThat(responses.mayWait()).isFalse();
    assertThat(responses.oldest()).extracting("count").isEqualTo(4);
  }

  @Test
  void theyHoldNoOtherAnswerBack() {
    responses.acknowledge(0, true);
    var _ = responses.add(Wire.NOT_READY, 1);
    assertThat(responses.mayWait()).isFalse();
  }
}
