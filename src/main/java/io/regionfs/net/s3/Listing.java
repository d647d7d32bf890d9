package io.regionfs.net.s3;

import java.util.concurrent.CompletableFuture;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.S3Object;

/** The request for one page of keys. */
record Listing(ListObjectsV2Request request)
    implements BucketClient.Request<ListObjectsV2Response> {
  @Override
  public CompletableFuture<ListObjectsV2Response> send(
      S3AsyncClient client, AwsRequestOverrideConfiguration watched) {
    return client.listObjectsV2(request.toBuilder().overrideConfiguration(watched).build());
  }

  /** The SDK takes any XML for an empty listing, after which callers would remove files. */
  @Override
  public ListObjectsV2Response checked(ListObjectsV2Response page) throws BucketException {
    String next = page.nextContinuationToken();
    boolean advances = next != null && !next.isEmpty() && !next.equals(request.continuationToken());
    if (page.isTruncated() == null
        || (page.isTruncated() && !advances)
        || !page.contents().stream().allMatch(this::isAskedFor)) {
      throw BucketException.doubtful(
          "the answer is no valid listing: check --addressing-style, and that --endpoint-url names an S3 server with ListObjectsV2");
    }
    return page;
  }

  private boolean isAskedFor(S3Object one) {
    return one.size() != null
        && one.size() >= 0
        && one.key() != null
        && one.key().startsWith(request.prefix());
  }
}
