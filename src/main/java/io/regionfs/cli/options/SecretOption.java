package io.regionfs.cli.options;

import io.regionfs.base.model.UserInput;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.DefaultSecret;
import io.regionfs.net.auth.SecretFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The options for the cluster's secret and for encryption, of every command that connects to other
 * hosts.
 */
final class SecretOption {
  private static final String VARIABLE = "REGIONFS_SECRET_FILE";
  private static final String DECLINE_VARIABLE = "REGIONFS_NO_SECRET";
  private static final String ENCRYPT_VARIABLE = "REGIONFS_ENCRYPT";

  @Option(
      names = "--secret-file",
      paramLabel = "FILE",
      description =
          "The cluster's secret. Only hosts that have it can connect. Default:"
              + " $REGIONFS_SECRET_FILE, else /etc/regionfs/secret for root and"
              + " ~/.config/regionfs/secret for other users. A cluster's first process creates the"
              + " file at that path.")
  private @Nullable Path given;

  @Option(
      names = "--no-secret",
      description =
          "The cluster has no secret: anyone who reaches its ports can read and write all files."
              + " Default: $REGIONFS_NO_SECRET (yes or no), or no.")
  private boolean declined;

  @Option(
      names = "--encrypt",
      description =
          "Encrypt RPCs, file data and Raft traffic with TLS 1.3. This needs the secret, and"
              + " all hosts must give this option. On RDMA devices, only the Raft traffic is"
              + " encrypted. Default: $REGIONFS_ENCRYPT (yes or no), or no.")
  private boolean encrypt;

  private Map<String, String> environment = System.getenv();

  /** What the options and variables say. A file that they name has been checked. */
  SecretChoice choice() {
    if (isDeclined()) {
      return SecretChoice.NONE;
    }
    Path named = named();
    if (named == null) {
      return SecretChoice.UNSAID;
    }
    try {
      SecretFile.check(named);
    } catch (IOException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
    return SecretChoice.of(named);
  }

  /** The named file, or else the default one; null: there is no secret. */
  @Nullable Path file() {
    SecretChoice choice = choice();
    return choice.isUnsaid() ? DefaultSecret.of(environment).find().orElse(null) : choice.file();
  }

  /** An option counts more than a variable, and of the variables that of the file. */
  private boolean isDeclined() {
    return declined
        || (named() == null && UserInput.isOn("$" + DECLINE_VARIABLE, variable(DECLINE_VARIABLE)));
  }

  /**
   * Whether connections are to be encrypted.
   *
   * @throws IllegalArgumentException if the options contradict each other
   */
  boolean encrypts() {
    if (declined && given != null) {
      throw new IllegalArgumentException("give --secret-file or --no-secret, not both");
    }
    boolean encrypts =
        encrypt || UserInput.isOn("$" + ENCRYPT_VARIABLE, variable(ENCRYPT_VARIABLE));
    if (isDeclined() && encrypts) {
      throw new IllegalArgumentException(
          "--encrypt needs the cluster's secret: leave out --no-secret");
    }
    return encrypts;
  }

  /** Takes the secret and the encryption of a mount, unless an option says otherwise. */
  void adopt(@Nullable Path file, boolean encrypted) {
    if (given == null && !declined) {
      given = file;
      declined = file == null;
      environment = Map.of();
    }
    encrypt |= encrypted;
  }

  private String variable(String name) {
    return UserInput.strip(environment.getOrDefault(name, ""));
  }

  private @Nullable Path named() {
    if (given == null && variable(VARIABLE).isEmpty()) {
      return null;
    }
    Path chosen = given == null ? UserInput.path(variable(VARIABLE)) : given;
    return chosen.toAbsolutePath().normalize();
  }

  ClusterSecret read() {
    Path file = file();
    if (file == null && encrypts()) {
      throw new CommandException(
          "--encrypt needs the cluster's secret: copy it to "
              + DefaultSecret.of(environment).file()
              + ", or give --secret-file");
    }
    try {
      return ClusterSecret.in(file);
    } catch (IOException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }
}
