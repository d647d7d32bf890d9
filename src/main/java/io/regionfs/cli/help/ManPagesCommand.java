package io.regionfs.cli.help;

import io.regionfs.cli.output.ExitCodes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Writes the manual pages of all commands. {@code scripts/package} calls it. */
@Command(
    name = "man-pages",
    hidden = true,
    description = "Write the manual pages of all commands into man1 and man8 of a directory.")
public final class ManPagesCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(paramLabel = "DIR", description = "The directory.")
  private Path directory = Path.of("");

  @Override
  public Integer call() throws IOException {
    if (spec != null) {
      for (ManPage page : ManPage.allOf(spec.root().commandLine())) {
        Path section = Files.createDirectories(directory.resolve("man" + page.section()));
        Files.writeString(section.resolve(page.fileName()), page.text());
      }
    }
    return ExitCodes.DONE;
  }
}
