package io.regionfs.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.LocalTree;
import io.regionfs.base.model.PermissionScenario;
import io.regionfs.base.model.PermissionScenario.Action;
import io.regionfs.base.posix.LibC;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares what the service refuses with what the kernel refuses on tmpfs. */
@Tag("full")
class CallersIT {
  private static final int SCENARIOS = 3000;

  @Test
  void theServiceRefusesWhatTheKernelRefuses() throws IOException {
    assumeTrue(LibC.INSTANCE.getuid() == 0, "skipped: needs root, to act as other users");
    assumeTrue(System.getProperty("os.arch").equals("amd64"), "skipped: needs x86-64");
    long seed = Seeds.choose();
    Random random = new Random(seed);
    int refused = 0;
    try (ServiceTree service = new ServiceTree()) {
      for (int i = 0; i < SCENARIOS; i++) {
        PermissionScenario scenario = PermissionScenario.random(random);
        int expected = LocalTree.attempt(Path.of("/dev/shm"), scenario);
        if (isForTheService(scenario.action(), expected)) {
          assertThat(service.attempt(scenario, new Program(scenario.who())))
              .as("seed %d: %s", seed, scenario)
              .isEqualTo(expected);
          refused += expected == 0 ? 0 : 1;
        }
      }
    }
    assertThat(refused).isBetween(SCENARIOS / 10, SCENARIOS);
  }

  /** The home truncates, and fs.protected_hardlinks is a setting of each host. */
  private static boolean isForTheService(Action action, int expected) {
    return action != Action.TRUNCATE && !(action == Action.LINK && expected == Errno.EPERM.code());
  }
}
