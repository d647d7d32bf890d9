package io.regionfs.cli.options;

import io.regionfs.admin.CommandException;
import io.regionfs.auth.ClusterSecret;
import io.regionfs.auth.SecretFile;
import io.regionfs.model.UserInput;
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
  private static final String ENCRYPT_VARIABLE = "REGIONFS_ENCRYPT";

  @Option(
      names = "--secret-file",
      paramLabel = "FILE",
      description =
          "The cluster's secret, from 'regionfs secret new'. Only hosts that have it can"
              + " connect. Default: $REGIONFS_SECRET_FILE, or no secret.")
  private @Nullable Path given;

  @Option(
      names = "--encrypt",
      description =
          "Encrypt calls, file bytes and the Raft log with TLS 1.3. Needs the secret, and all"
              + " hosts must give it. On RDMA devices only the log is encrypted. Default:"
              + " $REGIONFS_ENCRYPT (yes or no), or no.")
  private boolean encrypt;

  private Map<String, String> environment = System.getenv();

  /** The file, which has been checked; null: there is no secret. */
  @Nullable Path file() {
    Path chosen = path();
    if (chosen != null) {
      try {
        SecretFile.check(chosen);
      } catch (IOException e) {
        throw new CommandException(String.valueOf(e.getMessage()), e);
      }
    }
    return chosen;
  }

  /**
   * Whether connections are to be encrypted.
   *
   * @throws IllegalArgumentException if they cannot be, for want of a secret
   */
  boolean encrypts() {
    if (!encrypt && !UserInput.isOn("$" + ENCRYPT_VARIABLE, variable(ENCRYPT_VARIABLE))) {
      return false;
    }
    if (path() == null) {
      throw new IllegalArgumentException(
          "--encrypt needs the cluster's secret: give --secret-file, which 'regionfs secret new'"
              + " writes");
    }
    return true;
  }

  /** Takes the secret and the encryption of a mount, unless --secret-file is given. */
  void adopt(@Nullable Path file, boolean encrypted) {
    if (given == null) {
      given = file;
      environment = Map.of();
    }
    encrypt |= encrypted;
  }

  private String variable(String name) {
    return UserInput.strip(environment.getOrDefault(name, ""));
  }

  private @Nullable Path path() {
    if (given == null && variable(VARIABLE).isEmpty()) {
      return null;
    }
    Path chosen = given == null ? UserInput.path(variable(VARIABLE)) : given;
    return chosen.toAbsolutePath().normalize();
  }

  ClusterSecret read() {
    try {
      return ClusterSecret.in(path());
    } catch (IOException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }
}
