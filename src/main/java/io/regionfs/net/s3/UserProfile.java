package io.regionfs.net.s3;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.net.s3.BucketException.Kind;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.auth.credentials.InstanceProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ProcessCredentialsProvider;
import software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider;
import software.amazon.awssdk.profiles.Profile;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.utils.SdkAutoCloseable;

/**
 * The settings and credentials of this process's user, in the order of the AWS command line:
 * options, variables, the profile, the role of the container or instance. It may run the user's
 * {@code credential_process}, so a node must not use it. Safe for use by many threads.
 */
public final class UserProfile implements AccessKeys.Source {
  private static final long REREAD_NANOS = Duration.ofSeconds(1).toNanos();
  private static final List<String> PLAIN_SETTINGS =
      List.of("aws_access_key_id", "credential_process");

  /** The AWS command line has sessions, proxies and CAs for these that the SDK lacks. */
  private static final List<String> SIGN_IN_SETTINGS =
      List.of("role_arn", "sso_account_id", "login_session");

  /** Only the AWS command line can use these. */
  private static final List<String> COMMAND_LINE_SETTINGS = List.of("login_session", "mfa_serial");

  /** It asks for a second factor at the terminal, if there is one. */
  private static final String EXPORT =
      "exec timeout --foreground 120 aws configure export-credentials --format process \"$@\" </dev/null";

  private static final String SIGN_IN_REMEDY =
      "sign in until 'aws s3 ls' works with this profile, with version 2 of 'aws' on the PATH";
  private static final String REMEDY =
      "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use --profile or --no-sign-request";

  private final Map<String, String> variables;
  private final ProxyVariables proxies;
  private final @Nullable String chosen;
  private final String name;
  private volatile ProfileFile files;

  @GuardedBy("this")
  private long readAt = System.nanoTime();

  @GuardedBy("this")
  private @Nullable AwsCredentialsProvider provider;

  /** The options of a command. Null: the option was not given. */
  public record Options(
      @Nullable String url,
      @Nullable String region,
      @Nullable Path caBundle,
      @Nullable String addressingStyle,
      boolean requesterPays) {}

  /**
   * @param chosen the profile of an option, which has precedence over keys in variables
   */
  public UserProfile(@Nullable String chosen) throws BucketException {
    this(chosen, System.getenv());
  }

  UserProfile(@Nullable String chosen, Map<String, String> variables) throws BucketException {
    this.variables = variables;
    this.proxies = new ProxyVariables(variables);
    this.chosen = chosen;
    this.name =
        Optional.ofNullable(chosen)
            .or(() -> variable("AWS_PROFILE", "AWS_DEFAULT_PROFILE"))
            .orElse("default");
    this.files = readFiles();
    if (!name.equals("default") && profileIn(files).isEmpty()) {
      throw new BucketException(
          Kind.BAD_KEYS,
          "there is no AWS profile '" + name + "': check ~/.aws/config and ~/.aws/credentials");
    }
  }

  private ProfileFile readFiles() throws BucketException {
    return ProfileFile.aggregator()
        .addFile(
            read(
                variable("AWS_SHARED_CREDENTIALS_FILE").orElse("~/.aws/credentials"),
                ProfileFile.Type.CREDENTIALS))
        .addFile(
            read(
                variable("AWS_CONFIG_FILE").orElse("~/.aws/config"),
                ProfileFile.Type.CONFIGURATION))
        .build();
  }

  private ProfileFile read(String file, ProfileFile.Type type) throws BucketException {
    try {
      Path path = pathOf(file);
      byte[] bytes =
          Files.isRegularFile(path) && Files.isReadable(path)
              ? Files.readAllBytes(path)
              : new byte[0];
      return ProfileFile.builder()
          .type(type)
          .content(ProfileText.normalized(new String(bytes, StandardCharsets.UTF_8)))
          .build();
    } catch (IOException | RuntimeException e) {
      throw new BucketException(
          Kind.BAD_KEYS, "cannot read the AWS profiles (" + e.getMessage() + "): check " + file, e);
    }
  }

  private Path pathOf(String text) {
    return text.startsWith("~/")
        ? Path.of(variable("HOME").orElse(System.getProperty("user.home")), text.substring(2))
        : Path.of(text);
  }

  private Optional<Profile> profileIn(ProfileFile in) {
    return in.profile(ProfileText.sectionName(name));
  }

  private Optional<String> variable(String... names) {
    return Stream.of(names)
        .map(variables::get)
        .filter(value -> value != null && !value.isBlank())
        .findFirst();
  }

  private Optional<String> setting(String key) {
    return profileIn(files)
        .flatMap(profile -> profile.property(key))
        .filter(value -> !value.isEmpty());
  }

