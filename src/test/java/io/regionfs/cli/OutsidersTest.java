package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Keeps {@link OutsidersIT} complete. */
class OutsidersTest {
  /** The names of the commands that do something themselves. */
  private static Stream<String> commandsBelow(CommandLine group) {
    return group.getSubcommands().values().stream()
        .filter(one -> !one.getCommandSpec().usageMessage().hidden())
        .flatMap(one ->
            one.getSubcommands().isEmpty()
                ? Stream.of(one.getCommandSpec().qualifiedName())
                : commandsBelow(one));
  }

  @Test
  void eachCommandIsUsedBeforeTheSearch() throws IOException {
    String steps = Files.readString(OutsidersIT.FILES.resolve("steps.sh"));
    assertThat(commandsBelow(Main.commandLine()).filter(name -> !steps.matches(usageOf(name))))
        .as("the commands that steps.sh lacks; the driver needs a kubelet")
        .allMatch(name -> name.startsWith("regionfs csi "));
  }

  private static String usageOf(String command) {
    return "(?s).*\n +(\\S+ )*" + command + "\\s.*";
  }
}
