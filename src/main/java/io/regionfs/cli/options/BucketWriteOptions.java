package io.regionfs.cli.options;

import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The {@link BucketOptions} of a command that writes generations. */
public final class BucketWriteOptions extends BucketOptions {
  private static final String SINGLE_WRITER = "--single-writer";

  @Option(
      names = SINGLE_WRITER,
      description =
          "Promise that nobody else persists to this bucket's prefix at the same time. This is"
              + " needed for servers that do not support If-None-Match.")
  private boolean singleWriter;

  @Override
  public boolean isSingleWriter() {
    return singleWriter;
  }

  @Override
  public List<String> arguments() {
    return singleWriter
        ? Stream.concat(super.arguments().stream(), Stream.of(SINGLE_WRITER)).toList()
        : super.arguments();
  }
}
