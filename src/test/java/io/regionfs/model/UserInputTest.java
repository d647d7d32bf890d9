package io.regionfs.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class UserInputTest {
  @Test
  void readsSizes() {
    assertThat(UserInput.size("4096")).isEqualTo(4096);
    assertThat(UserInput.size("512M")).isEqualTo(512L << 20);
    assertThat(UserInput.size("4g")).isEqualTo(4L << 30);
    assertThat(UserInput.size("1.5 GiB")).isEqualTo(3L << 29);
    assertThat(UserInput.size("1T")).isEqualTo(1L << 40);
    assertThat(UserInput.size("7P")).isEqualTo(7L << 50);
  }

  @Test
  void refusesWhatIsNoSize() {
    for (String text : new String[] {"", "0", "-1", "G", "4X", "1e9", "4 4", "9999999P", "0.1"}) {
      assertThatThrownBy(() -> UserInput.size(text))
          .as(text)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("'" + text + "'");
    }
  }

  @Test
  void whatToolsLeaveAroundAValueDoesNotCount() {
    for (String form : List.of("%s\n", " %s\r\n", "%s\0", "\ufeff%s", "\u00a0%s\t")) {
      assertThat(UserInput.size(form.formatted("64k"))).isEqualTo(64 << 10);
      assertThat(UserInput.truth(form.formatted("On"))).contains(true);
      assertThat(UserInput.replicas(form.formatted("2"))).isEqualTo(2);
      assertThat(UserInput.seconds("timeout", form.formatted("30s"))).isEqualTo(30);
      assertThat(UserInput.hostName(form.formatted("beta"), List.of("Beta"))).isEqualTo("Beta");
    }
  }

  @Test
  void aSettingIsOnOrOffOrRefused() {
    assertThat(List.of("yes", "TRUE", "on", "1")).allMatch(text -> UserInput.isOn("x", text));
    assertThat(List.of("No", "false", "off", "0", "")).noneMatch(text -> UserInput.isOn("x", text));
    assertThatThrownBy(() -> UserInput.isOn("x", "ja")).hasMessage("x must be yes or no, not 'ja'");
  }

  @Test
  void ofHostsThatDifferInCaseAloneNoneIsGuessed() {
    List<String> hosts = List.of("Beta", "BETA");
    assertThat(UserInput.hostName("BETA", hosts)).isEqualTo("BETA");
    assertThat(UserInput.hostName("beta", hosts)).isNotIn(hosts);
  }

  @Test
  void aSizeMayBeAPercentage() {
    assertThat(UserInput.size("50%", () -> 4096)).isEqualTo(2048);
    assertThat(UserInput.size(" 12.5 %\n", () -> 4096)).isEqualTo(512);
    assertThat(UserInput.size("100%", () -> Long.MAX_VALUE)).isEqualTo(Long.MAX_VALUE);
    assertThat(UserInput.size("1K", () -> 0)).isEqualTo(1024);
    for (String text : List.of("%", "0%", "101%", "-5%", "5G%", "50%%", "0.001%")) {
      assertThatThrownBy(() -> UserInput.size(text, () -> 4096))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("'" + text + "'");
    }
  }
}
