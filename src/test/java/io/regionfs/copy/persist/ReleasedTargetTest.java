package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.StoredState;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Today's program on the target of {@link StoredState#RELEASE_0_6_0}. */
class ReleasedTargetTest extends PersistFixture {
  @BeforeEach
  void unpack() throws IOException, InterruptedException {
    StoredState.RELEASE_0_6_0.unpack(top);
  }

  @Test
  void eachGenerationLoads() throws IOException {
    for (int step = 2; step <= 3; step++) {
      Path loaded = load(step);
      assertThat(contents(loaded)).hasSize(6);
      assertThat(loaded.resolve("log")).content().endsWith("step " + step + "\n");
      assertThat(loaded.resolve("latest/shard-1")).hasContent((step + "1").repeat(5000));
      assertThat(loaded.resolve("step-2/shard-2")).hasContent("22".repeat(5000));
    }
  }

  @Test
  void theNextGenerationSendsOnlyWhatIsNew() throws IOException {
    tree = load();
    write("step-4/shard-1", LARGE);
    persist();
    assertThat(sent.bytes()).isEqualTo(LARGE);
    assertThat(Generation.numbers(target)).contains(3L, 4L);
    assertRestorable();
    assertNoGarbage();
  }
}
