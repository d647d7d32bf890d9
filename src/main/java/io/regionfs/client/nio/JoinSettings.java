package io.regionfs.client.nio;

import io.regionfs.base.model.UserInput;
import io.regionfs.client.Addresses;
import io.regionfs.client.ClientOptions;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the settings that a program passes to {@code FileSystems.newFileSystem}. */
final class JoinSettings {
  private static final Logger LOG = LoggerFactory.getLogger(JoinSettings.class);
  private static final String SECRET_FILE = "secretFile";
  private static final String NO_SECRET = "noSecret";
  private static final String ENCRYPT = "encrypt";
  private static final String READ_ONLY = "readOnly";
  private static final String TIMEOUT = "timeout";
  private static final String NAME = "name";
  private static final Set<String> KNOWN =
      new TreeSet<>(List.of(SECRET_FILE, NO_SECRET, ENCRYPT, READ_ONLY, TIMEOUT, NAME));
  private static final Duration USUAL_TIMEOUT = Duration.ofMinutes(1);

  private final Map<String, ?> given;
  private final Map<String, String> environment;

  private JoinSettings(Map<String, ?> given, Map<String, String> environment) {
    this.given = given;
    this.environment = environment;
  }

  /**
   * @param environment has the defaults that the commands of RegionFS use too
   * @throws IllegalArgumentException for a setting that does not exist or has a wrong value
   */
  static ClientOptions of(
      ClusterAddress address, Map<String, ?> given, Map<String, String> environment) {
    for (String name : given.keySet()) {
      if (!KNOWN.contains(name)) {
        throw new IllegalArgumentException("there is no setting '" + name + "', only " + KNOWN);
      }
    }
    return new JoinSettings(given, environment).options(address);
  }

  private ClientOptions options(ClusterAddress address) {
    Path secret = secretFile();
    boolean encrypts = isSet(ENCRYPT, "REGIONFS_ENCRYPT");
    if (encrypts && secret == null) {
      throw new IllegalArgumentException(
          ENCRYPT + " needs the cluster's secret: set " + SECRET_FILE + " too");
    }
    return new ClientOptions(
        Addresses.services(address.services(), LOG::warn),
        text(NAME, null),
        secret,
        FabricRequest.auto().encrypted(encrypts),
        isSet(READ_ONLY, null),
        timeout());
  }

  /** Null: no secret. A setting counts more than a variable, as an option of a command does. */
  private @Nullable Path secretFile() {
    if (isSet(NO_SECRET, null)) {
      if (text(SECRET_FILE, null) != null) {
        throw new IllegalArgumentException(
            "set " + SECRET_FILE + " or " + NO_SECRET + ", not both");
      }
      return null;
    }
    String named = text(SECRET_FILE, "REGIONFS_SECRET_FILE");
    if (named != null) {
      return UserInput.path(named);
    }
    return isSet(NO_SECRET, "REGIONFS_NO_SECRET")
        ? null
        : ClientOptions.defaultSecretFile(environment);
  }

  /**
   * @param variable of the environment, for the default; null: there is none
   */
  private @Nullable String text(String name, @Nullable String variable) {
    Object value = given.get(name);
    String text = value != null || variable == null ? null : environment.get(variable);
    String chosen = UserInput.strip(Objects.toString(value == null ? text : value, ""));
    return chosen.isEmpty() ? null : chosen;
  }

  private boolean isSet(String name, @Nullable String variable) {
    String text = text(name, variable);
    return text != null && UserInput.isOn(name, text);
  }

  private Duration timeout() {
    if (given.get(TIMEOUT) instanceof Duration duration) {
      return duration;
    }
    String text = text(TIMEOUT, null);
    return text == null ? USUAL_TIMEOUT : UserInput.time(TIMEOUT, text, ChronoUnit.SECONDS);
  }
}
