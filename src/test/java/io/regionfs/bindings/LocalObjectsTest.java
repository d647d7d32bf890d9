package io.regionfs.bindings;

import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.Bindings;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** The Python package on a local filesystem. {@link BindingsIT} runs the same tests on mounts. */
@Tag("slow")
class LocalObjectsTest {
  static final List<String> PROGRAMS = List.of("objects.py", "queues.py", "versions.py");

  @ParameterizedTest
  @FieldSource("PROGRAMS")
  void passes(String program, @TempDir Path directory) throws Exception {
    Object[] arguments = {Seeds.choose(), directory, directory};
    Object[] command = Bindings.inPython(SyncRace.PROGRAMS.resolve(program));
    new Shell(Map.of()).run(Shell.words(arguments, command)).succeeded();
  }
}
