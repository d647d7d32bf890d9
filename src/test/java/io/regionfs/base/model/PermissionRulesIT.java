package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.LibC;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares the rules with the kernel's own, on tmpfs. */
@Tag("full")
class PermissionRulesIT {
  private static final int SCENARIOS = 6000;

  @BeforeEach
  void needsRoot() {
    assumeTrue(LibC.INSTANCE.getuid() == 0, "skipped: needs root, to act as other users");
    assumeTrue(System.getProperty("os.arch").equals("amd64"), "skipped: needs x86-64");
  }

  @Test
  void theRulesSayWhatTheKernelSays() throws IOException {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    Set<PermissionScenario.Action> permitted = EnumSet.noneOf(PermissionScenario.Action.class);
    Set<PermissionScenario.Action> refused = EnumSet.noneOf(PermissionScenario.Action.class);
    for (int i = 0; i < SCENARIOS; i++) {
      PermissionScenario scenario = PermissionScenario.random(random);
      int errno =
          LocalTree.inNewDirectory(
              Path.of("/dev/shm"),
              top -> {
                LocalTree tree = new LocalTree(top, scenario);
                int expected = ScenarioRules.errnoOf(tree, tree::id, scenario);
                assertThat(tree.attempt()).as("seed %d: %s", seed, scenario).isEqualTo(expected);
                return expected;
              });
      (errno == 0 ? permitted : refused).add(scenario.action());
    }
    assertThat(permitted).hasSameSizeAs(PermissionScenario.Action.values());
    assertThat(refused).hasSameSizeAs(PermissionScenario.Action.values());
  }
}
