package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.NodeStatus.Trouble;
import io.regionfs.daemon.admin.Remedy;
import java.util.List;
import org.junit.jupiter.api.Test;

class VisibleReportsTest {
  @Test
  void aTroubleLosesItsPathsButStays() {
    Trouble down = Trouble.of("a", "is down", Remedy.of("mount there again"));
    Trouble persist =
        Trouble.of("b", "does not persist /patients to s3://runs", Remedy.of("fix /patients"));

    List<Trouble> shown = VisibleReports.troubles(List.of(down, persist));

    assertThat(shown).startsWith(down).extracting(Trouble::host).containsExactly("a", "b");
    assertThat(shown.toString()).doesNotContain("patients", "runs");
  }
}
