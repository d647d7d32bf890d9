package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.NodeStatus.Trouble;
import io.regionfs.daemon.admin.Remedy;
import java.util.List;
import org.junit.jupiter.api.Test;

class TroubleLinesTest {
  private final TroubleLines lines = new TroubleLines(List.of("uses TCP; hides files"));

  private List<String> look(Trouble... troubles) {
    return lines.newOf(List.of(troubles));
  }

  @Test
  void aTroubleIsSaidOnceAlthoughItsFiguresChangeAndItComesBack() {
    Remedy[] remedies = {Remedy.of("raise --memory"), new Remedy("to move", "regionfs balance")};
    assertThat(look(Trouble.of("a", "has used 990 KiB, 1 file", remedies)))
        .containsExactly("trouble: a: has used 990 KiB, 1 file; raise --memory");
    assertThat(look()).isEmpty();
    assertThat(look(Trouble.of("a", "has used 1.0 MiB, 1,200 files", remedies))).isEmpty();
    assertThat(lines.ofFurtherHosts()).isEmpty();
  }

  @Test
  void onlyTheNewClausesOfAHostAreSaid() {
    assertThat(look(Trouble.of("a", "uses TCP"))).as("said at the start").isEmpty();
    assertThat(look(Trouble.of("a", "uses TCP; /d1 is full")))
        .containsExactly("trouble: a: /d1 is full");
    assertThat(look(Trouble.of("a", "/d1 is full; /d2 is full"), Trouble.of("", "no leader")))
        .containsExactly("trouble: a: /d2 is full", "trouble: no leader");
  }

  @Test
  void hostsShareALineAndLaterOnesAreNamedAtTheEnd() {
    assertThat(look(Trouble.of("a", "is full"), Trouble.of("b", "is full")))
        .containsExactly("trouble: a, b: is full");
    assertThat(look(Trouble.of("b", "is full"), Trouble.of("c", "is full"))).isEmpty();
    assertThat(look(Trouble.of("c", "is full"), Trouble.of("d", "is full"))).isEmpty();
    assertThat(lines.ofFurtherHosts()).containsExactly("trouble: later also c, d: is full");
  }
}
