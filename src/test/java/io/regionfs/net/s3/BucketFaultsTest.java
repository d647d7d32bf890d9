package io.regionfs.net.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.threads.FlightWindow;
import io.regionfs.net.s3.MockBucket.Fault;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("slow")
class BucketFaultsTest {
  private static final RetryPolicy SHORT_AT_FIRST =
      new RetryPolicy(Duration.ofMillis(250), 10, Duration.ofMinutes(1));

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
    assertThat(bucket.withPatience(SHORT_AT_FIRST).read("a", null, 0, into).size())
        .isEqualTo(bytes.length);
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

  @ParameterizedTest
  @CsvSource({
    "true,false,silent for",
    "true,true,silent for",
    "false,false,SlowDown",
    "false,true,SlowDown"
  })
  void theUserHearsOfARequestThatGetsNowhere(boolean isSilent, boolean uploads, String cause)
      throws IOException {
    List<String> lines = new CopyOnWriteArrayList<>();
    CountDownLatch told = new CountDownLatch(2);
    server.rule =
        call -> {
          if (isSilent) {
            told.await();
          }
          return told.getCount() > 0 && server.refuse(call, 503, "SlowDown");
        };
    WaitNotices notices =
        new WaitNotices(
            line -> {
              lines.add(line);
              told.countDown();
            },
            Duration.ofMillis(300));
    try (Bucket watched =
        new Bucket(bucket.address(), server.endpoint(), () -> AccessKeys.NONE, notices)) {
      if (uploads) {
        watched.put("a", ByteBuffer.wrap(bytes));
      } else {
        assertRead(watched);
      }
    }
    assertThat(lines)
        .hasSizeGreaterThan(1)
        .allMatch(line -> line.startsWith("still trying s3://data/a: "))
        .anyMatch(line -> line.contains(cause));
  }

