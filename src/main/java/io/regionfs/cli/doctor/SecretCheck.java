package io.regionfs.cli.doctor;

import io.regionfs.cli.options.FabricOptions;
import io.regionfs.daemon.NoSecretWarning;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.doctor.Finding;
import io.regionfs.daemon.doctor.Finding.Verdict;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.DefaultSecret;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks the secret file, and whether a mount with the given options, or one that runs, is without
 * a secret.
 */
final class SecretCheck {
  private static final String CHECK = "secret";

  private SecretCheck() {}

  /**
   * @param listen the address of a mount that is planned; null: none
   */
  static Finding examine(FabricOptions options, @Nullable InetSocketAddress listen) {
    ClusterSecret secret;
    boolean encrypts = options.request().encrypts();
    try {
      secret = options.secret();
      if (encrypts) {
        var _ = Encryption.with(secret);
      }
    } catch (CommandException | IOException e) {
      return new Finding(CHECK, Verdict.FAIL, String.valueOf(e.getMessage()), "");
    }
    if (options.secretChoice().declined()) {
      return open(listen == null ? "its ports" : listen.getAddress().getHostAddress());
    }
    List<Path> open =
        RunningMounts.ofThisUser().all().stream()
            .filter(node -> node.isRunning() && isOpen(node))
            .map(RunningMounts.Entry::mountPoint)
            .toList();
    if (!open.isEmpty()) {
      return open("the ports of " + open.get(0));
    }
    return new Finding(
        CHECK,
        Verdict.OK,
        secret.isPresent()
            ? options.secretFile() + " can be used" + (encrypts ? ", also to encrypt" : "")
            : "none yet: a new cluster makes "
                + DefaultSecret.ofThisProcess().file()
                + ", and to join one, copy its file there",
        "");
  }

  private static Finding open(String where) {
    return new Finding(
        CHECK,
        Verdict.WARN,
        "anyone who reaches " + where + " can read and write all files",
        NoSecretWarning.ADVICE);
  }

  private static boolean isOpen(RunningMounts.Entry node) {
    try {
      return !node.control().ask(ControlCommand.STATUS).node().secret();
    } catch (CommandException e) {
      return false; // 'status' says what is wrong with it
    }
  }
}
