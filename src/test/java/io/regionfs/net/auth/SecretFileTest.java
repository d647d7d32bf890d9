package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.Base64;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretFileTest {
  private static final String ONE = "0123456789abcdef".repeat(4);
  private static final String OTHER = "fedcba9876543210".repeat(4);

  private Path file;

  @BeforeEach
  void make(@TempDir Path directory) throws IOException {
    file = directory.resolve("secret");
    SecretFile.create(file);
  }

  private void has(String text, Charset charset) throws IOException {
    Files.write(file, text.getBytes(charset));
  }

  private void isRefused(String why) {
    assertThatIOException().isThrownBy(() -> ClusterSecret.in(file)).withMessageContaining(why);
  }

  @Test
  void onlyTheOwnerCanReadANewSecret() throws IOException {
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    assertThat(SecretFile.read(file).own()).hasSize(1);
    assertThat(SecretFile.read(file).own().get(0)).hasSize(32);
  }

  @Test
  void aSecretInUseIsNotOverwritten() throws IOException {
    byte[] before = SecretFile.read(file).own().get(0);
    assertThatIOException()
        .isThrownBy(() -> SecretFile.create(file))
        .withMessageContaining("exists");
    assertThat(SecretFile.read(file).own().get(0)).isEqualTo(before);
  }

  @Test
  void aFileThatOthersCanReadIsRefused() throws IOException {
    for (String mode : new String[] {"rw-r-----", "rw----r--", "rw--w----"}) {
      Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
      isRefused("chmod 600");
    }
  }

  @Test
  void itIsReadHoweverAnEditorSavesIt() throws IOException {
    has(ONE, StandardCharsets.UTF_8);
    byte[] bare = SecretFile.read(file).own().get(0);
    for (String text :
        new String[] {
          ONE + "\n\n",
          Base64.getEncoder().encodeToString(bare) + "\n",
          "\ufeff" + ONE + "\r\n",
          "# old\r\n\r\n  " + ONE.toUpperCase(java.util.Locale.ROOT) + " \t\r\n",
          "\ufeff# mine\r" + ONE
        }) {
      has(text, StandardCharsets.UTF_8);
      assertThat(SecretFile.read(file).own()).hasSize(1).first().isEqualTo(bare);
    }
    has("\ufeff" + ONE + "\r\n", StandardCharsets.UTF_16LE);
    assertThat(SecretFile.read(file).own()).hasSize(1).first().isEqualTo(bare);
  }

  @Test
  void whatIsNoSecretIsNamed() throws IOException {
    has("", StandardCharsets.UTF_8);
    isRefused("0 secrets");
    has("# comment\n" + ONE.substring(1) + "\n", StandardCharsets.UTF_8);
    isRefused("line 2");
    has(Base64.getEncoder().encodeToString(new byte[31]), StandardCharsets.UTF_8);
    isRefused("32 bytes in base64");
    has("password\n", StandardCharsets.UTF_8);
    isRefused("64 hexadecimal digits");
    has((ONE + "\n").repeat(5), StandardCharsets.UTF_8);
    isRefused("5 secrets");
    Files.delete(file);
    isRefused("regionfs secret new");
    Files.createDirectory(file);
    isRefused("regular file");
  }

  @Test
  void aChangedFileIsReadAgainAndABrokenOneChangesNothing() throws IOException {
    has(ONE, StandardCharsets.UTF_8);
    ClusterSecret secret = ClusterSecret.in(file);
    byte[] one = secret.known().own().get(0);
    has(OTHER + "\n" + ONE + "\n", StandardCharsets.UTF_8);
    assertThat(secret.known().own()).hasSize(2);
    assertThat(secret.known().own().get(1)).isEqualTo(one);
    has(OTHER.substring(1), StandardCharsets.UTF_8);
    assertThat(secret.known().own()).hasSize(2);
    Files.delete(file);
    assertThat(secret.known().own()).hasSize(2);
  }

  @Test
  void readOnlyHostsGetAFileOfTheirOwn() throws IOException {
    has(ONE + "\n" + OTHER, StandardCharsets.US_ASCII);
    Path readers = file.resolveSibling("readers");
    SecretFile.createForReadOnlyHosts(file, readers);
    assertThat(Files.readString(readers)).doesNotContain(ONE, OTHER);
    KnownSecrets known = SecretFile.read(readers);
    assertThat(known.isOfReadOnlyHost()).isTrue();
    assertThat(known.own())
        .usingElementComparator(Arrays::compare)
        .isEqualTo(SecretFile.read(file).ofReadOnlyHosts());
    assertThatIOException()
        .isThrownBy(() -> SecretFile.createForReadOnlyHosts(readers, file))
        .withMessageContaining("copy it");
    has(ONE + "\n" + "read-only " + OTHER, StandardCharsets.US_ASCII);
    isRefused("two kinds");
  }
}
