package io.regionfs.cli.files;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.Users;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.cli.options.WrongUsage;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.daemon.state.RunningMounts;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Sets the limits of a directory or a user. */
@Command(
    name = "set",
    sortOptions = false,
    description = {
      "Set the limits of a directory tree or of a user.",
      "%nExisting files count against the limits. If they exceed the limit, they stay, but"
          + " nothing can be added. A directory's limits apply to all users, including root. Only"
          + " the user who mounted can set limits.%n"
    })
final class QuotaSetCommand implements Callable<Integer> {
  private static final String NONE = "none";

  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = "--user",
      paramLabel = "NAME|UID",
      description = "Limit this user in the whole filesystem. DIR is then the mount point.")
  private @Nullable String user;

  @Option(
      names = "--bytes",
      paramLabel = "SIZE|none",
      description =
          "The maximum memory that the files may use: a size such as 10G, or a share of what"
              + " the hosts lend now, such as 25%%. Holes use no memory.")
  private @Nullable String bytes;

  @Option(
      names = "--files",
      paramLabel = "N|none",
      description = "The maximum number of files, including directories and symlinks.")
  private @Nullable String files;

  @Parameters(paramLabel = "DIR", description = "A directory in a RegionFS mount.")
  private Path directory = Path.of("");

  @Override
  public Integer call() {
    if (files == null && bytes == null) {
      throw WrongUsage.of(spec, "give --bytes SIZE or --files N; 'none' removes a limit");
    }
    Long maxFiles = files == null ? null : count(files);
    Long maxBytes = bytes == null ? null : size(bytes);
    Long uid = user == null ? null : number(user);
    MountedPath found = MountedPath.of(directory);
    RunningMounts.Entry node = found.node();
    Path real = found.path();
    if (!Files.isDirectory(real)) {
      throw new CommandException(real + " is not a directory: files have no quota of their own");
    }
    if (uid != null && !real.equals(node.mountPoint())) {
      throw new CommandException(
          "a user's quota is for the whole filesystem: name the mount, " + node.mountPoint());
    }
    Long inode = uid == null ? found.inode() : null;
    QuotaMessages.SetLimits limits = new QuotaMessages.SetLimits(maxFiles, maxBytes, uid, inode);
    return report(node.control().ask(ControlCommand.QUOTA_SET, limits).unaware());
  }

  private int report(List<String> unaware) {
    if (!unaware.isEmpty() && spec != null) {
      PrintWriter err = spec.commandLine().getErr();
      err.println(
          "the limit is set, but these hosts do not enforce it yet: "
              + String.join(", ", unaware)
              + "; mount again there with this version");
      err.flush();
      return ExitCodes.FAILED;
    }
    return ExitCodes.DONE;
  }

  private long count(String text) {
    if (UserInput.is(text, NONE)) {
      return 0;
    }
    if (!UserInput.strip(text).matches("0*[1-9][0-9]{0,17}")) {
      throw WrongUsage.of(spec, "--files needs a number from 1, or 'none', not '" + text + "'");
    }
    return Long.parseLong(UserInput.strip(text));
  }

  private long size(String text) {
    try {
      return UserInput.is(text, NONE) ? 0 : UserInput.size(text, this::clusterBytes);
    } catch (IllegalArgumentException e) {
      throw WrongUsage.of(spec, "--bytes: " + e.getMessage() + "; 'none' removes the limit");
    }
  }

  /** Not from statfs(2), which shows a quota as the size of the filesystem. */
  private long clusterBytes() {
    Long lent =
        MountedPath.of(directory)
            .node()
            .control()
            .ask(ControlCommand.STATUS)
            .capacity()
            .clusterBytes();
    if (lent == null) {
      throw new CommandException("the metadata service does not answer: see 'regionfs status'");
    }
    return lent;
  }

  private long number(String text) {
    Integer known = Users.numberOf(text);
    long number;
    try {
      number = known == null ? Long.parseLong(text) : Integer.toUnsignedLong(known);
    } catch (NumberFormatException e) {
      throw new CommandException("there is no user " + text + " here: give the number", e);
    }
    if (number <= 0 || number >= 0xFFFF_FFFFL) {
      throw WrongUsage.of(spec, number == 0 ? "root has no quota" : text + " is no user's number");
    }
    return number;
  }
}
