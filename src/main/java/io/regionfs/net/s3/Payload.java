package io.regionfs.net.s3;

import io.regionfs.base.posix.Md5;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.async.AsyncRequestBody;

/**
 * The bytes of an object or a part, with the checksum by which the server verifies them. That is
 * MD5, which all stores know, except in directory buckets. For one thread at a time.
 */
final class Payload {
  /** Above Netty's high-water mark, so that {@link Connections} sees each chunk leave. */
  private static final int CHUNK_BYTES = 128 << 10;

  private final ByteBuffer bytes;
  private final boolean usesCrc;
  private final String checksum;
  private int attempts;

  Payload(BucketAddress address, ByteBuffer bytes) {
    this.bytes = bytes.slice();
    this.usesCrc = address.isDirectoryBucket();
    this.checksum = Base64.getEncoder().encodeToString(usesCrc ? crcOf(bytes) : Md5.of(bytes));
  }

  private static byte[] crcOf(ByteBuffer bytes) {
    CRC32 sum = new CRC32();
    sum.update(bytes.slice());
    return ByteBuffer.allocate(Integer.BYTES).putInt((int) sum.getValue()).array();
  }

  @Nullable String md5() {
    return usesCrc ? null : checksum;
  }

  @Nullable String crc32() {
    return usesCrc ? checksum : null;
  }

  AsyncRequestBody beginAttempt() {
    attempts++;
    ByteBuffer[] chunks = new ByteBuffer[1 + (bytes.limit() - 1) / CHUNK_BYTES];
    for (int i = 0; i < chunks.length; i++) {
      chunks[i] =
          bytes.slice(i * CHUNK_BYTES, Math.min(CHUNK_BYTES, bytes.limit() - i * CHUNK_BYTES));
    }
    return AsyncRequestBody.fromByteBuffersUnsafe(chunks);
  }

  boolean wasRepeated() {
    return attempts > 1;
  }
}
