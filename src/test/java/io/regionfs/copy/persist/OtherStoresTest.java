package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.BucketAddress;
import io.regionfs.net.s3.MockBucket;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A {@link BucketTarget} on servers that differ from MinIO. */
@Tag("slow")
class OtherStoresTest {
  private final MockBucket server = new MockBucket();
  private final Bucket bucket =
      new Bucket(
          BucketAddress.parse("s3://runs"),
          server.endpoint(),
          () -> new AccessKeys("id", "secret", ""));
  private final List<String> warnings = new ArrayList<>();
  private final PersistTarget target = new BucketTarget(bucket, false, warnings::add);

  OtherStoresTest() throws IOException {}

  @AfterEach
  void close() {
    bucket.close();
    server.close();
  }

  @ParameterizedTest
  @CsvSource({"0,ignored", "501,NotImplemented", "400,InvalidArgument"})
  void withoutConditionalWritesTheUserHasToVouch(int status, String code) throws IOException {
    server.honoursConditions = false;
    server.rule =
        call ->
            status != 0
                && call.getRequestHeaders().containsKey("If-None-Match")
                && server.refuse(call, status, code);
    assertThatThrownBy(() -> target.create("key", new byte[1]))
        .hasMessageContainingAll("If-None-Match", "--single-writer");
    assertThat(server.objects).isEmpty();

    PersistTarget vouched = new BucketTarget(bucket, true, warnings::add);
    assertThat(vouched.create("key", new byte[1])).isTrue();
    assertThat(vouched.create("key", new byte[2])).isFalse();
    assertThat(server.objects.get("key")).hasSize(1);
  }

  @Test
  void uploadsThatMayNotBeListedAreOnlyAWarning() throws IOException {
    server.rule = call -> server.refuse(call, 403, "AccessDenied");
    target.abortWrite("one", 1 << 30);
    target.abortWrite("two", 1 << 30);
    assertThat(warnings).singleElement().asString().contains("AbortIncompleteMultipartUpload");
  }

  @Test
  void aBucketWithVersionsIsNamedWithTheRemedy() throws IOException {
    server.rule =
        call -> {
          call.getResponseHeaders().set("x-amz-delete-marker", "true");
          return false;
        };
    target.delete("one");
    assertThat(warnings).singleElement().asString().contains("NoncurrentVersionExpiration");
  }
}
