package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EnvelopesTest {
  @Test
  void onlyHostsWithTheFullSecretOpenAnEnvelope(@TempDir Path here) throws IOException {
    SecretFile.create(here.resolve("own"));
    SecretFile.create(here.resolve("other"));
    SecretFile.createForReadOnlyHosts(here.resolve("own"), here.resolve("reader"));
    ClusterSecret own = ClusterSecret.in(here.resolve("own"));
    byte[] message = "the secret key".getBytes(StandardCharsets.US_ASCII);
    byte[] envelope = Envelopes.encrypt(own, message);

    assertThat(new String(envelope, StandardCharsets.ISO_8859_1)).doesNotContain("secret key");
    assertThat(Envelopes.decrypt(own, envelope).orElseThrow()).isEqualTo(message);
    assertThat(Envelopes.decrypt(ClusterSecret.in(here.resolve("other")), envelope)).isEmpty();
    assertThat(Envelopes.decrypt(ClusterSecret.in(here.resolve("reader")), envelope)).isEmpty();
    assertThat(Envelopes.decrypt(ClusterSecret.none(), envelope)).isEmpty();
    envelope[20] ^= 1;
    assertThat(Envelopes.decrypt(own, envelope)).isEmpty();
  }
}
