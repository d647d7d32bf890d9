package io.regionfs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Classes and packages that are named as text exist. No compiler would notice that they moved. */
class ClassNamesTest {
  /** With dots, as a path or as a JNI symbol. The class may end with a wildcard. */
  private static final Pattern NAME =
      Pattern.compile(
          "io([./_])regionfs(?!\\1(?:shaded|proto)(?![a-z]))((?:\\1[a-z][a-z0-9]*+(?![-A-Z]))*)"
              + "(?:\\1([A-Z][A-Za-z0-9]*\\*?))?");

  private static final List<String> SEARCHED =
      List.of(
          "pom.xml",
          ".ci",
          "docs",
          "native",
          "scripts",
          "src/helm",
          "src/main",
          "src/test/resources/META-INF");

  private static final List<Path> SOURCES =
      List.of(Path.of("src/main/java/io/regionfs"), Path.of("src/test/java/io/regionfs"));

  @Test
  void scriptsNativeCodeAndResourcesNameOnlyWhatExists() throws IOException {
    List<String> missing = new ArrayList<>();
    for (String place : SEARCHED) {
      for (Path file : filesBelow(Path.of(place))) {
        if (!file.toString().matches(".*\\.(pyc|o|so)")) {
          missingIn(Files.readString(file, ISO_8859_1))
              .forEach(name -> missing.add(file + ": " + name));
        }
      }
    }
    assertThat(missing).isEmpty();
  }

  @Test
  void aMovedClassIsNoticedInEachSpelling() throws IOException {
    assertThat(missingIn("io.regionfs.cli.Main io/regionfs/cli/** Java_io_regionfs_cli_Main_main"))
        .isEmpty();
    assertThat(missingIn("io.regionfs.Main io/regionfs/gone/** Java_io_regionfs_net_Main_main"))
        .containsExactly("io.regionfs.Main", "io/regionfs/gone", "io_regionfs_net_Main");
  }

  /** Classes load them by relative names. */
  @Test
  void resourcesAreInThePackageOfAClassThatNamesThem() throws IOException {
    Path resources = Path.of("src/main/resources/io/regionfs");
    assertThat(filesBelow(resources))
        .isNotEmpty()
        .allSatisfy(resource -> {
          Path directory =
              SOURCES.getFirst().resolve(resources.relativize(resource)).resolve("..").normalize();
          Path users =
              Files.isDirectory(directory) ? directory : directory.resolve("..").normalize();
          assertThat(filesBelow(users))
              .as("the package of %s", resource)
              .filteredOn(source -> users.equals(source.getParent()))
              .anySatisfy(source ->
                  assertThat(source).content(ISO_8859_1).contains(resource.getFileName() + "\""));
        });
  }

  private static List<String> missingIn(String text) throws IOException {
    List<String> missing = new ArrayList<>();
    for (Matcher name = NAME.matcher(text); name.find(); ) {
      String directory = "." + name.group(2).replace(name.group(1), "/");
      if (!exists(directory, name.group(3) == null ? "*" : name.group(3) + ".java")) {
        missing.add(name.group());
      }
    }
    return missing;
  }

  private static boolean exists(String directory, String glob) throws IOException {
    for (Path sources : SOURCES) {
      Path place = sources.resolve(directory);
      if (Files.exists(place.resolve(glob))) {
        return true;
      }
      if (Files.isDirectory(place)) {
        try (DirectoryStream<Path> found = Files.newDirectoryStream(place, glob)) {
          if (found.iterator().hasNext()) {
            return true;
          }
        }
      }
    }
    return false;
  }

  private static List<Path> filesBelow(Path place) throws IOException {
    try (Stream<Path> files = Files.walk(place)) {
      return files.filter(Files::isRegularFile).toList();
    }
  }
}
