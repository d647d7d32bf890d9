package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UserInputTest {
  @Test
  void readsSizes() {
    assertThat(UserInput.size("4096")).isEqualTo(4096);
    assertThat(UserInput.size("512M")).isEqualTo(512L << 20);
    assertThat(UserInput.size("4g")).isEqualTo(4L << 30);
    assertThat(UserInput.size("1.5 GiB")).isEqualTo(3L << 29);
    assertThat(UserInput.size("32Mi")).isEqualTo(32L << 20);
    assertThat(UserInput.size(".5Gi")).isEqualTo(512L << 20);
    assertThat(UserInput.size("100 bytes")).isEqualTo(100);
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

  @Test
  void littleMemoryNeedsAUnit() {
    assertThatThrownBy(() -> UserInput.memory("64", () -> 0))
        .hasMessageContainingAll("64 B", "64M");
    assertThatThrownBy(() -> UserInput.memory("64000", () -> 0)).hasMessageContaining("add a unit");
    assertThat(UserInput.memory("64K", () -> 0)).isEqualTo(64 << 10);
    assertThat(UserInput.memory("1048576", () -> 0)).isEqualTo(1 << 20);
  }

  @Test
  void readsTimes() {
    for (String text :
        List.of(
            "5400", "90m", "1.5H", "1h30m", "1H 30M", "1 hour, 30 minutes", "1:30:00", "PT1H30M")) {
      assertThat(UserInput.seconds("x", text)).as(text).isEqualTo(5400);
    }
    for (String text : List.of("7 days", "1w", "7-00:00:00", "P7D")) {
      assertThat(UserInput.seconds("x", text)).as(text).isEqualTo(7 * 86_400);
    }
    assertThat(UserInput.time("x", "1500", ChronoUnit.MILLIS)).hasMillis(1500);
    assertThat(UserInput.time("x", "1.5s", ChronoUnit.MILLIS)).hasMillis(1500);
  }

  @Test
  void refusesTimesThatAreWrongOrAmbiguous() {
    assertThatThrownBy(() -> UserInput.seconds("ttl", "1M")).hasMessageContaining("months");
    for (String text :
        List.of(
            "",
            "h",
            "-5",
            "1h30",
            "30m1h",
            "1:30",
            "1,5h",
            "1h,",
            "1y",
            "P1M",
            "0.5",
            "999999999999999999w")) {
      assertThatThrownBy(() -> UserInput.seconds("ttl", text))
          .as(text)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageStartingWith("ttl '" + text + "'");
    }
  }

  @Test
  void readsPaths(@TempDir Path home) throws IOException {
    Path secret = Files.createFile(home.resolve("secret"));
    Path blank = Files.createFile(home.resolve("secret "));
    for (String text : List.of("~/secret", " ~/secret\n", secret + "\r", secret + "\0")) {
      assertThat(UserInput.path(text, home.toString())).isEqualTo(secret);
    }
    assertThat(UserInput.path(blank.toString(), "/")).isEqualTo(blank);
    assertThat(UserInput.path("~/new \r\n", home.toString())).isEqualTo(home.resolve("new "));
    assertThat(UserInput.path("~backup", "/")).isEqualTo(Path.of("~backup"));
    assertThatThrownBy(() -> UserInput.path("")).hasMessageContaining("empty");
  }
}
