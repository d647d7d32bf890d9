package io.regionfs.cli.options;

import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.BucketAddress;
import io.regionfs.net.s3.BucketException;
import io.regionfs.net.s3.Endpoint;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.s3.UserProfile;
import io.regionfs.net.s3.WaitNotices;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** How to reach a bucket. The options have the names of the AWS command line. */
public class BucketOptions {
  @Option(
      names = "--endpoint-url",
      paramLabel = "URL",
      description = "The S3 server. Default: AWS_ENDPOINT_URL, the profile's, or Amazon S3.")
  private @Nullable String url;

  @Option(
      names = "--region",
      paramLabel = "NAME",
      description =
          "The bucket's region. Default: the one that the server names, AWS_REGION, or the profile's.")
  private @Nullable String region;

  @Option(
      names = "--profile",
      paramLabel = "NAME",
      description = "A profile in ~/.aws. Default: the AWS_* variables, then AWS_PROFILE.")
  private @Nullable String profile;

  @Option(
      names = "--ca-bundle",
      paramLabel = "FILE",
      description =
          "The CA certificates of the S3 server. Default: AWS_CA_BUNDLE, the profile's, or Java's.")
  private @Nullable Path caBundle;

  @Option(names = "--no-sign-request", description = "Use a public bucket without credentials.")
  private boolean unsigned;

  @Option(
      names = "--addressing-style",
      paramLabel = "STYLE",
      description =
          "'virtual' puts the bucket into the host name, 'path' into the path. Default: the profile's, or 'path' with an endpoint.")
  private @Nullable Style style;

  @Option(
      names = "--request-payer",
      paramLabel = "requester",
      description = "Agree to pay for the requests to a Requester Pays bucket.")
  private @Nullable Payer payer;

  enum Style {
    AUTO,
    PATH,
    VIRTUAL
  }

  enum Payer {
    REQUESTER
  }

  /**
   * What the options, the variables and the profile say together.
   *
   * @param anyRegion whether the server may name another region than the endpoint's
   */
  public record Access(Endpoint endpoint, AccessKeys.Source keys, boolean anyRegion) {}

  public Access resolve() throws BucketException {
    UserProfile user = new UserProfile(profile);
    Endpoint endpoint =
        user.endpoint(new UserProfile.Options(url, region, caBundle, styleName(), payer != null));
    AccessKeys.Source anonymous = endpoint.hasProxy() ? user.unsigned() : () -> AccessKeys.NONE;
    return new Access(endpoint, unsigned ? anonymous : user, region == null);
  }

  private @Nullable String styleName() {
    return style == null ? null : style.name().toLowerCase(Locale.ROOT);
  }

  public boolean isSingleWriter() {
    return false;
  }

  /**
   * A client with the credentials of this process's user, which it renews.
   *
   * @param warnings gets a line now and then, while the bucket does not answer
   */
  public Bucket open(BucketAddress address, Consumer<String> warnings) throws BucketException {
    Access access = resolve();
    var _ = access.keys.current();
    WaitNotices notices = new WaitNotices(warnings);
    Endpoint endpoint = access.anyRegion ? located(address, access, notices) : access.endpoint;
    return new Bucket(address, endpoint, access.keys, notices);
  }

  private static Endpoint located(BucketAddress address, Access access, WaitNotices notices) {
    ReadableBucket.Clients clients =
        (at, endpoint, keys) -> new Bucket(at, endpoint, keys, notices);
    try {
      return clients.probe(address, access.endpoint, access.keys, true);
    } catch (IOException e) {
      return access.endpoint; // the caller's requests are more patient, and report the failure
    }
  }

  public @Nullable String profile() {
    return profile;
  }

  /** The options that were given, for another command. */
  public List<String> arguments() {
    return Stream.of(
            url == null ? "" : "--endpoint-url=" + url,
            region == null ? "" : "--region=" + region,
            profile == null ? "" : "--profile=" + profile,
            caBundle == null ? "" : "--ca-bundle=" + caBundle.toAbsolutePath(),
            style == null ? "" : "--addressing-style=" + styleName(),
            payer == null ? "" : "--request-payer=requester",
            unsigned ? "--no-sign-request" : "")
        .filter(word -> !word.isEmpty())
        .toList();
  }
}
