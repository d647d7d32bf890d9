package io.regionfs.cli.persist;

import io.regionfs.admin.CommandException;
import io.regionfs.bucket.BucketAddress;
import io.regionfs.cli.bucket.BucketOptions;
import io.regionfs.model.UserInput;
import io.regionfs.persist.BucketTarget;
import io.regionfs.persist.DirectoryTarget;
import io.regionfs.persist.Target;
import java.io.IOException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Opens the targets that users name. */
public final class Targets {
  private static final Pattern URL = Pattern.compile("\\s*([a-zA-Z][a-zA-Z0-9+.-]*://|[sS]3:/).*");

  private Targets() {}

  public static boolean isUrl(String text) {
    return URL.matcher(text).matches();
  }

  /** The caller closes the result. */
  public static Target open(String text, BucketOptions buckets, CommandSpec command)
      throws IOException {
    try {
      if (BucketAddress.isOne(text)) {
        return new BucketTarget(buckets.open(BucketAddress.parse(text)));
      }
      if (isUrl(text)) {
        throw new IllegalArgumentException(
            "a target is a directory or s3://BUCKET/PREFIX: name the server with --endpoint-url");
      }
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
