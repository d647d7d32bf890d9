package io.regionfs;

import com.tngtech.archunit.core.domain.JavaClasses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A class of the package {@code from} uses one of another package of RegionFS. */
record PackageUse(String user, String from, String to) {
  private static final Path SOURCES = Path.of("src/main/java");
  private static final Pattern IMPORT =
      Pattern.compile("(?m)^import (?:static )?(io\\.regionfs(?:\\.[a-z]\\w*)*)\\.[A-Z*]");

  /** Reads the sources too, because a class file does not show an import for a comment. */
  static Set<PackageUse> all(JavaClasses classes) throws IOException {
    Set<PackageUse> uses = new HashSet<>();
    classes.stream()
        .flatMap(user -> user.getDirectDependenciesFromSelf().stream())
        .forEach(use ->
            uses.add(
                new PackageUse(
                    use.getOriginClass().getName(),
                    use.getOriginClass().getPackageName(),
                    use.getTargetClass().getPackageName())));
    for (Path source : sources()) {
      for (Matcher line = IMPORT.matcher(Files.readString(source)); line.find(); ) {
        uses.add(new PackageUse(source.toString(), packageOf(source), line.group(1)));
      }
    }
    uses.removeIf(use -> use.to.equals(use.from) || !(use.to + ".").startsWith("io.regionfs."));
    return uses;
  }

  static List<Path> sources() throws IOException {
    try (Stream<Path> files = Files.walk(SOURCES.resolve("io/regionfs"))) {
      return files.filter(file -> file.toString().endsWith(".java")).toList();
    }
  }

  static String packageOf(Path source) {
    return SOURCES.relativize(source.getParent()).toString().replace('/', '.');
  }
}
