package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The library's public classes, against those of its last release. With
 * -Dregionfs.api.release=true, the classes of today become those of the last release.
 */
class PublicApiTest {
  private static final Path RELEASED = Path.of("src/test/resources/io/regionfs/public-api.txt");

  /** The first line names the release. */
  private static final String VERSION = "version ";

  @Test
  void whatWasReleasedIsStillThere() throws Exception {
    List<String> api = api();
    if (Boolean.getBoolean("regionfs.api.release")) {
      List<String> lines = new ArrayList<>(List.of(VERSION + version()));
      lines.addAll(api);
      Files.write(RELEASED, lines);
    }
    List<String> released = Files.readAllLines(RELEASED);
    String last = released.get(0).substring(VERSION.length());
    assertThat(api)
        .as("what programs for version %s use", last)
        .containsAll(released.subList(1, released.size()));
  }

  @Test
  void theChangelogAndTheManualNameThisVersionAndTheLastRelease() throws IOException {
    List<String> headings =
        Files.readAllLines(Path.of("CHANGELOG.md")).stream()
            .filter(line -> line.startsWith("## "))
            .map(line -> line.substring("## ".length()))
            .map(heading -> heading.replaceFirst("\\d{4}-\\d\\d-\\d\\d", "DATE"))
            .toList();
    String last = Files.readAllLines(RELEASED).get(0).substring(VERSION.length());
    if (last.equals(version())) {
      assertThat(headings).startsWith(last + " (DATE)");
    } else {
      assertThat(headings).startsWith(version() + " (unreleased)", last + " (DATE)");
    }
    assertThat(Files.readString(Path.of("docs/library.md")))
        .contains("<version>" + version() + "</version>", "regionfs-" + version() + "-all.jar");
    assertThat(Files.readAllLines(Path.of("src/main/python/pyproject.toml")))
        .contains("version = \"" + version() + "\"");
  }

  private static String version() throws IOException {
    Matcher own =
        Pattern.compile("<artifactId>regionfs</artifactId>\\s*<version>([^<]+)</version>")
            .matcher(Files.readString(Path.of("pom.xml")));
    assertThat(own.find()).isTrue();
    return own.group(1);
  }

  /** So that nothing that is added can break a program. */
  @Test
  void nobodyElseExtendsPublicClasses() throws Exception {
    assertThat(publicClasses()).allMatch(type -> Modifier.isFinal(type.getModifiers()));
  }

  @Test
  void programsSeeOnlyPublicClassesAndThoseOfJava() throws Exception {
    for (Class<?> type : publicClasses()) {
      for (Member member : members(type)) {
        assertThat(typesOf(member))
            .as(member.toString())
            .allMatch(seen ->
                seen.isPrimitive()
                    || seen.getPackageName().startsWith("java.")
                    || seen.getPackage().equals(PublicApiTest.class.getPackage()));
      }
    }
  }

  private static List<Class<?>> typesOf(Member member) {
    List<Class<?>> types = new ArrayList<>();
    if (member instanceof Field field) {
      types.add(field.getType());
    } else if (member instanceof Executable executable) {
      types.addAll(List.of(executable.getParameterTypes()));
      types.addAll(List.of(executable.getExceptionTypes()));
      if (executable instanceof Method method) {
        types.add(method.getReturnType());
      }
    }
    return types.stream()
        .<Class<?>>map(type -> type.isArray() ? type.getComponentType() : type)
        .toList();
  }

  /** One line for each public class, and for each of its members. */
  private static List<String> api() throws Exception {
    List<String> lines = new ArrayList<>();
    for (Class<?> type : publicClasses()) {
      lines.add(
          type.toGenericString()
              + " extends "
              + type.getGenericSuperclass()
              + " implements "
              + Arrays.toString(type.getGenericInterfaces()));
      members(type).stream().map(PublicApiTest::describe).sorted().forEach(lines::add);
    }
    return lines;
  }

  private static String describe(Member member) {
    String text =
        member instanceof Field field
            ? field.toGenericString()
            : ((Executable) member).toGenericString();
    return "  " + text.replaceAll("\\b(synchronized|native) ", "");
  }

  private static List<Member> members(Class<?> type) {
    return Stream.of(
            type.getDeclaredFields(), type.getDeclaredConstructors(), type.getDeclaredMethods())
        .flatMap(Arrays::<Member>stream)
        .filter(member -> Modifier.isPublic(member.getModifiers()) && !member.isSynthetic())
        .toList();
  }

  /** Of this package, nested ones too. */
  private static List<Class<?>> publicClasses() throws Exception {
    List<Class<?>> found = new ArrayList<>();
    try (Stream<Path> files = Files.list(Path.of("target/classes/io/regionfs"))) {
      for (Path file : (Iterable<Path>) files.sorted()::iterator) {
        String name = file.getFileName().toString();
        if (name.endsWith(".class") && !name.equals("package-info.class")) {
          Class<?> type = Class.forName("io.regionfs." + name.replace(".class", ""));
          if (Modifier.isPublic(type.getModifiers())) {
            found.add(type);
          }
        }
      }
    }
    assertThat(found).isNotEmpty();
    return found;
  }
}
