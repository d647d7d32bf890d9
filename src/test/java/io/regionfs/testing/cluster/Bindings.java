package io.regionfs.testing.cluster;

import java.io.IOException;
import java.nio.file.Path;

/** Commands of programs that use regionfs.h or the Python module. */
public final class Bindings {
  public static final Path PYTHON = Shell.TOP.resolve("src/main/python");

  private Bindings() {}

  /** Compiles the program into a directory. */
  public static Object[] inC(Shell shell, Path source, Path directory)
      throws IOException, InterruptedException {
    Path program = directory.resolve(source.getFileName().toString().replace(".c", ""));
    Path headers = Shell.TOP.resolve("src/main/c");
    shell.run("cc", "-Wall", "-Werror", "-O2", "-I", headers, "-o", program, source).succeeded();
    return new Object[] {program};
  }

  public static Object[] inPython(Path source) {
    return new Object[] {"env", "PYTHONPATH=" + PYTHON, "python3", "-B", source};
  }
}
