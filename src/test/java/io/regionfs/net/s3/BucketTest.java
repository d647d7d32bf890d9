package io.regionfs.net.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The client against a real server, over HTTPS. */
@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BucketTest {
  private S3Server server;
  private Bucket bucket;

  @BeforeAll
  void start(@TempDir Path directory) throws IOException {
    server = S3Server.startWithTls(directory);
    var _ = server.createBucket("data");
    bucket = server.open("s3://data/pre fix");
  }

  @AfterAll
  void stop() {
    if (server != null) {
      server.close();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 256 << 10, (20 << 20) + 1})
  void anUploadIsListedReadAndDeleted(int size) throws IOException {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    String key = "up/ä +%41&?#\u0001";
    bucket.upload(key, size, (into, position) -> into.put(bytes, (int) position, into.remaining()));
    assertThat(bucket.list("up/", null).objects())
        .extracting(StoredObject::key)
        .containsExactly(key);
    try (InputStream stored = bucket.open(key)) {
      assertThat(Arrays.mismatch(stored.readAllBytes(), bytes)).isEqualTo(-1);
    }
    bucket.delete(key);
    assertThatThrownBy(() -> bucket.open(key)).hasMessageContaining("does not exist");
  }

  @Test
  void onlyTheFirstConditionalPutCounts() throws IOException {
    assertThat(bucket.putIfAbsent("once", ByteBuffer.allocate(3))).isTrue();
    assertThat(bucket.putIfAbsent("once", ByteBuffer.allocate(3))).isFalse();
  }

  @Test
  void aFailedUploadIsAborted() throws IOException {
    IOException failure = new IOException("lost");
    Bucket.Source failing =
        (into, position) -> {
          assertThat(bucket.uploads("a+b %41"))
              .extracting(Bucket.Upload::key)
              .containsExactly("a+b %41");
          throw failure;
        };
    assertThatThrownBy(() -> bucket.upload("a+b %41", 1 << 30, failing)).isSameAs(failure);
    assertThat(bucket.uploads("a+b %41")).isEmpty();
  }

  @Test
  void wrongSettingsAreExplained() throws IOException {
    Endpoint right = server.access();
    assertRefused(right, new AccessKeys("other", "x", ""), "does not know the access key");
    assertRefused(right, new AccessKeys(S3Server.KEYS.id(), "x", ""), "secret key is wrong");
    assertRefused(right, new AccessKeys("a\nb", "x", ""), "stray characters");
    assertRefused(right, AccessKeys.NONE, "access is denied");
    assertRefused(right.inRegion("other"), S3Server.KEYS, "use --region " + S3Server.REGION);
    assertRefused(
        new Endpoint(right.url(), right.region(), false, Authorities.PUBLIC),
        S3Server.KEYS,
        "--ca-bundle");
    assertRefused(
        new Endpoint(
            right.url().replace("127.0.0.1", "localhost"),
            right.region(),
            false,
            right.authorities()),
        S3Server.KEYS,
        "host name");
    assertThat(
            ReadableBucket.Clients.S3.probe(
                bucket.address(), right.inRegion("other"), () -> S3Server.KEYS, true))
        .isEqualTo(right);
  }

  private void assertRefused(Endpoint endpoint, AccessKeys keys, String remedy) {
    try (Bucket wrong = new Bucket(bucket.address(), endpoint, () -> keys)) {
      assertThatThrownBy(() -> wrong.withPatience(Duration.ZERO).list("", null))
          .isInstanceOf(BucketException.class)
          .hasMessageContaining(remedy);
    }
  }
}
