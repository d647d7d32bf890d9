package io.regionfs.cli.mount;

import io.regionfs.cli.output.ExitCodes;
import io.regionfs.net.auth.DefaultSecret;
import io.regionfs.net.auth.SecretFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Makes the secret of a cluster. */
@Command(
    name = "secret",
    sortOptions = false,
    description = {
      "Create the secret that hosts need to join a cluster.",
      "%nA host connects only to hosts with the same secret. The first process of a cluster"
          + " creates the default secret file if it is missing. Copy the file to all hosts that"
          + " do not see it on a shared filesystem. The file must be readable only by its"
          + " owner.%n"
    },
    commandListHeading = "%nCommands:%n",
    footer = {
      "%nExample:",
      "  regionfs secret new /etc/regionfs.secret",
      "  regionfs mount /mnt/regions --listen 10.0.0.1 --secret-file /etc/regionfs.secret"
    })
public final class SecretCommand implements Runnable {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public void run() {
    if (spec != null) {
      throw new ParameterException(spec.commandLine(), "a command is missing: new or read-only");
    }
  }

  @Command(
      name = "read-only",
      description = {
        "Write a secret for read-only hosts into a new file.",
        "%nThis secret is derived from the cluster's. A host that has only this file can"
            + " read all files, but change nothing. Mount there with --read-only-host.%n"
      })
  int createForReadOnlyHosts(
      @Parameters(paramLabel = "SECRET", description = "The cluster's secret.") Path secret,
      @Parameters(paramLabel = "FILE", description = "The file to create. It must not exist yet.")
          Path file)
      throws IOException {
    SecretFile.createForReadOnlyHosts(secret, file);
    say("secret for read-only hosts in " + file + ": copy it to them, and not the cluster's");
    return ExitCodes.DONE;
  }

  private void say(String text) {
    if (spec != null) {
      PrintWriter out = spec.commandLine().getOut();
      out.println(text);
      out.flush();
    }
  }

  @Command(name = "new", description = "Write a new secret into a new file.")
  int create(
      @Parameters(
              paramLabel = "FILE",
              arity = "0..1",
              description =
                  "The file to create. It must not exist yet. Default: /etc/regionfs/secret for root,"
                      + " else ~/.config/regionfs/secret.")
          @Nullable Path given)
      throws IOException {
    DefaultSecret defaults = DefaultSecret.ofThisProcess();
    Path file = given;
    if (file == null) {
      defaults.makeDirectory();
      file = defaults.file();
    }
    SecretFile.create(file);
    say("new secret in " + file + ": copy it to all hosts of the cluster");
    return ExitCodes.DONE;
  }
}