  public Endpoint endpoint(Options given) throws BucketException {
    String server = Optional.ofNullable(given.url).or(this::configuredUrl).orElse("");
    String style =
        Optional.ofNullable(given.addressingStyle)
            .or(() -> setting("s3.addressing_style"))
            .orElse("auto");
    Optional<Path> bundle =
        Optional.ofNullable(given.caBundle)
            .or(() -> variable("AWS_CA_BUNDLE").or(() -> setting("ca_bundle")).map(this::pathOf))
            .or(() -> variable("REQUESTS_CA_BUNDLE").map(Path::of).filter(Files::isRegularFile));
    try {
      return proxies.appliedTo(
          new Endpoint(
              server,
              Optional.ofNullable(given.region)
                  .or(() -> variable("AWS_REGION", "AWS_DEFAULT_REGION"))
                  .or(() -> setting("region"))
                  .orElse(Endpoint.DEFAULT_REGION),
              Endpoint.usesVirtualHosts(server, style),
              bundle.isPresent() ? Authorities.in(bundle.get()) : Authorities.PUBLIC,
              "",
              given.requesterPays));
    } catch (IllegalArgumentException e) {
      throw new BucketException(Kind.OTHER, String.valueOf(e.getMessage()), e);
    }
  }

  private Optional<String> configuredUrl() {
    if (variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS")
        .or(() -> setting("ignore_configured_endpoint_urls"))
        .filter(Boolean::parseBoolean)
        .isPresent()) {
      return Optional.empty();
    }
    return variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
        .or(() ->
            setting("services")
                .flatMap(section -> files.getSection("services", section))
                .flatMap(section -> section.property("s3.endpoint_url")))
        .or(() -> setting("s3.endpoint_url"))
        .or(() -> setting("endpoint_url"));
  }

  /** For requests that are not signed. A proxy may still want its password. */
  public AccessKeys.Source unsigned() {
    return () -> new AccessKeys("", "", "", proxies.logins());
  }

  /** Follows changes of the profile's files, and renews keys before they expire. */
  @Override
  public synchronized AccessKeys current() throws BucketException {
    if (System.nanoTime() - readAt > REREAD_NANOS) {
      reread();
    }
    try {
      AwsCredentials found = resolve();
      String token = found instanceof AwsSessionCredentials session ? session.sessionToken() : "";
      return new AccessKeys(found.accessKeyId(), found.secretAccessKey(), token, proxies.logins());
    } catch (RuntimeException e) {
      // The causes may quote what a credential_process has printed.
      String why =
          provider instanceof InstanceProfileCredentialsProvider
              ? ""
              : " (" + String.valueOf(e.getMessage()).split(": ProfileFile", 2)[0] + ")";
      throw new BucketException(
          Kind.BAD_KEYS,
          "no credentials were found" + why + ": " + (signsIn() ? SIGN_IN_REMEDY : REMEDY));
    }
  }

  @GuardedBy("this")
  private AwsCredentials resolve() {
    if (provider == null && usesProfile() && hasAny(files, COMMAND_LINE_SETTINGS) && signsIn()) {
      provider = commandLine();
    }
    try {
      provider = provider != null ? provider : chooseProvider();
      return provider.resolveCredentials();
    } catch (RuntimeException e) {
      if (!signsIn() || provider instanceof ProcessCredentialsProvider) {
        throw e;
      }
      try {
        AwsCredentialsProvider exported = commandLine();
        AwsCredentials found = exported.resolveCredentials();
        replaceProvider(exported);
        return found;
      } catch (RuntimeException notExported) {
        e.addSuppressed(notExported);
        throw e;
      }
    }
  }

  private AwsCredentialsProvider commandLine() {
    List<String> words = new ArrayList<>(List.of("/bin/sh", "-c", EXPORT, "sh"));
    if (chosen != null) {
      words.add("--profile=" + chosen);
    }
    return ProcessCredentialsProvider.builder().command(words).build();
  }

  private boolean usesProfile() {
    return chosen != null || variable("AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE").isEmpty();
  }

  /** Whether the keys come from a server for roles or single sign-on. */
  private boolean signsIn() {
    return usesProfile()
        ? hasAny(files, SIGN_IN_SETTINGS)
        : variable("AWS_ACCESS_KEY_ID").isEmpty();
  }

  @GuardedBy("this")
  private void replaceProvider(@Nullable AwsCredentialsProvider next) {
    if (provider instanceof SdkAutoCloseable former) {
      former.close();
    }
    provider = next;
  }

  @GuardedBy("this")
  private void reread() throws BucketException {
    ProfileFile now = readFiles();
    readAt = System.nanoTime();
    // A file that is being rewritten must not make the instance's role take over.
    if (!now.equals(files) && hasCredentials(now)) {
      replaceProvider(null);
      files = now;
    }
  }

  private boolean hasCredentials(ProfileFile in) {
    return hasAny(in, PLAIN_SETTINGS) || hasAny(in, SIGN_IN_SETTINGS);
  }

  private boolean hasAny(ProfileFile in, List<String> settings) {
    return profileIn(in)
        .filter(profile -> settings.stream().anyMatch(profile.properties()::containsKey))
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
      return ProfileCredentialsProvider.builder()
          .profileFile(files)
          .profileName(ProfileText.sectionName(name))
          .build();
    }
    return variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI")
            .isPresent()
        ? ContainerCredentialsProvider.builder().build()
        : InstanceProfileCredentialsProvider.builder()
            .profileFile(files)
            .profileName(ProfileText.sectionName(name))
            .build();
  }
}
