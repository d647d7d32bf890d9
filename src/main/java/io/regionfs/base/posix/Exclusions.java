package io.regionfs.base.posix;

import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.util.List;
import java.util.Set;
import java.util.regex.PatternSyntaxException;

/**
 * Glob patterns for files and directories that are left out. A pattern with a slash matches the
 * path from the top directory, and any other a name at any depth. A slash at the end is ignored.
 */
public final class Exclusions {
  public static final Exclusions NONE = new Exclusions(List.of());

  private final List<PathMatcher> matchers;
  private final Set<String> names;

  /**
   * @throws IllegalArgumentException if a pattern is malformed
   */
  public Exclusions(List<String> patterns) {
    this(patterns.stream().map(Exclusions::matcher).toList(), Set.of());
  }

  private Exclusions(List<PathMatcher> matchers, Set<String> names) {
    this.matchers = matchers;
    this.names = names;
  }

  /** The same patterns, and the files with exactly these paths. */
  public Exclusions withFiles(Set<String> paths) {
    return new Exclusions(matchers, Set.copyOf(paths));
  }

  private static PathMatcher matcher(String pattern) {
    String glob = pattern.replaceFirst("/+$", "");
    String whole = glob.contains("/") ? glob.replaceFirst("^(\\.?/)?", "/") : "**/" + glob;
    try {
      return FileSystems.getDefault().getPathMatcher("glob:" + whole.replace("/**/", "{/,/**/}"));
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException(
          "'%s' is not a glob pattern: %s".formatted(pattern, e.getDescription()), e);
    }
  }

  public boolean isEmpty() {
    return matchers.isEmpty() && names.isEmpty();
  }

  public boolean covers(String name) {
    return names.contains(name) || matches(name);
  }

  public boolean matches(String name) {
    return matchers.stream().anyMatch(one -> one.matches(Path.of("/" + RawNames.shown(name))));
  }
}
