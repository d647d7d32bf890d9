package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import com.ibm.disni.util.DiSNILogger;
import org.junit.jupiter.api.Test;
import org.slf4j.helpers.NOPLogger;

class DisniStandInsTest {
  /** Else a program that logs at INFO has several lines about each connection in its log. */
  @Test
  void disniLogsNothing() throws IllegalAccessException {
    DisniStandIns.define();
    assertThat(DiSNILogger.getLogger()).isSameAs(NOPLogger.NOP_LOGGER);
  }
}
