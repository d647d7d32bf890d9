package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.ReferencedClassObject;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.Md5;
import io.regionfs.base.posix.processes.SpawnedProcess;
import io.regionfs.fs.fuse.LibFuse2;
import io.regionfs.testing.GlibcSymbols;
import io.regionfs.testing.cluster.Shell;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import jnr.ffi.LibraryLoader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** RegionFS needs nothing that glibc 2.28 lacks. {@link PackagedRuntimeIT} checks the package. */
class OldGlibcIT {
  /**
   * All interfaces of classes that load a library with jnr-ffi, except those of other libraries.
   */
  static List<Class<?>> bindings() {
    JavaClasses product =
        new ClassFileImporter()
            .withImportOption(new ImportOption.DoNotIncludeTests())
            .importPackages("io.regionfs");
    List<Class<?>> found = new ArrayList<>();
    for (JavaClass loading : product) {
      if (loading.getMethodCallsFromSelf().stream()
          .anyMatch(call -> call.getTargetOwner().isEquivalentTo(LibraryLoader.class))) {
        loading.getReferencedClassObjects().stream()
            .map(ReferencedClassObject::getValue)
            .filter(JavaClass::isInterface)
            .forEach(binding -> found.add(binding.reflect()));
      }
    }
    assertThat(found).contains(LibC.class, AtSyscalls.Calls.class, SpawnedProcess.Calls.class);
    found.removeAll(List.of(LibFuse2.class, Md5.LibCrypto.class));
    return found;
  }

  @ParameterizedTest
  @MethodSource("bindings")
  void javaBindsOnlyOldFunctions(Class<?> binding) throws Exception {
    String mapping =
        Files.readAllLines(Path.of("/proc/self/maps")).stream()
            .filter(line -> line.matches(".*/libc[.-][^/]*"))
            .findFirst()
            .orElseThrow();
    Set<String> old = GlibcSymbols.oldNamesIn(Path.of(mapping.substring(mapping.indexOf('/'))));
    assertThat(Stream.of("gettid", "fstat", "pthread_kill", "timer_create", "dlopen", "openpty"))
        .as("glibc 2.28 has these not at all, under other names, or in other libraries")
        .noneMatch(old::contains);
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
