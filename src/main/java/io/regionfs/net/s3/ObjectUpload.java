package io.regionfs.net.s3;

import io.regionfs.base.threads.ParallelRanges;
import io.regionfs.net.s3.BucketException.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.CompleteMultipartUploadResponse;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CreateMultipartUploadResponse;
import software.amazon.awssdk.services.s3.model.UploadPartResponse;

/** Writes one object. Its parts are read as {@link ParallelRanges}, and other threads send them. */
record ObjectUpload(Bucket bucket, String key, PartBuffers buffers, ExecutorService threads) {
  /** The limit of S3. */
  private static final int MOST_PARTS = 10_000;

  void send(long size, Bucket.Source source) throws IOException {
    if (size <= PartBuffers.PART_BYTES) {
      sendWhole((int) size, source);
      return;
    }
    ChecksumAlgorithm checksum =
        bucket.address().isDirectoryBucket() ? ChecksumAlgorithm.CRC32 : null;
    String id =
        bucket.write(
            key,
            (client, watched) ->
                client.createMultipartUpload(create ->
                    create.bucket(name()).key(bucket.absolute(key)).checksumAlgorithm(checksum)),
            CreateMultipartUploadResponse::uploadId);
    try {
      complete(id, size, sendParts(id, size, source));
    } catch (IOException | RuntimeException e) {
      try {
        bucket.withPatience(Duration.ZERO).abort(new Bucket.Upload(key, id));
      } catch (IOException notAborted) {
        e.addSuppressed(notAborted);
      }
      throw e;
    }
  }

  private void sendWhole(int size, Bucket.Source source) throws IOException {
    try (PartBuffers.Part part = buffers.take(size)) {
      source.read(part.bytes(), 0);
      Payload payload = part.beginSending(bucket.address());
      bucket.put(key, payload, null);
      part.onStored(payload);
    }
  }

  private List<CompletedPart> sendParts(String id, long size, Bucket.Source source)
      throws IOException {
    long partBytes = Math.max(PartBuffers.PART_BYTES, size / MOST_PARTS + 1);
    SentParts sent = new SentParts();
    ParallelRanges.forEach(
        0,
        size,
        source.needsOrder() ? ParallelRanges.UNDIVIDED : partBytes,
        (from, to) -> {
          for (long at = from; at < to; at += partBytes) {
            int number = (int) (at / partBytes) + 1;
            PartBuffers.Part part = buffers.take(Math.toIntExact(Math.min(partBytes, to - at)));
            try {
              sent.collectEnded();
              source.read(part.bytes(), at);
              sent.add(threads.submit(() -> sendPart(id, number, part)));
            } catch (IOException | RuntimeException e) {
              part.close();
              throw e;
            }
          }
        });
    return sent.awaitAll();
  }

  private static final class SentParts {
    private final List<CompletedPart> stored = new ArrayList<>();
    private final Queue<Future<CompletedPart>> underWay = new ArrayDeque<>();

    synchronized void add(Future<CompletedPart> part) {
      underWay.add(part);
    }

    /** Throws the failure of a part, so that no further ones are sent. */
    synchronized void collectEnded() throws IOException {
      while (!underWay.isEmpty() && underWay.element().isDone()) {
        stored.add(BucketClient.resultOf(underWay.remove()));
      }
    }

    synchronized List<CompletedPart> awaitAll() throws IOException {
      while (!underWay.isEmpty()) {
        stored.add(BucketClient.resultOf(underWay.remove()));
      }
      return stored.stream().sorted(Comparator.comparing(CompletedPart::partNumber)).toList();
    }
  }

  private CompletedPart sendPart(String id, int number, PartBuffers.Part part) throws IOException {
    try (part) {
      Payload payload = part.beginSending(bucket.address());
      String etag =
          bucket.write(
              key,
              (client, watched) ->
                  client.uploadPart(
                      put ->
                          put.bucket(name())
                              .key(bucket.absolute(key))
                              .uploadId(id)
                              .partNumber(number)
                              .contentMD5(payload.md5())
                              .checksumCRC32(payload.crc32()),
                      payload.beginAttempt()),
              UploadPartResponse::eTag);
      part.onStored(payload);
      return CompletedPart.builder()
          .partNumber(number)
          .eTag(etag)
          .checksumCRC32(payload.crc32())
          .build();
    }
  }

  private void complete(String id, long size, List<CompletedPart> parts) throws IOException {
    try {
      var _ =
          bucket.write(
              key,
              (client, watched) ->
                  client.completeMultipartUpload(end ->
                      end.bucket(name())
                          .key(bucket.absolute(key))
                          .uploadId(id)
                          .multipartUpload(all -> all.parts(parts))
                          .overrideConfiguration(watched)),
              CompleteMultipartUploadResponse::eTag);
    } catch (BucketException e) {
      // An attempt whose answer was lost may have completed the upload.
      if (e.kind() != Kind.MISSING) {
        throw e;
      }
    }
    bucket.requireStored(key, size);
  }

  private String name() {
    return bucket.address().bucket();
  }
}
