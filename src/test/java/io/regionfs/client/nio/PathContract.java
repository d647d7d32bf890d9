package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.ProviderMismatchException;
import java.util.List;
import java.util.regex.PatternSyntaxException;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Test;

/** Paths and their patterns, without files. */
public interface PathContract {
  /** An empty directory. */
  Path directory();

  private FileSystem fileSystem() {
    return directory().getFileSystem();
  }

  private Path path(String first, String... more) {
    return fileSystem().getPath(first, more);
  }

  @Test
  default void aPathIsItsNames() {
    Path path = path("/a//b", "", "c/");
    assertThat(path).hasToString("/a/b/c").isEqualTo(path("/a/b/c")).isAbsolute();
    assertThat(path.getNameCount()).isEqualTo(3);
    assertThat(path.getName(1)).hasToString("b");
    assertThat(path.subpath(1, 3)).hasToString("b/c");
    assertThat(path.getFileName()).hasToString("c");
    assertThat(path.getParent()).hasToString("/a/b");
    assertThat(path.getRoot()).hasToString("/");
    assertThat(path("/").getFileName()).isNull();
    assertThat(path("/").getParent()).isNull();
    assertThat(path("/").getNameCount()).isZero();
    assertThat(path("a").getParent()).isNull();
    assertThat(path("a").getRoot()).isNull();
    assertThat(path("").getNameCount()).isEqualTo(1);
    assertThat(path("").getFileName()).hasToString("");
    assertThat(path("", "a")).hasToString("a");
    assertThat((Iterable<Path>) path("a/b")).containsExactly(path("a"), path("b"));
    assertThatThrownBy(() -> path.getName(3)).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> path.subpath(1, 1)).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> path("a\0b")).isInstanceOf(InvalidPathException.class);
  }

  @Test
  default void pathsAreNormalized() {
    for (List<String> pair :
        List.of(
            List.of("/a/./b/../c", "/a/c"),
            List.of("../a/..", ".."),
            List.of("a/..", ""),
            List.of("/../a", "/a"),
            List.of("a/../../b", "../b"),
            List.of(".", ""),
            List.of("/", "/"))) {
      assertThat(path(pair.get(0)).normalize()).as(pair.get(0)).hasToString(pair.get(1));
    }
  }

  @Test
  default void pathsAreResolved() {
    assertThat(path("/a").resolve("b/c")).hasToString("/a/b/c");
    assertThat(path("/a").resolve("/b")).hasToString("/b");
    assertThat(path("/a").resolve("")).hasToString("/a");
    assertThat(path("").resolve("b")).hasToString("b");
    assertThat(path("/a/b").resolveSibling("c")).hasToString("/a/c");
    assertThat(path("/a").toAbsolutePath()).hasToString("/a");
    assertThat(path("a").toAbsolutePath()).isAbsolute();
  }

  @Test
  default void pathsAreRelativized() {
    for (List<String> three :
        List.of(
            List.of("/a/b", "/a/c/d", "../c/d"),
            List.of("/a/b", "/a/b", ""),
            List.of("/", "/a", "a"),
            List.of("/a", "/", ".."),
            List.of("", "a/b", "a/b"),
            List.of("a/b", "", "../.."),
            List.of("a", "a/b/c", "b/c"))) {
      Path from = path(three.get(0));
      assertThat(from.relativize(path(three.get(1)))).as(three.get(0)).hasToString(three.get(2));
    }
    assertThatThrownBy(() -> path("/a").relativize(path("b")))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> path("..").relativize(path("b")))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  default void pathsStartAndEndWithNames() {
    Path path = path("/foo/bar");
    assertThat(path.startsWith("/foo")).isTrue();
    assertThat(path.startsWith("/")).isTrue();
    assertThat(path.startsWith("/fo")).isFalse();
    assertThat(path.startsWith("foo")).isFalse();
    assertThat(path.startsWith("")).isFalse();
    assertThat(path.endsWith("bar")).isTrue();
    assertThat(path.endsWith("foo/bar")).isTrue();
    assertThat(path.endsWith("/foo/bar")).isTrue();
    assertThat(path.endsWith("/bar")).isFalse();
    assertThat(path.endsWith("")).isFalse();
    assertThat(path("").startsWith("")).isTrue();
    assertThat(path("").endsWith("")).isTrue();
    assertThat(path("/").endsWith("/")).isTrue();
  }

  @Test
  default void pathsAreComparedByTheirBytes() {
    assertThat(path("a")).isLessThan(path("b")).isEqualByComparingTo(path("a"));
    assertThat(path("/z")).isLessThan(path("a"));
    assertThat(path("a")).isLessThan(path("ä"));
    assertThat(path("a/b")).hasSameHashCodeAs(path("a/b")).isNotEqualTo(path("/a/b"));
  }

  @Test
  default void patternsMatch() {
    for (List<String> three :
        List.of(
            List.of("*.java", "A.java", "yes"),
            List.of("*.java", "a/A.java", "no"),
            List.of("**.java", "a/A.java", "yes"),
            List.of("*.{java,class}", "A.class", "yes"),
            List.of("foo.?", "foo.x", "yes"),
            List.of("foo.?", "foo.", "no"),
            List.of("/home/*/*", "/home/a/b", "yes"),
            List.of("/home/**", "/home/a/b", "yes"),
            List.of("[a-c]x", "bx", "yes"),
            List.of("[!a-c]x", "bx", "no"),
            List.of("[-a]", "-", "yes"),
            List.of("\\*", "*", "yes"),
            List.of("\\*", "a", "no"),
            List.of("a.b", "axb", "no"),
            List.of("a}", "a}", "yes"),
            List.of("a,b", "a,b", "yes"))) {
      PathMatcher matcher = fileSystem().getPathMatcher("glob:" + three.get(0));
      assertThat(matcher.matches(path(three.get(1))))
          .as(three.get(0) + " on " + three.get(1))
          .isEqualTo(three.get(2).equals("yes"));
    }
    assertThat(fileSystem().getPathMatcher("regex:a+").matches(path("aaa"))).isTrue();
    for (String wrong : List.of("glob:[a", "glob:{a", "glob:\\", "glob:{a{b}}", "regex:(")) {
      assertThatThrownBy(() -> fileSystem().getPathMatcher(wrong))
          .as(wrong)
          .isInstanceOf(PatternSyntaxException.class);
    }
    assertThatThrownBy(() -> fileSystem().getPathMatcher("sql:a"))
        .isInstanceOf(UnsupportedOperationException.class);
    assertThatThrownBy(() -> fileSystem().getPathMatcher("a"))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  default void aPathIsItsUri() {
    Path path = directory().resolve("a b%c/ü#?");
    URI uri = path.toUri();
    assertThat(uri.getPath()).endsWith("a b%c/ü#?");
    assertThat(fileSystem().provider().getPath(uri)).isEqualTo(path.toAbsolutePath());
  }

  @Test
  default void theFileSystemHasOneRoot() {
    assertThat(StreamSupport.stream(fileSystem().getRootDirectories().spliterator(), false))
        .containsExactly(path("/"));
    assertThat(fileSystem().getSeparator()).isEqualTo("/");
    assertThat(fileSystem().isOpen()).isTrue();
    assertThat(fileSystem().supportedFileAttributeViews()).contains("basic", "posix", "owner");
  }

  @Test
  default void aPathOfAnotherProviderIsRefused() {
    Path other = FileSystems.getFileSystem(URI.create("jrt:/")).getPath("/a");
    assertThat(path("/a").startsWith(other)).isFalse();
    assertThat(path("/a")).isNotEqualTo(other);
    assertThatThrownBy(() -> path("/a").resolve(other))
        .isInstanceOf(ProviderMismatchException.class);
  }
}
