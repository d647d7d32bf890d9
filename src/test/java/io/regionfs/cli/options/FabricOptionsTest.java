package io.regionfs.cli.options;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.verbs.device.DeviceName;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricRequest.Wish;
import io.regionfs.net.verbs.disni.Pinning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.ParameterException;

class FabricOptionsTest {
  @Command(name = "one")
  private static final class One {
    @Mixin private final FabricOptions fabric = new FabricOptions();
  }

  @TempDir private Path directory = Path.of("");

  private static FabricRequest parsed(String... words) {
    One one = new One();
    new CommandLine(one).setCaseInsensitiveEnumValuesAllowed(true).parseArgs(words);
    return one.fabric.request();
  }

  @Test
  void aProcessInTheBackgroundIsToldTheSame() {
    for (FabricRequest request :
        new FabricRequest[] {
          FabricRequest.auto(),
          FabricRequest.soft(),
          new FabricRequest(Wish.VERBS, null, Pinning.AUTO),
          new FabricRequest(Wish.AUTO, new DeviceName("siw0", 0), Pinning.AUTO),
          new FabricRequest(Wish.VERBS, new DeviceName("mlx5_1", 2), Pinning.AUTO)
        }) {
      assertThat(parsed(request.commandLine().toArray(String[]::new))).isEqualTo(request);
    }
  }

  @Test
  void namingADeviceIsToInsistOnIt() {
    assertThat(parsed().insists()).isFalse();
    assertThat(parsed("--fabric", "verbs").insists()).isTrue();
    assertThat(parsed("--rdma-device", "siw0").insists()).isTrue();
  }

  @Test
  void encryptionNeedsASecret() throws IOException {
    Path file = Secrets.file();
    FabricRequest request = parsed("--encrypt", "--secret-file", file.toString());
    assertThat(request.encrypts()).isTrue();
    assertThat(request.commandLine()).contains("--encrypt");
    assertThat(parsed("--secret-file", file.toString()).encrypts()).isFalse();
    assertThatThrownBy(() -> parsed("--encrypt", "--no-secret"))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining("leave out --no-secret");
    assertThatThrownBy(() -> parsed("--secret-file", file.toString(), "--no-secret"))
        .isInstanceOf(ParameterException.class)
        .hasMessageContaining("not both");
  }

  @Test
  void aMountIsAskedWithItsSecretUnlessAnotherIsGiven() throws IOException {
    Path ofMount = Secrets.file();
    HostMessages.ServiceAccess mount =
        new HostMessages.ServiceAccess(List.of(), ofMount.toString(), true, "SOFT", null);
    FabricOptions plain = new FabricOptions();
    plain.adopt(mount);
    assertThat(plain.secretFile()).isEqualTo(ofMount);
    assertThat(plain.request()).isEqualTo(FabricRequest.soft().encrypted(true));

    Path other = Files.copy(ofMount, directory.resolve("s"), StandardCopyOption.COPY_ATTRIBUTES);
    One one = new One();
    new CommandLine(one)
        .setCaseInsensitiveEnumValuesAllowed(true)
        .parseArgs("--secret-file", other.toString());
    one.fabric.adopt(mount);
    assertThat(one.fabric.secretFile()).isEqualTo(other);
  }

  @Test
  void aMountWithoutASecretIsAskedWithoutTheDefaultOne() {
    FabricOptions options = new FabricOptions();
    options.adopt(new HostMessages.ServiceAccess(List.of(), null, false, "SOFT", null));
    assertThat(options.secretChoice().declined()).isTrue();
  }

  @Test
  void contradictionsAreWrongUsage() {
    assertThatThrownBy(() -> parsed("--fabric", "soft", "--rdma-device", "siw0"))
        .isInstanceOf(ParameterException.class);
    assertThatThrownBy(() -> parsed("--rdma-device", "siw0:x"))
        .isInstanceOf(ParameterException.class);
  }

  @Test
  void aTrafficClassIsAByteAndIsHandedOn() {
    assertThat(parsed("--traffic-class", "106").commandLine())
        .containsSequence("--traffic-class", "106");
    assertThatThrownBy(() -> parsed("--traffic-class", "256")).hasMessageContaining("0 to 255");
  }
}
