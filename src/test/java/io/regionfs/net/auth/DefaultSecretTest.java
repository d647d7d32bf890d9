package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.UserLabel;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DefaultSecretTest {
  private static final UserLabel SELF = UserLabel.of(Processes.ownUser());
  private static final UserLabel OTHER = new UserLabel(54321, "54321");

  @TempDir private Path directory = Path.of("");

  private static String fileOf(UserLabel user, Map<String, String> environment) {
    return DefaultSecret.of(user, environment).file().toString();
  }

  @Test
  void eachUserHasAFile() {
    assertThat(fileOf(OTHER, Map.of("HOME", "/h"))).isEqualTo("/h/.config/regionfs/secret");
    assertThat(fileOf(OTHER, Map.of("HOME", "/h", "XDG_CONFIG_HOME", "/x")))
        .isEqualTo("/x/regionfs/secret");
    assertThat(fileOf(OTHER, Map.of("HOME", "/h", "REGIONFS_CONFIG_DIR", "/c")))
        .isEqualTo("/c/secret");
    assertThat(fileOf(OTHER, Map.of("HOME", "", "XDG_CONFIG_HOME", "relative")))
        .isEqualTo("/var/tmp/regionfs-secret-54321");
  }

  @Test
  void theVariablesOfAnotherUserAreIgnored() {
    String foreign = directory.toString();
    assertThat(
            fileOf(
                OTHER,
                Map.of("HOME", "/h", "XDG_CONFIG_HOME", foreign, "REGIONFS_CONFIG_DIR", foreign)))
        .isEqualTo("/h/.config/regionfs/secret");
  }

  @Test
  void foundersThatRaceGetOneWholeSecret() throws Exception {
    int founders = 8;
    DefaultSecret secret = new DefaultSecret(SELF, directory.resolve("a/b/secret"), List.of());
    CyclicBarrier start = new CyclicBarrier(founders);
    Callable<String> found =
        () -> {
          start.await();
          Path file = secret.findOrMake();
          SecretFile.check(file);
          return Files.readString(file);
        };
    Set<String> contents = new HashSet<>();
    ExecutorService threads = Executors.newFixedThreadPool(founders);
    try {
      for (Future<String> one : threads.invokeAll(Collections.nCopies(founders, found))) {
        contents.add(one.get());
      }
    } finally {
      threads.shutdown();
    }
    assertThat(contents).hasSize(1);
    assertThat(directory.resolve("a/b").toFile().list()).containsExactly("secret");
    assertThat(Files.getPosixFilePermissions(directory.resolve("a/b")))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  void withoutAUsableHomeASubstituteIsMadeAndFound() throws IOException {
    Path unusable = Files.createFile(directory.resolve("home")).resolve("regionfs/secret");
    Path substitute = directory.resolve("substitute");
    DefaultSecret secret = new DefaultSecret(SELF, unusable, List.of(substitute));
    assertThat(secret.find()).isEmpty();
    assertThat(secret.findOrMake()).isEqualTo(substitute);
    assertThat(secret.find()).contains(substitute);
    assertThatThrownBy(() -> new DefaultSecret(SELF, unusable, List.of()).findOrMake())
        .hasMessageContainingAll(unusable.toString(), "REGIONFS_CONFIG_DIR");
  }

  @Test
  void aHomeThatIsBackGetsTheSecretOfTheSubstitute() throws IOException {
    Path substitute = directory.resolve("substitute");
    SecretFile.create(substitute);
    Path file = directory.resolve("home/secret");
    assertThat(new DefaultSecret(SELF, file, List.of(substitute)).findOrMake())
        .isEqualTo(file)
        .hasSameBinaryContentAs(substitute);
    SecretFile.check(file);
  }

  @Test
  void aSubstituteOfAnotherUserIsNeverUsed() throws IOException {
    Path planted = directory.resolve("planted");
    SecretFile.create(planted);
    assertThat(new DefaultSecret(OTHER, planted, List.of(planted)).find()).isEmpty();
  }
}
