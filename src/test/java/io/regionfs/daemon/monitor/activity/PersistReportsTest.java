package io.regionfs.daemon.monitor.activity;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.proto.PersistedDirectory;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class PersistReportsTest {
  private Duration now = Duration.ZERO;
  private final PersistReports reports = new PersistReports(() -> now.toNanos());

  private void report(String target, @Nullable String failure, boolean ended) {
    PersistStatus persistStatus =
        new PersistStatus("", "/ck", target, 1, 0, 0, 0, "quiet", failure);
    var _ = reports.onReport(new PersistStatus.Report(persistStatus, ended));
  }

  private List<String> failures() {
    return reports.all().stream().map(PersistedDirectory::getFailure).toList();
  }

  @Test
  void aFailureLastsUntilAPassSucceedsOrTheCommandEnds() {
    report("a", "no space", false);
    report("b", "denied", false);
    assertThat(failures()).containsExactly("no space", "denied");
    report("a", null, false);
    report("b", "denied", true);
    assertThat(failures()).containsExactly("");
  }

  @Test
  void aKilledCommandIsFailingForADay() {
    report("a", null, false);
    now = PersistStatus.PERIOD.multipliedBy(2);
    assertThat(failures()).containsExactly("");
    now = Duration.ofMinutes(2);
    assertThat(failures()).singleElement().asString().contains("killed or stopped 2 min ago");
    now = Duration.ofHours(25);
    assertThat(failures()).isEmpty();
  }
}
