package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.client.ClientOptions;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JoinSettingsTest {
  private static final ClusterAddress HERE = address("regionfs://127.0.0.1,127.0.0.2:7000/x");

  @TempDir private Path config = Path.of("");

  private static ClusterAddress address(String uri) {
    return ClusterAddress.of(URI.create(uri));
  }

  private ClientOptions options(Map<String, ?> settings) {
    return JoinSettings.of(HERE, settings, Map.of("REGIONFS_CONFIG_DIR", config.toString()));
  }

  @Test
  void theAuthorityNamesTheServices() {
    assertThat(HERE.services()).containsExactly("127.0.0.1:7470", "127.0.0.2:7000");
    assertThat(HERE.key()).isEqualTo(address("regionfs://127.0.0.2:7000,127.0.0.1:7470").key());
    assertThat(address("regionfs://[fd00::1]").services()).containsExactly("[fd00::1]:7470");
    assertThat(address("regionfs://%5Bfd00::1%5D,beta").services())
        .containsExactly("[fd00::1]:7470", "beta:7470");
    for (String wrong : List.of("regionfs:/x", "regionfs:x", "regionfs://a,,b", "http://a")) {
      assertThatThrownBy(() -> address(wrong))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void settingsMayBeText() {
    ClientOptions defaults = options(Map.of());
    assertThat(defaults.metadata()).hasSize(2);
    assertThat(defaults.secretFile()).isNull();
    assertThat(defaults.timeout()).isEqualTo(Duration.ofMinutes(1));
    ClientOptions text =
        options(
            Map.of(
                "secretFile",
                "/s",
                "encrypt",
                "true",
                "readOnly",
                "yes",
                "timeout",
                "5",
                "name",
                "me"));
    ClientOptions typed =
        options(
            Map.of(
                "secretFile",
                Path.of("/s"),
                "encrypt",
                true,
                "readOnly",
                true,
                "timeout",
                Duration.ofSeconds(5),
                "name",
                "me"));
    assertThat(text).isEqualTo(typed);
    assertThat(text.fabric().encrypts()).isTrue();
    assertThat(text.readOnly()).isTrue();
    assertThat(text.name()).isEqualTo("me");
  }

  @Test
  void theEnvironmentHasDefaults() {
    Map<String, String> environment =
        Map.of("REGIONFS_SECRET_FILE", "/e", "REGIONFS_ENCRYPT", "yes");
    ClientOptions options = JoinSettings.of(HERE, Map.of(), environment);
    assertThat(options.secretFile()).isEqualTo(Path.of("/e"));
    assertThat(options.fabric().encrypts()).isTrue();
    assertThat(JoinSettings.of(HERE, Map.of("encrypt", false), environment).fabric().encrypts())
        .isFalse();
  }

  @Test
  void theDefaultSecretIsUsedUnlessItIsDeclined() throws IOException {
    Path file = Files.createFile(config.resolve("secret"));
    assertThat(options(Map.of()).secretFile()).isEqualTo(file);
    assertThat(options(Map.of("noSecret", true)).secretFile()).isNull();
    Map<String, String> declining =
        Map.of("REGIONFS_CONFIG_DIR", config.toString(), "REGIONFS_NO_SECRET", "yes");
    assertThat(JoinSettings.of(HERE, Map.of(), declining).secretFile()).isNull();
    assertThat(JoinSettings.of(HERE, Map.of("secretFile", "/s"), declining).secretFile())
        .isEqualTo(Path.of("/s"));
    assertThatThrownBy(() -> options(Map.of("noSecret", true, "secretFile", "/s")))
        .hasMessageContaining("not both");
  }

  @Test
  void wrongSettingsAreExplained() {
    assertThatThrownBy(() -> options(Map.of("secret", "x")))
        .hasMessageContaining("there is no setting 'secret'")
        .hasMessageContaining("secretFile");
    assertThatThrownBy(() -> options(Map.of("timeout", "soon"))).hasMessageContaining("seconds");
    assertThatThrownBy(() -> options(Map.of("readOnly", "maybe"))).hasMessageContaining("maybe");
    assertThatThrownBy(() -> options(Map.of("encrypt", true))).hasMessageContaining("secretFile");
  }
}
