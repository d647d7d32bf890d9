package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.cli.meta.MetaCommand;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.daemon.state.SecretNote;
import io.regionfs.net.auth.DefaultSecret;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The replicas; {@code DefaultSecretIT} has the mounts. No replica is started. */
class SecretDecisionTest {
  private static final String PEERS = "--peers=1=192.0.2.1,2=192.0.2.2,3=192.0.2.3";
  private static final String[] FIRST = {"--id=1", "--listen=192.0.2.1", PEERS};
  private static final String[] SECOND = {"--id=2", "--listen=192.0.2.2", PEERS};

  @TempDir private Path state = Path.of("");
  @TempDir private Path config = Path.of("");

  private SecretChoice theDefault() {
    return SecretChoice.of(config.resolve("secret"));
  }

  /**
   * @param cluster empty: the state is new
   */
  private SecretChoice decide(String cluster, String[] replica, String... more) throws Exception {
    List<String> words = new ArrayList<>(List.of("meta", "--state-dir=" + state));
    words.addAll(List.of(replica));
    words.addAll(List.of(more));
    DefaultSecret defaults = DefaultSecret.of(Map.of("REGIONFS_CONFIG_DIR", config.toString()));
    return new SecretDecision(defaults, Duration.ZERO)
        .ofReplica(MetaCommand.parse(words), new MetaReplicaIdentity(1, "", 1, cluster, List.of()));
  }

  @Test
  void onlyTheFirstOfSeveralHostsMakesIt() throws Exception {
    assertThatThrownBy(() -> decide("", SECOND)).hasMessageContainingAll("scp -p", "secret new");
    assertThatThrownBy(() -> decide("", FIRST, "--rejoin")).hasMessageContaining("scp -p");
    assertThat(decide("", FIRST, "--join")).isEqualTo(SecretChoice.UNSAID);
    assertThat(decide("", FIRST, "--no-secret")).isEqualTo(SecretChoice.NONE);
    assertThat(config).isEmptyDirectory();
    assertThat(decide("", FIRST)).isEqualTo(theDefault());
    assertThat(decide("", SECOND)).isEqualTo(theDefault());
    assertThat(decide("", SECOND, "--join")).isEqualTo(theDefault());
  }

  @Test
  void replicasOfOneHostStartInAnyOrder() throws Exception {
    String[] second = {
      "--id=2", "--listen=127.0.0.1:20", "--peers=1=127.0.0.1:10,2=127.0.0.1:20,3=127.0.0.1:30"
    };
    assertThat(decide("", second)).isEqualTo(theDefault());
  }

  @Test
  void aMemberStaysAsItsClusterIs() throws Exception {
    new SecretNote(state).keep(true);
    assertThatThrownBy(() -> decide("old", FIRST)).hasMessageContainingAll("has a secret", "copy");
    assertThat(decide("", FIRST)).isEqualTo(theDefault());
    assertThat(decide("old", FIRST)).isEqualTo(theDefault());
    new SecretNote(state).keep(false);
    assertThat(decide("old", FIRST)).isEqualTo(SecretChoice.UNSAID);
  }
}
