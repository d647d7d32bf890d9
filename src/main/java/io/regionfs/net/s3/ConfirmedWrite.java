package io.regionfs.net.s3;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.services.s3.S3AsyncClient;

/**
 * A request that stores something. "200 OK" alone proves nothing: S3 sends it before the work is
 * done, and the SDK takes a connection that ends then for a success.
 *
 * @param receipt the ETag or id without which the request is repeated
 */
record ConfirmedWrite<T>(
    BucketClient.Request<T> request, Function<T, String> receipt, Connections connections)
    implements BucketClient.Request<T> {
  @Override
  public CompletableFuture<T> send(S3AsyncClient client, AwsRequestOverrideConfiguration watched) {
    return request.send(client, watched);
  }

  @Override
  public T checked(T answer) throws BucketException {
    String given = receipt.apply(answer);
    if (given == null || given.isBlank()) {
      throw new BucketException(
          BucketException.Kind.UNAVAILABLE,
          "the server does not confirm the upload: check it and its proxies");
    }
    return answer;
  }

  /** Uploads share the link, so none is silent while another moves. */
  @Override
  public long progress() {
    return connections.sendingProgress();
  }
}
