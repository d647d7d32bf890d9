package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HomeClaimTest {
  @Test
  void hostsThatStartTogetherGetDirectoriesOfTheirOwn(@TempDir Path home) {
    Path first = home.resolve("regionfs/mnt");
    List<HomeClaim> hosts =
        IntStream.range(0, 16).mapToObj(i -> new HomeClaim(first, "gpu" + i)).toList();
    List<Path> claimed = hosts.parallelStream().map(host -> host.claim(text -> {})).toList();
    assertThat(claimed).doesNotHaveDuplicates().contains(first);
    assertThat(hosts).map(HomeClaim::directory).isEqualTo(claimed);
  }

  @Test
  void theStateOfAnEarlierReleaseGoesToTheFirstHost(@TempDir Path home) throws IOException {
    Path first = Files.createDirectory(home.resolve("mnt"));
    List<String> said = new ArrayList<>();
    assertThat(new HomeClaim(first, "alpha").claim(said::add)).isEqualTo(first);
    assertThat(new HomeClaim(first, "beta").claim(said::add)).hasFileName("mnt@beta");
    assertThat(new HomeClaim(first, "alpha").claim(said::add)).isEqualTo(first);
    assertThat(said).singleElement().asString().contains("alpha", "--state-dir");
  }
}
