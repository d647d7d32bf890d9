package io.regionfs.bucket;

import io.regionfs.bucket.BucketException.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/** Writes one object. The calling thread reads its parts, and others send them. */
record ObjectUpload(Bucket bucket, String key, PartBuffers buffers, ExecutorService threads) {
  /** The limit of S3. */
  private static final int MOST_PARTS = 10_000;

  void send(long size, Bucket.Source source) throws IOException {
    if (size <= PartBuffers.PART_BYTES) {
      sendWhole((int) size, source);
      return;
    }
    String id =
        bucket
            .call(
                key,
                client ->
                    client.createMultipartUpload(
                        create -> create.bucket(name()).key(bucket.absolute(key))))
            .uploadId();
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
      var unused =
          bucket.call(
              key,
              client ->
                  client.putObject(
                      put -> put.bucket(name()).key(bucket.absolute(key)), part.beginAttempt()));
      part.onStored();
    }
  }

  private List<CompletedPart> sendParts(String id, long size, Bucket.Source source)
      throws IOException {
    long partBytes = Math.max(PartBuffers.PART_BYTES, size / MOST_PARTS + 1);
    List<CompletedPart> stored = new ArrayList<>();
    Queue<Future<CompletedPart>> underWay = new ArrayDeque<>();
    for (long position = 0; position < size; position += partBytes) {
      int number = (int) (position / partBytes) + 1;
      PartBuffers.Part part = buffers.take(Math.toIntExact(Math.min(partBytes, size - position)));
      try {
        while (!underWay.isEmpty() && underWay.element().isDone()) {
          stored.add(Requests.resultOf(underWay.remove()));
        }
        source.read(part.bytes(), position);
        underWay.add(threads.submit(() -> sendPart(id, number, part)));
      } catch (IOException | RuntimeException e) {
        part.close();
        throw e;
      }
    }
    for (Future<CompletedPart> part : underWay) {
      stored.add(Requests.resultOf(part));
    }
    return stored;
  }

  private CompletedPart sendPart(String id, int number, PartBuffers.Part part) throws IOException {
    try (part) {
      String etag =
          bucket
              .call(
                  key,
                  client ->
                      client.uploadPart(
                          put ->
                              put.bucket(name())
                                  .key(bucket.absolute(key))
                                  .uploadId(id)
                                  .partNumber(number),
                          part.beginAttempt()))
              .eTag();
      part.onStored();
      return CompletedPart.builder().partNumber(number).eTag(etag).build();
    }
  }

  private void complete(String id, long size, List<CompletedPart> parts) throws IOException {
    try {
      var unused =
          bucket.call(
              key,
              client ->
                  client.completeMultipartUpload(
                      end ->
                          end.bucket(name())
                              .key(bucket.absolute(key))
                              .uploadId(id)
                              .multipartUpload(all -> all.parts(parts))));
    } catch (BucketException e) {
      // An attempt whose answer was lost may have completed the upload.
      if (e.kind() != Kind.MISSING
          || bucket.find(key).filter(found -> found.size() == size).isEmpty()) {
        throw e;
      }
    }
  }

  private String name() {
    return bucket.address().bucket();
  }
}
