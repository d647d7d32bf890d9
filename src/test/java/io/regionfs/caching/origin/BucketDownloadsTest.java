package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.MockBucket;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class BucketDownloadsTest {
  private static final int STEP = 1 << 20;

  private final MockBucket server = new MockBucket();
  private final byte[] bytes = new byte[4 * STEP];
  private final byte[] got = new byte[bytes.length];
  private final CacheRecord cache;
  private final BucketOrigin origin;
  private final Origin.File file;

  BucketDownloadsTest() throws IOException {
    new Random(1).nextBytes(bytes);
    server.objects.put("a", bytes);
    CacheRecord.Builder record = CacheRecord.newBuilder().setOrigin("s3://data");
    record.getBucketBuilder().setUrl(server.endpoint().url()).setRegion("test-1").setProxy("");
    cache = record.build();
    origin =
        new BucketOrigin(
            SystemEnvironment.ofProcess(),
            ReadableBucket.Clients.S3,
            cache,
            () -> new AccessKeys("id", "secret", ""));
    OriginTree tree = origin.tree(cache);
    tree.load("a");
    file =
        new Origin.File(
            InodeId.ROOT,
            "a",
            OriginFileVersion.of(
                Objects.requireNonNull(tree.find("", List.of("a"), any -> true).get("a")).stat()),
            FileIdentity.NONE,
            Instant.EPOCH);
  }

  @AfterEach
  void close() {
    origin.close();
    server.close();
  }

  /** Returns the errno, or 0. */
  private int read(int offset, boolean hasty) {
    OriginRead range =
        OriginRead.newBuilder()
            .setOffset(offset)
            .setLength(STEP)
            .setUntil(bytes.length)
            .setSilenceMillis(600_000)
            .setHasty(hasty)
            .build();
    try {
      assertThat(
              origin.read(
                  cache,
                  file,
                  range,
                  (address, count) -> RawMemory.get(address, got, offset, count)))
          .isTrue();
      return 0;
    } catch (FsException e) {
      return e.errno().code();
    }
  }

  @Test
  void repeatedAndFollowingCallsShareOneRequest() throws Exception {
    CountDownLatch answer = new CountDownLatch(1);
    server.rule =
        call -> {
          answer.await();
          return false;
        };
    assertThat(List.of(read(0, true), read(0, true))).containsOnly(Errno.EBUSY.code());
    answer.countDown();
    for (int offset : List.of(0, STEP, 2 * STEP, 3 * STEP)) {
      Polling.awaitPassed(() -> assertThat(read(offset, true)).isZero());
    }
    assertThat(got).isEqualTo(bytes);
    assertThat(server.gets).containsExactly(bytes.length);
  }

  @Test
  void afterAFailureOnlyAProbeAndCallersWithoutAnotherHostWait() throws Exception {
    server.rule = call -> server.refuse(call, 503, "SlowDown");
    assertThatThrownBy(() -> origin.check(cache)).hasMessageContaining("SlowDown");
    CountDownLatch answer = new CountDownLatch(1);
    server.rule =
        call -> {
          answer.await();
          return false;
        };
    assertThat(read(0, true)).isEqualTo(Errno.EAGAIN.code());
    assertThat(read(STEP, false)).isEqualTo(Errno.EBUSY.code());
    answer.countDown();
    Polling.awaitPassed(() -> assertThat(read(0, true)).isZero());
  }

  @Test
  void anAnswerWithoutAnEtagIsNoNewVersion() throws Exception {
    server.rule =
        call -> {
          call.getResponseHeaders()
              .set("Content-Range", "bytes 0-" + (bytes.length - 1) + "/" + bytes.length);
          call.sendResponseHeaders(206, bytes.length);
          call.getResponseBody().write(bytes);
          call.close();
          return true;
        };
    Polling.awaitPassed(() -> assertThat(read(0, true)).isEqualTo(Errno.ENXIO.code()));
  }
}
