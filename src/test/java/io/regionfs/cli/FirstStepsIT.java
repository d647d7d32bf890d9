package io.regionfs.cli;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands that a new user tries first work as they are printed. */
@SuppressWarnings("try") // an interrupt while the mounts are removed ends the test
class FirstStepsIT {
  @ParameterizedTest
  @ValueSource(strings = {"README.md", "docs/getting-started.md"})
  void theCommandsWork(String page) throws Exception {
    try (MountFixture mounts = new MountFixture()) {
      Path mount = mounts.directory.resolve("regions");
      // The state stays in the test's directory, and the node does not measure the transports.
      String prelude =
          """
          regionfs() {
            if [ "$1" = mount ]; then set -- "$@" --state-dir '%s' -o transport=threads; fi
            '%s' "$@"
          }"""
              .formatted(mounts.stateOf(mount), Shell.REGIONFS);
      for (ManualScript script : ManualScript.of(page)) {
        List<String> lines =
            script.lines().stream()
                .map(line -> line.replace("/mnt/regions", mount.toString()))
                .toList();
        script.withLines(lines).run(mounts.shell, mounts.directory, prelude);
      }
    }
  }
}
