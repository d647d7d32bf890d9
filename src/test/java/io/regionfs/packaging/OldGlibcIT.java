package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.GlibcSymbols;
import io.regionfs.testing.cluster.Shell;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** RegionFS needs nothing that glibc 2.28 lacks. {@link PackagedRuntimeIT} checks the package. */
class OldGlibcIT {
  @ParameterizedTest
  @ValueSource(strings = {"io.regionfs.posix.LibC", "io.regionfs.posix.FilesAt$Calls"})
  void javaBindsOnlyOldFunctions(Class<?> binding) throws Exception {
    String mapping =
        Files.readAllLines(Path.of("/proc/self/maps")).stream()
            .filter(line -> line.matches(".*/libc[.-][^/]*"))
            .findFirst()
            .orElseThrow();
    Set<String> old = GlibcSymbols.oldNamesIn(Path.of(mapping.substring(mapping.indexOf('/'))));
    assertThat(old.contains("gettid")).as("gettid, of glibc 2.30").isFalse();
    assertThat(binding.getMethods())
        .filteredOn(method -> Modifier.isAbstract(method.getModifiers()))
        .extracting(Method::getName)
        .isNotEmpty()
        .allMatch(old::contains);
  }

  @Test
  void libdisniNeedsOnlyOldSymbols() throws Exception {
    Path library = Shell.TOP.resolve("target/native/libdisni.so");
    assumeThat(library).as("libdisni is built").exists();
    assertThat(GlibcSymbols.tooNewIn(library)).isEmpty();
  }

  @Test
  void theLibrariesInTheJarNeedOnlyOldSymbols(@TempDir Path directory) throws Exception {
    try (FileSystem jar = FileSystems.newFileSystem(Shell.jar());
        Stream<Path> entries = Files.walk(jar.getPath("/"))) {
      List<Path> libraries =
          entries
              .filter(
                  entry -> entry.toString().matches(".*(x86.64|linux64|aarch_?64|arm64).*\\.so"))
              .toList();
      assertThat(libraries).isNotEmpty();
      for (Path library : libraries) {
        Path copy =
            Files.copy(library, directory.resolve("so"), StandardCopyOption.REPLACE_EXISTING);
        assertThat(GlibcSymbols.tooNewIn(copy)).as("%s", library).isEmpty();
      }
    }
  }
}
