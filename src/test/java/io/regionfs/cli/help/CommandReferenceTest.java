package io.regionfs.cli.help;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.cli.Main;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class CommandReferenceTest {
  private static final Path PAGE = Path.of("docs/commands.md");
  private static final Path GENERATED = Path.of("target/commands.md");

  /** The manual has other words for these. Only Slurm and Kubernetes have nodes. */
  private static final Pattern RETIRED_TERM =
      Pattern.compile(
          "(?i)\\b(nodes?(?! of (the Slurm|Kubernetes))|mount's process|processors?|data sets?"
              + "|time-outs?|at rest|troubles?|rights|gives? way|fetch\\w* ahead"
              + "|stores (into|by)|(with|have|has|its) copies)\\b");

  private static final String REFERENCE = CommandReference.of(Main.commandLine(new String[0]));

  @Test
  void thePageHasTheCurrentHelp() throws IOException {
    Files.writeString(GENERATED, REFERENCE);
    assertThat(Files.mismatch(PAGE, GENERATED))
        .withFailMessage("%s is out of date. To update it, run: cp %s %s", PAGE, GENERATED, PAGE)
        .isEqualTo(-1);
  }

  @Test
  void theHelpUsesNoRetiredTerm() {
    assertThat(RETIRED_TERM.matcher(REFERENCE).results().map(MatchResult::group)).isEmpty();
  }
}
