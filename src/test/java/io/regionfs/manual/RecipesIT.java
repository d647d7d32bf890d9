package io.regionfs.manual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.regionfs.testing.cluster.Bindings;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The recipes of the users' pages work as they are printed. */
@Tag("full")
class RecipesIT extends SharedCluster {
  private static final List<String> HOSTS = List.of("alpha", "beta");
  private static final String ON_HOST = "# on ";

  /** These need other hosts: KubernetesIT runs the page, FirstStepsIT and BatchJob the sections. */
  private static final Set<String> RUN_ELSEWHERE =
      Set.of("kubernetes.md", "Mount on one machine", "In a batch job");

  RecipesIT() {
    super(HOSTS.size(), 1);
  }

  @TestFactory
  Stream<DynamicTest> recipes(@TempDir Path root) throws IOException {
    makeWhatRecipesAssume(root);
    return allRecipes().stream()
        .map(recipe -> dynamicTest(recipe.heading(), () -> run(recipe, root)));
  }

  /** As in docs/inference.md, but with quotas that are soon used up. */
  @ParameterizedTest
  @CsvSource({"lmcache, none", "llmd, 600"})
  void aFullKvCacheTakesNewBlocksAndKeepsTheHotOnes(String pattern, String files) throws Exception {
    Path cache = Files.createDirectory(cluster.mnt(1).resolve(pattern));
    cluster.shell.run("setfattr", "-n", "user.regionfs.evict", "-v", "lru", cache).succeeded();
    cluster
        .exec(1, Shell.REGIONFS, "quota", "set", cache, "--bytes", "16M", "--files", files)
        .succeeded();

    Path imitation = Shell.TOP.resolve("scripts/bench.d/kv_cache.py");
    Path onBeta = cluster.mnt(2).resolve(pattern);
    Shell.Result hits =
        cluster.shell.run("python3", "-B", imitation, "hits", pattern, 16, 128, cache, onBeta);

    assertThat(Double.parseDouble(hits.succeeded().out().strip())).isGreaterThan(0.95);
    try (Stream<Path> left = Files.walk(onBeta)) {
      assertThat(left.filter(Files::isRegularFile).count())
          .as("of 288 blocks")
          .isBetween(64L, 128L);
    }
  }

  private static List<ManualScript> allRecipes() throws IOException {
    List<ManualScript> recipes = new ArrayList<>();
    try (Stream<Path> files = Files.list(Shell.TOP.resolve("docs"))) {
      for (Path page : files.sorted().toList()) {
        String name = page.getFileName().toString();
        if (name.endsWith(".md")
            && !RUN_ELSEWHERE.contains(name)
            && Files.readAllLines(page).contains("```sh")) {
          recipes.addAll(ManualScript.of("docs/" + name));
        }
      }
    }
    recipes.removeIf(recipe -> RUN_ELSEWHERE.contains(recipe.heading()));
    assertThat(recipes).isNotEmpty();
    return recipes;
  }

  private static void makeWhatRecipesAssume(Path root) throws IOException {
    Path checkpoint = Files.createDirectories(root.resolve("nfs/runs/old/step-9000"));
    Files.write(checkpoint.resolve("shard"), new byte[4 << 20]);
    Files.createFile(checkpoint.resolve(".metadata"));
  }

  private void run(ManualScript recipe, Path root) throws Exception {
    Path directory = Files.createTempDirectory(root, "recipe");
    String prelude =
        "host=1; regionfs() { '%s' exec $host -- '%s' \"$@\"; }; export PYTHONPATH='%s' %s"
            .formatted(
                Shell.TOP.resolve("scripts/cluster"),
                Shell.REGIONFS,
                Bindings.PYTHON,
                "PYTHONDONTWRITEBYTECODE=1");
    recipe.withLines(onThisCluster(recipe.lines(), root)).run(cluster.shell, directory, prelude);
  }

  /** Puts the names and paths of the test in place of the manual's. */
  private List<String> onThisCluster(List<String> lines, Path root) {
    List<String> result = new ArrayList<>();
    int host = 1;
    for (String line : lines) {
      if (line.startsWith(ON_HOST)) {
        host = HOSTS.indexOf(line.substring(ON_HOST.length())) + 1;
        if (host == 0) {
          throw new AssertionError("no such host: " + line);
        }
        result.add("host=" + host);
        continue;
      }
      for (int i = 0; i < HOSTS.size(); i++) {
        line = line.replaceAll("\\b" + HOSTS.get(i) + "\\b", "host-" + (i + 1));
      }
      result.add(
          line.replaceAll("(?<![\\w/])/nfs\\b", root + "/nfs")
              .replace("/mnt/regions", cluster.mnt(host).toString()));
    }
    return result;
  }
}
