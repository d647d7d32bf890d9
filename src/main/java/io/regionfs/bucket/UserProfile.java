package io.regionfs.bucket;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.bucket.BucketException.Kind;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.auth.credentials.InstanceProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.utils.SdkAutoCloseable;

/**
 * The settings and credentials of this process's user, in the order of the AWS command line:
 * options, variables, the profile, the role of the container or instance. It may run the user's
 * {@code credential_process}, so a node must not use it. Safe for use by many threads.
 */
public final class UserProfile implements AccessKeys.Source {
  private static final long REREAD_NANOS = Duration.ofSeconds(1).toNanos();
  private static final List<String> CREDENTIAL_SETTINGS =
      List.of("aws_access_key_id", "credential_process", "role_arn", "sso_account_id");
  private static final String REMEDY =
      "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use --profile or --no-sign-request";

  private final @Nullable String chosen;
  private final String name;
  private volatile ProfileFile files;

  @GuardedBy("this")
  private long readAt = System.nanoTime();

  @GuardedBy("this")
  private @Nullable AwsCredentialsProvider provider;

  /**
   * @param chosen the profile of an option, which has precedence over keys in variables
   */
  public UserProfile(@Nullable String chosen) throws BucketException {
    this.chosen = chosen;
    this.name =
        Optional.ofNullable(chosen)
            .or(() -> variable("AWS_PROFILE", "AWS_DEFAULT_PROFILE"))
            .orElse("default");
    this.files = readFiles();
    if (!name.equals("default") && files.profile(name).isEmpty()) {
      throw new BucketException(
          Kind.BAD_KEYS,
          "there is no AWS profile '" + name + "': check ~/.aws/config and ~/.aws/credentials");
    }
  }

  private static ProfileFile readFiles() throws BucketException {
    try {
      return ProfileFile.defaultProfileFile();
    } catch (RuntimeException e) {
      throw new BucketException(
          Kind.BAD_KEYS,
          "cannot read the AWS profiles ("
              + e.getMessage()
              + "): check ~/.aws/config and ~/.aws/credentials",
          e);
    }
  }

  private static Optional<String> variable(String... names) {
    return Stream.of(names)
        .map(System::getenv)
        .filter(value -> value != null && !value.isBlank())
        .findFirst();
  }

  private Optional<String> setting(String key) {
    return files.profile(name).flatMap(profile -> profile.property(key));
  }

  /** Each argument is an option's value, or null. */
  public Endpoint endpoint(@Nullable String url, @Nullable String region, @Nullable Path caBundle)
      throws BucketException {
    String server = Optional.ofNullable(url).or(this::configuredUrl).orElse("");
    String style = setting("s3.addressing_style").orElse("auto");
    Optional<Path> bundle =
        Optional.ofNullable(caBundle)
            .or(() -> variable("AWS_CA_BUNDLE").or(() -> setting("ca_bundle")).map(Path::of));
    try {
      return new Endpoint(
          server,
          Optional.ofNullable(region)
              .or(() -> variable("AWS_REGION", "AWS_DEFAULT_REGION"))
              .or(() -> setting("region"))
              .orElse(Endpoint.DEFAULT_REGION),
          server.isEmpty() ? !style.equals("path") : style.equals("virtual"),
          bundle.isPresent() ? Authorities.in(bundle.get()) : Authorities.PUBLIC);
    } catch (IllegalArgumentException e) {
      throw new BucketException(Kind.OTHER, String.valueOf(e.getMessage()), e);
    }
  }

  private Optional<String> configuredUrl() {
    return variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
        .or(
            () ->
                setting("services")
                    .flatMap(section -> files.getSection("services", section))
                    .flatMap(section -> section.property("s3.endpoint_url")))
        .or(() -> setting("s3.endpoint_url"))
        .or(() -> setting("endpoint_url"));
  }

  /** Follows changes of the profile's files, and renews keys before they expire. */
  @Override
  public synchronized AccessKeys current() throws BucketException {
    if (System.nanoTime() - readAt > REREAD_NANOS) {
      reread();
    }
    try {
      provider = provider != null ? provider : chooseProvider();
      AwsCredentials found = provider.resolveCredentials();
      String token = found instanceof AwsSessionCredentials session ? session.sessionToken() : "";
      return new AccessKeys(found.accessKeyId(), found.secretAccessKey(), token);
    } catch (RuntimeException e) {
      // The causes may quote what a credential_process has printed.
      String why =
          provider instanceof InstanceProfileCredentialsProvider
              ? ""
              : " (" + String.valueOf(e.getMessage()).split(": ProfileFile", 2)[0] + ")";
      throw new BucketException(Kind.BAD_KEYS, "no credentials were found" + why + ": " + REMEDY);
    }
  }

  @GuardedBy("this")
  private void reread() throws BucketException {
    ProfileFile now = readFiles();
    readAt = System.nanoTime();
    // A file that is being rewritten must not make the instance's role take over.
    if (!now.equals(files) && hasCredentials(now)) {
      if (provider instanceof SdkAutoCloseable old) {
        old.close();
      }
      provider = null;
      files = now;
    }
  }

  private boolean hasCredentials(ProfileFile in) {
    return in.profile(name)
        .filter(profile -> CREDENTIAL_SETTINGS.stream().anyMatch(profile.properties()::containsKey))
        .isPresent();
  }

  /** Unlike the SDK's chain, a source that is configured but fails is not passed over. */
  private AwsCredentialsProvider chooseProvider() {
    if (chosen == null && variable("AWS_ACCESS_KEY_ID").isPresent()) {
      return EnvironmentVariableCredentialsProvider.create();
    }
    if (chosen == null && variable("AWS_WEB_IDENTITY_TOKEN_FILE").isPresent()) {
      return WebIdentityTokenFileCredentialsProvider.create();
    }
    if (hasCredentials(files)) {
      return ProfileCredentialsProvider.builder().profileFile(files).profileName(name).build();
    }
    return variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI")
            .isPresent()
        ? ContainerCredentialsProvider.builder().build()
        : InstanceProfileCredentialsProvider.create();
  }
}
