package io.regionfs.cli.output;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The program itself tells a terminal from a pipe. */
@Tag("full")
class TerminalIT {
  private static final String IN_A_TERMINAL = "import pty, sys; pty.spawn(sys.argv[1:])";

  @Test
  void aNameIsEscapedForATerminalAndInErrorsButNotForAPipe(@TempDir Path directory)
      throws Exception {
    Shell shell = new Shell(Map.of());
    Path file = directory.resolve("a\033[2J");
    assertThat(shell.run(Shell.REGIONFS, "secret", "new", file).succeeded().out())
        .contains(file.toString());
    assertThat(shell.run(Shell.REGIONFS, "secret", "new", file).err()).contains("a\\u001b[2J");
    assertThat(
            shell
                .run("python3", "-c", IN_A_TERMINAL, Shell.REGIONFS, "secret", "new", file + "b")
                .out())
        .contains("new secret in", "a\\u001b[2Jb")
        .doesNotContain("\033");
  }
}
