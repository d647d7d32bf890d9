package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SearchPathsTest {
  @Test
  void onlyDirectoriesInTheMountAreRemoved() {
    Map<String, String> environment =
        new HashMap<>(
            Map.of("PATH", "/m/bin::/more:/x/..//m/:/bin", "TMPDIR", "/m", "DATA", "/m/data"));
    SearchPaths.keepOutOf(Path.of("/m"), environment);
    assertThat(environment).isEqualTo(Map.of("PATH", ":/more:/bin", "DATA", "/m/data"));
  }
}
