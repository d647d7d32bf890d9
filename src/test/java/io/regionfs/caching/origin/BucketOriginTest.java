package io.regionfs.caching.origin;

import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.s3.S3Server;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class BucketOriginTest extends OriginContract {
  private S3Server server;
  private Bucket bucket;

  @BeforeAll
  void open(@TempDir Path directory) throws IOException {
    server = S3Server.start(directory);
    bucket = server.createBucket("data");
    CacheRecord.Builder record = CacheRecord.newBuilder().setOrigin("s3://data/set");
    record.getBucketBuilder().setUrl(server.endpoint()).setRegion(S3Server.REGION);
    cache = record.build();
    origin =
        new BucketOrigin(
            SystemEnvironment.ofProcess(), ReadableBucket.Clients.S3, cache, () -> S3Server.KEYS);
  }

  @AfterAll
  void close() {
    if (origin instanceof BucketOrigin opened) {
      opened.close();
      server.close();
    }
  }

  @Override
  void write(String path, String content) throws IOException {
    bucket.put("set/" + path, StandardCharsets.UTF_8.encode(content));
  }

  @Override
  void delete(String path) throws IOException {
    bucket.delete("set/" + path);
  }
}
