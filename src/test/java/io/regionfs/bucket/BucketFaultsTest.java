package io.regionfs.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.bucket.MockBucket.Fault;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("slow")
class BucketFaultsTest {
  private final MockBucket server = new MockBucket();
  private final Bucket bucket =
      new Bucket(
          BucketAddress.parse("s3://data"),
          server.endpoint(),
          () -> new AccessKeys("id", "secret", "hidden"));
  private final byte[] bytes = new byte[100_000];
  private final ByteBuffer into = ByteBuffer.allocate(bytes.length);

  BucketFaultsTest() throws IOException {
    new Random(1).nextBytes(bytes);
    server.objects.put("a", bytes);
  }

  @AfterEach
  void close() {
    bucket.close();
    server.close();
  }

  @Test
  void aReadOutlastsRefusalsABrokenBodyAndAStall() throws IOException {
    server.faults.addAll(List.of(Fault.BUSY, Fault.BUSY, Fault.BROKEN_BODY, Fault.STALLED_BODY));
    assertThat(bucket.read("a", null, 0, into).size()).isEqualTo(bytes.length);
    assertThat(into.array()).isEqualTo(bytes);
    assertThat(server.signature).contains("Credential=id/").endsWith("hidden");
  }

  @Test
  void aResumedReadTakesNoOtherVersion() {
    server.faults.add(Fault.BROKEN_BODY);
    AccessKeys.Source replacing =
        () -> {
          server.objects.put("a", server.faults.isEmpty() ? new byte[bytes.length] : bytes);
          return AccessKeys.NONE;
        };
    try (Bucket racing = new Bucket(bucket.address(), server.endpoint(), replacing)) {
      assertThatThrownBy(() -> racing.read("a", null, 0, into))
          .hasMessage("s3://data/a: it has changed");
    }
    assertThat(server.signature).isEqualTo("null null");
  }

  @ParameterizedTest
  @CsvSource({
    "NO_RANGES,ignores Range",
    "SKEWED_CLOCK,clocks",
    "EXPIRED_TOKEN,renew",
    "BUSY,SlowDown"
  })
  void aFailureNamesItsCauseAndNoSecret(Fault fault, String cause) {
    server.faults.add(fault);
    assertThatThrownBy(() -> bucket.withPatience(Duration.ZERO).read("a", null, 1, into))
        .hasMessageContaining(cause)
        .hasMessageNotContaining("hidden")
        .hasNoCause();
    assertThat(into.position()).isZero();
  }

  @Test
  void aWebPageIsNoEmptyBucket() {
    server.faults.add(Fault.WEB_PAGE);
    assertThatThrownBy(() -> bucket.list("", null)).hasMessageContaining("no valid listing");
  }

  @Test
  void addressesWithKeysAreRefusedWithoutBeingRepeated() {
    assertThatThrownBy(() -> BucketAddress.parse("s3://id:hidden@data/x"))
        .hasMessageNotContaining("hidden");
    assertThatThrownBy(
            () -> new Endpoint("http://id:hidden@127.0.0.1", "x", false, Authorities.PUBLIC))
        .hasMessageNotContaining("hidden");
  }
}
