package io.regionfs.cli.options;

import io.regionfs.daemon.options.GenericMountOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Stack;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Lets every long option of a command also stand in its {@code -o} lists, as fstab needs it: {@code
 * -o memory=4G} is {@code --memory=4G}.
 */
public final class LongOptionsInLists implements IParameterPreprocessor {
  /** These are options of the lists, too, where the last one counts. */
  private static final Set<String> IN_BOTH = Set.of("lifetime", "squash", "read-only-host");

  @Override
  @SuppressWarnings("JdkObsolete") // picocli's signature
  public boolean preprocess(
      Stack<String> arguments, CommandSpec command, ArgSpec list, Map<String, Object> info) {
    if (arguments.isEmpty()) {
      return false; // picocli says that the value is missing
    }
    List<String> rest = new ArrayList<>();
    List<String> found = new ArrayList<>();
    for (String word : GenericMountOptions.split(List.of(arguments.pop()))) {
      (isLongOption(word, command) ? found : rest).add(word);
    }
    for (String word : found) {
      arguments.push("--" + name(word) + word.replaceFirst("[^=]*", "").replace("\"", ""));
    }
    arguments.push(String.join(",", rest));
    return false; // picocli goes on with what is left of the list
  }

  /** Mount options usually have underscores, where long options have hyphens. tmpfs says size. */
  private static String name(String word) {
    String name = word.split("=", 2)[0].replace('_', '-');
    return name.equals("size") ? "memory" : name;
  }

  private static boolean isLongOption(String word, CommandSpec command) {
    String name = name(word);
    OptionSpec option = command.findOption("--" + name);
    return option != null && !option.hidden() && !option.usageHelp() && !IN_BOTH.contains(name);
  }
}
