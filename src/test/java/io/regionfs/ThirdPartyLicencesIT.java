package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;

/** The built jars name all that they bundle. A new dependency needs an entry in THIRD-PARTY.txt. */
class ThirdPartyLicencesIT {
  private static final String LIST = "META-INF/THIRD-PARTY.txt";
  private static final Pattern ARTIFACT = Pattern.compile("(?m)^  Artifact: (\\S+):(\\S+)$");

  @Test
  void theProgramNamesWhatItBundlesAndNothingElse() throws IOException {
    Path program = newest("target", "regionfs-*-all.jar");
    List<String> listed = directoriesOf(text(program, LIST));
    assertThat(bundledIn(program))
        .isNotEmpty()
        .allMatch(jar -> listed.stream().anyMatch(jar::contains), "is named in " + LIST);
    assertThat(listed)
        .allMatch(Files.readString(Path.of("target/test.classpath"))::contains, "is a dependency");
    assertThat(text(program, "META-INF/LICENSE")).contains("Apache License");
  }

  @Test
  void theLibraryNamesWhatItBundles() throws IOException {
    Path library = newest("target/library", "regionfs-client-*[0-9].jar");
    List<String> listed =
        directoriesOf(
            Arrays.stream(text(library, LIST).split("\n\n", -1))
                .filter(entry -> entry.contains("(library too)\n"))
                .collect(Collectors.joining("\n")));
    assertThat(bundledIn(library))
        .isNotEmpty()
        .allMatch(jar -> listed.stream().anyMatch(jar::contains), "is marked 'library too'");
    assertThat(text(library, "META-INF/LICENSE")).contains("Apache License");
  }

  @Test
  void everyLicenceHasItsTextAndIsInThePackagesCopyright() throws IOException {
    String list = Files.readString(Path.of("src/main/resources", LIST));
    String copyright = Files.readString(Path.of("scripts/package.d/debian/copyright"));
    Set<String> withoutText = Set.of("Apache-2.0", "CC0-1.0", "MPL-2.0");
    assertThat(Pattern.compile("(?m)^  Licence: ([\\w.-]+)").matcher(list).results())
        .extracting(found -> found.group(1))
        .isNotEmpty()
        .allMatch(name -> withoutText.contains(name) || list.contains("\nLicence " + name + "\n"))
        .allMatch(copyright::contains);
  }

  /** The directories of a Maven repository in which the listed artifacts lie. */
  private static List<String> directoriesOf(String list) {
    return ARTIFACT
        .matcher(list)
        .results()
        .map(found -> "/" + found.group(1).replace('.', '/') + "/" + found.group(2) + "/")
        .toList();
  }

  /** The dependencies of which the jar has a class, a native library or a script. */
  private static List<String> bundledIn(Path jar) throws IOException {
    Set<String> content = code(jar.toString());
    List<String> bundled = new ArrayList<>();
    for (String one : Files.readString(Path.of("target/test.classpath")).strip().split(":", -1)) {
      if (code(one).stream().anyMatch(content::contains)) {
        bundled.add(one);
      }
    }
    return bundled;
  }

  private static Set<String> code(String jar) throws IOException {
    try (ZipFile zip = new ZipFile(jar)) {
      return zip.stream()
          .map(ZipEntry::getName)
          .filter(name -> name.endsWith(".class") || name.endsWith(".so") || name.endsWith(".js"))
          .filter(name -> !name.endsWith("module-info.class"))
          .map(name -> name.replace("io/regionfs/shaded/", ""))
          .collect(Collectors.toSet());
    }
  }

  private static String text(Path jar, String name) throws IOException {
    try (ZipFile zip = new ZipFile(jar.toFile())) {
      ZipEntry entry = zip.getEntry(name);
      assertThat(entry).as("%s in %s", name, jar).isNotNull();
      return new String(zip.getInputStream(entry).readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static Path newest(String directory, String pattern) throws IOException {
    List<Path> jars = new ArrayList<>();
    try (DirectoryStream<Path> found = Files.newDirectoryStream(Path.of(directory), pattern)) {
      found.forEach(jars::add);
    }
    return jars.stream()
        .max((a, b) -> Long.compare(a.toFile().lastModified(), b.toFile().lastModified()))
        .orElseThrow();
  }
}
