package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RetainedHistoryTest {
  private String answer = "{}";
  private final RetainedHistory history =
      new RetainedHistory(
          new WebPage.Source() {
            @Override
            public String now() {
              return "{}";
            }

            @Override
            public String history() {
              return answer;
            }
          });

  private String after(String json) {
    answer = json.replace('\'', '"');
    history.collect();
    return history.history().replace('"', '\'');
  }

  @Test
  void aFailedHostStaysForAnHour() {
    after("{'a':{'time':[10]},'b':{'time':[10]}}");
    assertThat(after("{'a':{'time':[11,21]}}"))
        .isEqualTo("{'a':{'time':[11,21]},'b':{'time':[10]}}");
    assertThat(after("{'a':{'time':[3615]}}")).isEqualTo("{'a':{'time':[21,3615]}}");
  }

  @Test
  void aRestartedHostKeepsItsEarlierSamples() {
    after("{'a':{'time':[10,20],'reads':[0.5,200]}}");
    assertThat(after("{'a':{'time':[60],'reads':[3.0]}}"))
        .isEqualTo("{'a':{'time':[10,20,60],'reads':[0.5,200,3.0]}}");
  }
}
