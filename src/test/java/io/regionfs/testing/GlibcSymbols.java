package io.regionfs.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Compares the symbol versions in ELF files with those of the oldest supported C library. */
public final class GlibcSymbols {
  /** The last numbers of what RHEL 8 has: glibc 2.28, and the C++ library of GCC 8. */
  private static final Map<String, Integer> NEWEST =
      Map.of("GLIBC_2", 28, "GLIBCXX_3.4", 25, "CXXABI_1.3", 11);

  private static final Pattern SYMBOL =
      Pattern.compile("(\\w+) (\\w+)@@?(GLIBC_2|GLIBCXX_3\\.4|CXXABI_1\\.3)\\.(\\d+)");

  private GlibcSymbols() {}

  /** The symbols that a file needs and that library lacks. */
  public static List<String> tooNewIn(Path file) throws IOException, InterruptedException {
    return symbols(file).stream()
        .filter(symbol -> isUndefined(symbol) && !isOld(symbol))
        .map(MatchResult::group)
        .toList();
  }

  /**
   * Names in a newer libc that the oldest libc.so.6 has too. A name that also has a new version is
   * left out: it may have moved there from libpthread, librt, libdl or libutil, with its old
   * version.
   */
  public static Set<String> oldNamesIn(Path libc) throws IOException, InterruptedException {
    Map<String, Boolean> old =
        symbols(libc).stream()
            .filter(symbol -> !isUndefined(symbol))
            .collect(
                Collectors.toMap(
                    symbol -> symbol.group(2), GlibcSymbols::isOld, Boolean::logicalAnd));
    return old.keySet().stream().filter(old::get).collect(Collectors.toSet());
  }

  private static boolean isUndefined(MatchResult symbol) {
    return symbol.group(1).equals("UND");
  }

  private static boolean isOld(MatchResult symbol) {
    return Integer.parseInt(symbol.group(4)) <= NEWEST.getOrDefault(symbol.group(3), 0);
  }

  private static List<MatchResult> symbols(Path file) throws IOException, InterruptedException {
    Process readelf =
        new ProcessBuilder("readelf", "--wide", "--dyn-syms", file.toString())
            .redirectErrorStream(true)
            .start();
    String table = new String(readelf.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(readelf.waitFor()).as("readelf %s: %s", file, table).isZero();
    return table
        .lines()
        .filter(line -> line.contains("@"))
        .flatMap(line -> SYMBOL.matcher(line).results())
        .toList();
  }
}
