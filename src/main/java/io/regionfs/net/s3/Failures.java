package io.regionfs.net.s3;

import io.netty.handler.ssl.NotSslRecordException;
import io.regionfs.net.s3.BucketException.Kind;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.nio.channels.ClosedChannelException;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.exception.AwsServiceException;

/**
 * Turns the SDK's exceptions into causes and remedies. Of a server's answer it repeats only the
 * error code, because the text may quote the request with its session token.
 *
 * @param subject the address of what was asked for
 */
record Failures(Endpoint endpoint, String subject) {
  private static final Pattern NAMED_REGION = Pattern.compile("<Region>([\\w-]+)</Region>");

  private static final String PROXY_REMEDY =
      ": check HTTPS_PROXY or HTTP_PROXY, with the user and password, and NO_PROXY";

  BucketException of(Throwable failure) {
    Throwable last = failure;
    boolean unconnected = false;
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof BucketException known) {
        return failure(known.kind(), known.getMessage(), known.isDoubtful());
      } else if (cause instanceof AwsServiceException answer) {
        return ofAnswer(answer);
      } else if (cause instanceof CertificateException) {
        return failure(
            Kind.OTHER,
            "the certificate of "
                + endpoint
                + " is not trusted ("
                + rootOf(cause).getMessage()
                + "): name its CA with --ca-bundle, and use a host name that it lists");
      } else if (cause instanceof NotSslRecordException
          || String.valueOf(cause.getMessage()).contains("WRONG_VERSION_NUMBER")) {
        return failure(
            Kind.OTHER, endpoint + " does not speak TLS: check the port, or use http://");
      }
      unconnected |=
          cause instanceof ConnectException
              || cause instanceof NoRouteToHostException
              || cause instanceof UnknownHostException;
      last = cause;
    }
    if (last instanceof ClosedChannelException) {
      return failure(
          Kind.UNAVAILABLE,
          endpoint
              + " closes the connection: check the server, and whether it speaks http:// or https://");
    }
    String why = Objects.requireNonNullElse(last.getMessage(), last.getClass().getSimpleName());
    if (endpoint.hasProxy() && why.contains("to proxy")) {
      return failure(Kind.UNREACHABLE, "no tunnel to " + endpoint + PROXY_REMEDY);
    }
    return failure(
        unconnected ? Kind.UNREACHABLE : Kind.UNAVAILABLE,
        "no valid answer from "
            + endpoint
            + " ("
            + why.split("\\. ", 2)[0]
            + "): check --endpoint-url, the server, the network, HTTPS_PROXY and NO_PROXY");
  }

  private static Throwable rootOf(Throwable failure) {
    Throwable cause = failure.getCause();
    return cause == null ? failure : rootOf(cause);
  }

  private BucketException ofAnswer(AwsServiceException answer) {
    String named = answer.awsErrorDetails().errorCode();
    String code =
        named != null && named.matches("\\w{1,64}") ? named : "HTTP " + answer.statusCode();
    return switch (code) {
      case "NoSuchKey", "NoSuchUpload" -> failure(Kind.MISSING, "it does not exist");
      case "NoSuchBucket", "InvalidBucketName" ->
          failure(
              Kind.OTHER,
              endpoint
                  + " has no such bucket: check its name, --endpoint-url and --addressing-style");
      case "InvalidAccessKeyId" ->
          failure(
              Kind.BAD_KEYS,
              endpoint + " does not know the access key: check AWS_ACCESS_KEY_ID or the profile");
      case "SignatureDoesNotMatch" ->
          failure(
              Kind.BAD_KEYS, "the secret key is wrong: check AWS_SECRET_ACCESS_KEY or the profile");
      case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired" ->
          failure(
              Kind.BAD_KEYS,
              "the session token is wrong or has expired: renew AWS_SESSION_TOKEN or the profile");
      case "RequestTimeTooSkewed" ->
          failure(
              Kind.OTHER,
              "the clocks of this host and of " + endpoint + " differ too much: synchronise them");
      case "AuthorizationHeaderMalformed",
          "PermanentRedirect",
          "TemporaryRedirect",
          "InvalidRegion",
          "IllegalLocationConstraintException" ->
          new BucketException(
              Kind.OTHER,
              subject
                  + ": the bucket is not in the region "
                  + endpoint.region()
                  + ": use --region "
                  + regionIn(answer).orElse("with the right one"),
              answer);
      case "InvalidObjectState" -> failure(Kind.DENIED, "the object is archived: restore it first");
      case "SecondLevelDomainForbidden",
          "PathStyleDomainForbidden",
          "PathStyleRequestNotAllowed",
          "VirtualHostDomainRequired",
          "InvalidPathAccess" ->
          failure(
              Kind.OTHER,
              endpoint + " wants the bucket in the host name: use --addressing-style virtual");
      case "NotImplemented" -> ofStatus(501, code);
      case "BadDigest", "XAmzContentSHA256Mismatch" ->
          failure(
              Kind.UNAVAILABLE,
              "the bytes keep arriving damaged at "
                  + endpoint
                  + ": check the network and its proxies");
      case "RequestTimeout",
          "IncompleteBody",
          "InternalError",
          "SlowDown",
          "ConditionalRequestConflict",
          "OperationAborted" ->
          busy(code);
      default -> answer.isThrottlingException() ? busy(code) : ofStatus(answer.statusCode(), code);
    };
  }

  private BucketException ofStatus(int status, String code) {
    boolean bare = code.startsWith("HTTP ");
    return switch (status) {
      case 401, 403 ->
          failure(
              Kind.DENIED,
              "access is denied ("
                  + code
                  + "): use keys that the bucket's policy admits"
                  + (endpoint.requesterPays() ? "" : ", or --request-payer if its readers pay"),
              bare);
      case 407 -> failure(Kind.BAD_KEYS, "the proxy wants another password" + PROXY_REMEDY);
      case 412, 416 -> failure(Kind.CHANGED, "it has changed");
      case 501 ->
          failure(
              Kind.UNSUPPORTED, endpoint + " does not implement the request: see its manual", true);
      case 507 -> failure(Kind.OTHER, endpoint + " is full: free space there");
      // An error with 200 has come after the headers. Gateways invent the codes from 432 on.
      default ->
          status < 300 || status == 408 || status == 429 || (status > 431 && status != 451)
              ? busy(code)
              : failure(
                  Kind.OTHER,
                  endpoint
                      + " answers "
                      + code
                      + (bare
                          ? ": check the scheme and port of --endpoint-url, and --addressing-style"
                          : ": see the server's manual or log"),
                  true);
    };
  }

  private BucketException busy(String code) {
    return failure(Kind.UNAVAILABLE, endpoint + " keeps answering " + code + ": try again later");
  }

  /** The region to which a server's refusal points. */
  static Optional<String> regionIn(@Nullable Throwable failure) {
    if (!(failure instanceof AwsServiceException answer)) {
      return Optional.empty();
    }
    return answer
        .awsErrorDetails()
        .sdkHttpResponse()
        .firstMatchingHeader("x-amz-bucket-region")
        .or(() ->
            Optional.ofNullable(answer.awsErrorDetails().rawResponse())
                .map(body -> NAMED_REGION.matcher(body.asString(StandardCharsets.ISO_8859_1)))
                .filter(Matcher::find)
                .map(found -> found.group(1)))
        .filter(Endpoint::isRegion);
  }

  private BucketException failure(Kind kind, String why) {
    return failure(kind, why, false);
  }

  private BucketException failure(Kind kind, String why, boolean doubtful) {
    return new BucketException(kind, subject + ": " + why, null, doubtful);
  }
}
