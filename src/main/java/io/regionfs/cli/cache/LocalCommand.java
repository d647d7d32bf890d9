package io.regionfs.cli.cache;

import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.processes.Inheritance;
import io.regionfs.base.posix.processes.SpawnedProcess;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.jobs.MissingCommand;
import io.regionfs.jobs.Reporter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Becomes a program that maps this host's cached copies itself. */
@Command(
    name = "local",
    showEndOfOptionsDelimiterInUsageHelp = true,
    description = {
      "Run a command with a local copy of a directory of sealed files.",
      "%nThis host fetches the files, and the command gets them in a read-only directory on"
          + " a tmpfs. Model weights that are mapped from there are in memory only once, for all"
          + " programs of the host. The copies count against --memory until the command exits.",
      "%nThe path of that directory is in $REGIONFS_LOCAL_DIR. This path also replaces {} in"
          + " arguments of the forms {}, {}/FILE and OPTION={}. If this host cannot provide"
          + " copies, the command gets DIR itself. The command replaces this process, so it"
          + " receives signals directly, and its exit code is the result.%n"
    },
    footerHeading = "%nExamples:%n",
    footer = {"  regionfs local /mnt/regions/models -- vllm serve {} --served-model-name llama"})
public final class LocalCommand implements Callable<Integer> {
  private static final String VARIABLE = "REGIONFS_LOCAL_DIR";
  private static final Pattern PLACE = Pattern.compile("^([^={]*=)?\\{}(?=/|\\z)");

  @Spec private @Nullable CommandSpec spec;

  @Parameters(
      index = "0",
      paramLabel = "DIR",
      description = "A directory of sealed or cached files.")
  private Path directory = Path.of("");

  @Parameters(
      index = "1..*",
      arity = "1..*",
      paramLabel = "COMMAND",
      description = "The command and its arguments, after --.")
  private List<String> words = List.of();

  @Override
  public Integer call() throws IOException {
    Inheritance inherited = Inheritance.ofLauncher();
    Reporter reporter = Reporters.of(Objects.requireNonNull(spec));
    if (!Files.isDirectory(directory)) {
      throw new CommandException(directory + " is not a directory that you can reach");
    }
    Path source = directory.toRealPath();
    Optional<MissingCommand> missing =
        MissingCommand.of(words.getFirst(), inherited.searchPath(), source);
    if (missing.isPresent()) {
      reporter.say(missing.get().reason());
      return missing.get().exitCode();
    }
    LocalDirectory local = LocalDirectory.of(source);
    if (!local.refusal().isEmpty()) {
      reporter.say("the command reads " + source + " through the mount: " + local.refusal());
    }
    String replacement = "$1" + Matcher.quoteReplacement(local.path());
    SpawnedProcess.replaceThisProcess(
        RawNames.ofLastArguments(words).stream()
            .map(word -> PLACE.matcher(word).replaceFirst(replacement))
            .toList(),
        inherited.with(Map.of(VARIABLE, RawNames.shown(local.path()))),
        local.hold());
    throw new CommandException("cannot start " + words.getFirst() + ": install util-linux");
  }
}
