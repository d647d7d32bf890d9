package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A home loses its lease while it fills a copy, and gets it back. */
class NewCopyFaultsTest extends WorstMoments {
  private NodeHost home;
  private NodeHost backup;
  private InodeId file;
  private List<Network.Call> reports;

  @BeforeEach
  void writeFile() {
    Program writer = new Program(start(2).get(0));
    home = cluster.nodes.get(0);
    backup = cluster.nodes.get(1);
    reports = cluster.network.record(call -> changesLayout(call, home));
    file = makeFile(writer.node, InodeId.ROOT);
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, false);
    }
  }

  @Test
  void aLateFenceDropsNoCopyThatIsAboutToBeListed() {
    Runnable fence = cluster.network.hold(call -> changesLayout(call, backup));
    Runnable renew = loseLeaseWhileCopying();
    Runnable list = cluster.network.hold(call -> changesLayout(call, home));
    awaitReport(renew);

    fence.run();
    cluster.pass(Duration.ofSeconds(1));
    list.run();

    assertThatFileSurvivesItsHome();
  }

  @Test
  void lateNewsOfTheHomesEndDropNoListedCopy() {
    Runnable answer = cluster.network.holdReplies(this::asksWhoIsAlive);
    awaitReport(loseLeaseWhileCopying());

    answer.run();

    assertThatFileSurvivesItsHome();
  }

  @Test
  void aSecondEndOfTheHomeDropsNoListedCopy() {
    Runnable ask = cluster.network.hold(this::asksWhoIsAlive);
    awaitReport(loseLeaseWhileCopying());

    home.kill();
    cluster.pass(Duration.ofSeconds(12));
    ask.run();
    cluster.pass(Duration.ofSeconds(5));

    assertThat(backup.lent().hasBytesOf(file))
        .isEqualTo(cluster.consensus.layoutOf(file).hosts().contains(backup.id()));
  }

  @Test
  void aMoveGoesOnIfTheLeaseIsInDoubtWhenItsCopyIsFilled() {
    Runnable renew =
        cluster.network.drop(
            call -> call.from().equals(home.name) && call.request().hasMembership());
    Runnable finish = cluster.network.hold(call -> call.request().getHome().hasSetTimes());
    var move =
        cluster.runInBackground(
            () -> backup.node().core().home().regions().move(file, home.id(), backup.id()));
    cluster.await(() -> !home.node().membership().isLeaseHeld(), () -> "the lease lasts");

    finish.run();
    cluster.pass(Duration.ofMillis(100));
    renew.run();

    assertThat(cluster.join(move)).isTrue();
    assertThat(cluster.consensus.layoutOf(file).home()).isEqualTo(backup.id());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 3, 15})
  void aCopyThatIsWipedJustBeforeItIsListedIsMadeAgain(int secondsUntilListed) {
    Runnable list = cluster.network.hold(call -> changesLayout(call, home) && listsACopy(call));
    home.process().execute(() -> Programs.setAttribute(home.node(), file, "replicas", "2"));
    cluster.eventually(() -> assertThat(backup.lent().hasBytesOf(file)).isTrue());
    cluster.pass(Duration.ofSeconds(1));
    backup.kill();
    backup.loseMemory();
    cluster.startAgain(backup);
    cluster.pass(Duration.ofSeconds(secondsUntilListed));

    list.run();

    cluster.eventually(() -> assertThat(backup.lent().hasBytesOf(file)).isTrue());
    cluster.pass(Duration.ofSeconds(1));
    assertThatFileSurvivesItsHome();
  }

  private static boolean listsACopy(Network.Call call) {
    return call.request().getOperation().getChangeLayout().getLayout().getPartsList().stream()
        .anyMatch(part -> part.getInSyncCount() > 0);
  }

  /** Returns when the fail-over has begun. The result lets the home join again. */
  private Runnable loseLeaseWhileCopying() {
    Runnable fill = cluster.network.hold(call -> call.request().getHome().hasExpose());
    Runnable renew =
        cluster.network.drop(
            call -> call.from().equals(home.name) && call.request().hasMembership());
    home.process().execute(() -> Programs.setAttribute(home.node(), file, "replicas", "2"));
    cluster.await(() -> !home.node().membership().isLeaseHeld(), () -> "the lease lasts");
    fill.run();
    cluster.await(() -> backup.lent().heldCopies().isCandidate(file), () -> "no fail-over begins");
    cluster.pass(Duration.ofMillis(50));
    return renew;
  }

  private void awaitReport(Runnable renew) {
    reports.clear();
    renew.run();
    cluster.await(() -> !reports.isEmpty(), () -> "the copy is not finished");
    cluster.pass(Duration.ofMillis(50));
  }

  private boolean asksWhoIsAlive(Network.Call call) {
    return call.from().equals(backup.name)
        && call.request().getQuery().hasNodes()
        && backup.lent().heldCopies().isCandidate(file);
  }

  private void assertThatFileSurvivesItsHome() {
    cluster.await(
        () -> !cluster.consensus.layoutOf(file).part(0).inSync().isEmpty(),
        () -> "the copy is not listed");
    home.kill();
    try (OpenFile open = open(backup.node(), file)) {
      assertThat(new Program(backup.node()).read(open, 0, 8)).containsExactly(1);
    }
  }
}