  @Test
  void aWebPageIsNoEmptyBucket() {
    server.faults.addAll(Collections.nCopies(Call.DOUBTFUL_ATTEMPTS, Fault.WEB_PAGE));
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

  private void assertRead(Bucket from) throws IOException {
    assertThat(from.read("a", null, 0, into).size()).isEqualTo(bytes.length);
    assertThat(into.array()).isEqualTo(bytes);
  }

  @ParameterizedTest
  @CsvSource({
    "499,'',4",
    "524,'',4",
    "400,ThrottlingException,4",
    "400,Unheard,2",
    "403,'',2",
    "404,'',2",
    "200,'',2"
  })
  void anOddAnswerIsRepeated(int status, String code, int times) throws IOException {
    AtomicInteger left = new AtomicInteger(times);
    server.rule = call -> left.getAndDecrement() > 0 && server.refuse(call, status, code);
    assertRead(bucket);
  }

  @Test
  void patienceForTheFirstByteGrows() throws IOException {
    server.rule =
        call -> {
          Thread.sleep(700);
          return false;
        };
    assertRead(bucket.withPatience(SHORT_AT_FIRST));
  }

  @ParameterizedTest
  @CsvSource({
    "100,0,NO_RESULT",
    "100,0,FLIPPED_BIT",
    "8400000,0,NO_RESULT",
    "8400000,1,NO_RESULT",
    "8400000,1,FLIPPED_BIT",
    "8400000,3,NO_RESULT"
  })
  void anUploadEndsOnlyWhenTheServerHasItsBytes(int size, int request, Fault fault)
      throws IOException {
    byte[] content = Arrays.copyOf(bytes, size);
    server.faults.addAll(Collections.nCopies(request, Fault.NONE));
    server.faults.add(fault);
    bucket.upload(
        "new", size, (part, position) -> part.put(content, (int) position, part.remaining()));
    assertThat(Arrays.equals(server.objects.get("new"), content)).isTrue();
    assertThat(server.faults).isEmpty();
  }

  @Test
  void anUploadThatTheServerHasForgottenFails() {
    server.rule =
        call ->
            call.getRequestMethod().equals("POST")
                && String.valueOf(call.getRequestURI()).contains("uploadId")
                && server.refuse(call, 404, "NoSuchUpload");
    assertThatThrownBy(() -> bucket.upload("new", 8_400_000, (part, position) -> {}))
        .hasMessageContaining("lacks it after its upload");
  }

  @Test
  void aCompressedObjectIsReadAsItIsStored() throws IOException {
    server.rule =
        call -> {
          call.getResponseHeaders().set("ETag", "other");
          call.getResponseHeaders().set("Expires", "never");
          call.getResponseHeaders().set("x-goog-stored-content-encoding", "gzip");
          if (!call.getRequestHeaders().containsKey("Accept-Encoding")) {
            return MockBucket.send(call, 200, "unpacked");
          }
          call.getResponseHeaders().set("Content-Encoding", "gzip");
          return false;
        };
    assertRead(bucket);
    assertThat(server.signature).doesNotContain("accept-encoding");
  }

  @Test
  void aStreamAsksForLargeRangesAlsoWhenOthersFillTheWindow() throws IOException {
    byte[] large = new byte[(32 << 20) + 5];
    new Random(2).nextBytes(large);
    server.objects.put("large", large);
    RangesAhead full = new RangesAhead(FlightWindow.ofHost(1, () -> 0), () -> 0);
    try (InputStream ahead = bucket.open("large");
        InputStream plain = new ObjectStream(bucket, "large", ForkJoinPool.commonPool(), full)) {
      assertThat(Arrays.mismatch(ahead.readAllBytes(), large)).isEqualTo(-1);
      assertThat(Arrays.mismatch(plain.readAllBytes(), large)).isEqualTo(-1);
    }
    assertThat(server.gets).containsOnly(16 << 20, 5);
  }

  @Test
  void aProxyGetsTheWholeUrlAndOnlyItsOwnPassword() throws IOException {
    String proxy = server.endpoint().url();
    Endpoint behind =
        new Endpoint("http://127.0.0.1:1", "test-1", false, Authorities.PUBLIC, proxy, true);
    AccessKeys keys =
        new AccessKeys(
            "id", "secret", "", List.of("other:x@127.0.0.1:2", proxy.replace("//", "//u:p%40@")));
    Set<String> seen = ConcurrentHashMap.newKeySet();
    server.rule =
        call -> {
          seen.add(call.getRequestURI().toString());
          Stream.of("Host", "Proxy-Authorization", "x-amz-request-payer")
              .forEach(name -> seen.add(String.valueOf(call.getRequestHeaders().getFirst(name))));
          return false;
        };
    try (Bucket far = new Bucket(bucket.address(), behind, () -> keys)) {
      assertRead(far);
    }
    assertThat(seen)
        .containsOnly("http://127.0.0.1:1/data/a", "127.0.0.1:1", "Basic dTpwQA==", "requester");
  }

  @Test
  void failedAttemptsTurnToTheNextAddressOnce() throws IOException {
    InetAddress one = InetAddress.getByAddress(new byte[] {127, 0, 0, 1});
    InetAddress two = InetAddress.getByAddress(new byte[] {127, 0, 0, 2});
    Connections connections = new Connections();
    InetAddress dead = connections.choose(one, two);
    int way = connections.way();
    connections.onFailure(way);
    connections.onFailure(way);
    assertThat(connections.choose(two, one)).isNotEqualTo(dead);
  }

  @Test
  void namesOfTenantsAndDirectoryBucketsAreKnown() {
    assertThat(BucketAddress.parse("s3://lab:data/set").bucket()).isEqualTo("lab:data");
    assertThatThrownBy(() -> BucketAddress.parse("s3://host:9000/data"))
        .hasMessageContaining("--endpoint-url");
    assertThat(BucketAddress.parse("s3://a--b--usw2-az1--x-s3").amazonService())
        .isEqualTo("s3express-usw2-az1");
  }

  @Test
  void theSdkDoesNotParseTheProfilesOfThisProcess(@TempDir Path home) throws IOException {
    Path config = Files.writeString(home.resolve("config"), "[profile other]\n  region = x\n");
    System.setProperty("aws.configFile", config.toString());
    try (Bucket fresh =
        new Bucket(bucket.address(), server.endpoint(), () -> new AccessKeys("id", "secret", ""))) {
      fresh.check();
      assertRead(fresh);
    } finally {
      System.clearProperty("aws.configFile");
    }
  }

  @Test
  void onlyAnUploadThatHasBrokenOffWaitsForContinue() throws IOException {
    List<Boolean> announced = new CopyOnWriteArrayList<>();
    server.rule =
        call -> {
          announced.add(call.getRequestHeaders().containsKey("Expect"));
          if (announced.size() == 1) {
            throw new IOException("the server hangs up");
          }
          return false;
        };
    for (int i = 0; i < 3; i++) {
      bucket.put("new", ByteBuffer.allocate(2 << 20));
    }
    assertThat(announced).startsWith(false).containsOnlyOnce(true);
  }

  @Test
  void theSignatureCoversTheChecksumInsteadOfTheBody() throws IOException {
    Map<String, List<String>> headers = new ConcurrentHashMap<>();
    server.rule =
        call -> {
          if (call.getRequestMethod().equals("PUT")) {
            headers.putAll(call.getRequestHeaders());
          }
          return false;
        };

    bucket.put("new", ByteBuffer.allocate(100));

    assertThat(headers.get("X-amz-content-sha256")).containsExactly("UNSIGNED-PAYLOAD");
    assertThat(headers.get("Authorization")).singleElement().asString().contains("content-md5");
  }

  @Test
  void aDirectoryBucketGetsItsSessionAndItsOwnChecksum() throws IOException {
    Set<String> seen = ConcurrentHashMap.newKeySet();
    server.rule =
        call -> {
          if (call.getRequestMethod().equals("PUT")) {
            Stream.of("Content-MD5", "x-amz-checksum-crc32", "x-amz-s3session-token")
                .filter(call.getRequestHeaders()::containsKey)
                .forEach(seen::add);
          }
          return "session".equals(call.getRequestURI().getQuery())
              && MockBucket.send(
                  call,
                  200,
"""
<CreateSessionResult><Credentials><SessionToken>t</SessionToken>
<SecretAccessKey>s</SecretAccessKey><AccessKeyId>a</AccessKeyId>
<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></CreateSessionResult>
""");
        };
    try (Bucket express =
        new Bucket(
            BucketAddress.parse("s3://data--usw2-az1--x-s3"),
            server.endpoint(),
            () -> new AccessKeys("id", "secret", ""))) {
      express.upload("new", 8_400_000, (part, position) -> {});
    }
    assertThat(server.objects.get("new")).hasSize(8_400_000);
    assertThat(seen).containsOnly("x-amz-checksum-crc32", "x-amz-s3session-token");
  }
}
