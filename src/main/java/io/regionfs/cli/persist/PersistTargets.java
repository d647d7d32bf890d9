package io.regionfs.cli.persist;

import io.regionfs.base.model.UserInput;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.cli.output.Reporters;
import io.regionfs.copy.persist.BucketTarget;
import io.regionfs.copy.persist.DirectoryTarget;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.net.s3.BucketAddress;
import java.io.IOException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Opens the targets that users name. */
public final class PersistTargets {
  private static final Pattern URL = Pattern.compile("\\s*([a-zA-Z][a-zA-Z0-9+.-]*://|[sS]3:/).*");

  /** As rclone and scp name other hosts. A time of day is no such name. */
  private static final Pattern REMOTE = Pattern.compile("(?![^/:]*\\d\\d:\\d\\d(?!\\d))[^/]*:.*");

  private PersistTargets() {}

  /** A checkpoint that was meant for a server must not go below the working directory. */
  public static void requireMeantAsDirectory(String text, boolean hasBucketOptions) {
    Path path = UserInput.path(text);
    if (Files.isDirectory(path.resolve("manifests")) || text.matches("\\.{0,2}/.*")) {
      return;
    }
    if (REMOTE.matcher(text).matches() || (hasBucketOptions && !path.isAbsolute())) {
      throw new IllegalArgumentException(
          "%s would be a local directory: write s3://BUCKET/PREFIX for a bucket, or ./%s"
              .formatted(text, text));
    }
  }

  public static boolean isUrl(String text) {
    return URL.matcher(text).matches();
  }

  /** The caller closes the result. */
  public static PersistTarget open(String text, BucketOptions buckets, CommandSpec command)
      throws IOException {
    try {
      if (BucketAddress.isOne(text)) {
        Consumer<String> warnings = line -> Reporters.of(command).say(line);
        return new BucketTarget(
            buckets.open(BucketAddress.parse(text), warnings), buckets.isSingleWriter(), warnings);
      }
      if (isUrl(text)) {
        throw new IllegalArgumentException(
            "a target is a directory or s3://BUCKET/PREFIX: name the server with --endpoint-url");
      }
      requireMeantAsDirectory(text, !buckets.arguments().isEmpty());
      Path path = UserInput.path(text);
      if (Files.exists(path) && !Files.isDirectory(path)) {
        throw new CommandException(
            path + " is a file: a target is a directory or s3://BUCKET/PREFIX");
      }
      return new DirectoryTarget(path);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
  }
}
