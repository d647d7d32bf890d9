package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.BucketAddress;
import io.regionfs.net.s3.MockBucket;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class BucketListingTest {
  private final MockBucket server = new MockBucket();
  private final Bucket bucket =
      new Bucket(BucketAddress.parse("s3://data"), server.endpoint(), () -> AccessKeys.NONE);
  private final ImportProgress progress = new ImportProgress();

  BucketListingTest() throws IOException {}

  @AfterEach
  void close() {
    bucket.close();
    server.close();
  }

  private BucketListing load(long heapBytes) throws IOException {
    BucketListing listing = new BucketListing(bucket, CacheRecord.getDefaultInstance(), heapBytes);
    listing.load(progress, bytes -> {});
    return listing;
  }

  @Test
  void keysThatAreNoPathsAreLeftOutAndNamed() throws IOException {
    List<String> odd = List.of("/", "/top", "b//c", "./d", "e/../f", "nul\0", "ä".repeat(128), "a");
    Stream.concat(odd.stream(), Stream.of("a/b", "a.txt", "empty/", "line\n"))
        .forEach(key -> server.objects.put(key, new byte[0]));
    BucketListing listing = load(1 << 20);

    assertThat(listing.list("").names()).containsExactlyInAnyOrder("a", "a.txt", "empty", "line\n");
    assertThat(listing.list("a").names()).containsExactly("b");
    assertThat(progress.state().getRemarksList())
        .map(remark -> remark.replaceAll("s3://data/| is left out: .*", ""))
        .containsExactlyInAnyOrderElementsOf(odd);
  }

  @Test
  void aThousandKeysTakeOneRequestAndTooManyAreOnlyCounted() throws IOException {
    IntStream.range(0, 2500).forEach(i -> server.objects.put(i % 100 + "/" + i, new byte[1]));
    assertThatThrownBy(() -> load(1 << 20)).hasMessageContainingAll("2,500 objects", "-Xmx3m");
    assertThat(load(3 << 20).list("99").names()).hasSize(25);
    assertThat(server.pages).hasValue(2 * 3);
  }
}
