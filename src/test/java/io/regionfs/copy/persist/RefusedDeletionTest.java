package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RefusedDeletionTest extends PersistFixture {
  @ParameterizedTest
  @ValueSource(strings = {TargetKeys.MANIFESTS, TargetKeys.FILES})
  void onlyItsOwnGenerationStays(String directory) throws IOException {
    PersistTarget refusing =
        new SteppedTarget(
            target,
            moment -> {
              if (moment.startsWith("before delete " + directory + "00000001")) {
                throw new AccessDeniedException(moment);
              }
            });
    for (int generation = 1; generation <= 6; generation++) {
      write("model", generation);
      assertThat(persist(tree, refusing, keeping(1)).pruningFailure().isPresent())
          .isEqualTo(generation > 1);
    }
    assertThat(target.list(TargetKeys.FILES).values()).containsExactlyInAnyOrder(1L, 6L);
  }
}
