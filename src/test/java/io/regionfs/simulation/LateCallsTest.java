package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.fs.OpenFile;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A host acts on what it has learnt before a long wait. Seeds have found these orders of events.
 */
class LateCallsTest {
  private final SimulatedCluster cluster = new SimulatedCluster(1);
  private final NodeHost home = cluster.add(64 << 20, "dirsync");
  private final NodeHost other = cluster.add(64 << 20, "dirsync");
  private final InodeId file =
      home.files().makeFile(InodeId.ROOT, Name.of("file"), 0666, Program.CALLER).inode();

  LateCallsTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private OpenFile open(NodeHost host) {
    return host.files().open(file, Program.O_RDWR, Program.CALLER);
  }

  private void write(NodeHost host) {
    try (OpenFile open = open(host)) {
      new Program(host.node()).write(open, 0, 8, 1, false);
    }
  }

  private void loseLease(NodeHost host) {
    Runnable heal =
        cluster.network.drop(
            call -> call.from().equals(host.name) && call.request().hasMembership());
    cluster.awaitLeaseEnd(host);
    heal.run();
  }

  @Test
  void aFirstWriterThatHasLostItsLeaseDoesNotReportAnEmptyFile() {
    Runnable heal = cluster.network.drop(call -> call.request().getHome().hasAttach());
    Supplier<Throwable> opening = () -> catchThrowable(() -> open(other).close());
    var _ = cluster.inBackground(opening);
    cluster.pass(Duration.ofSeconds(1));
    write(home);
    loseLease(other);
    cluster.awaitRenewals();
    var second = cluster.inBackground(opening); // before the first one's close
    home.kill();
    cluster.join(second);
    heal.run();
    cluster.startAgain(home);

    assertThat(home.files().attributes(file).size()).isEqualTo(8);
  }

  @Test
  void aReplacedHomeMakesNoEmptyRegion() {
    write(home);
    Programs.setAttribute(home.node(), file, "replicas", "2");
    long version = cluster.consensus.layoutOf(file).version();
    var _ = cluster.network.drop(call -> call.request().getHome().hasMakeCopy());
    Runnable heal = cluster.network.isolate(home.name);
    cluster.eventually(
        () -> assertThat(cluster.consensus.layoutOf(file).home()).isEqualTo(other.id()));
    heal.run();
    cluster.eventually(() -> assertThat(home.lent().hasBytesOf(file)).isFalse());

    assertThatThrownBy(() -> home.lent().findOrMake(file, version))
        .isInstanceOf(NotPrimaryException.class);
  }

  @Test
  void anAllowanceWhoseAnswerWasLostIsGivenBack() {
    var _ = cluster.operator().limitBytes(InodeId.ROOT, 1 << 20);
    OpenFile open = open(other);
    new Program(other.node()).write(open, 0, 8, 1, false);
    Runnable deliver =
        cluster.network.hold(call -> call.request().getOperation().hasRequestAllowance());
    other.process().execute(() -> new Program(other.node()).write(open, 8192, 8, 1, false));
    cluster.pass(Duration.ofMillis(100));
    other.kill();
    cluster.pass(Duration.ofSeconds(3));

    deliver.run();
    cluster.pass(Duration.ofSeconds(30));

    assertThat(cluster.operator().checkQuotas().hosts()).allMatch(host -> host.different() == 0);
  }

  @Test
  void theJoinOfAKilledProcessDoesNotReplaceItsSuccessor() {
    List<Runnable> late = new ArrayList<>();
    var _ =
        cluster.network.intercept((call, responder, next) -> {
          if (late.isEmpty() && call.request().getMembership().hasJoin()) {
            late.add(() -> next.handle(call.request(), responder));
          } else {
            next.handle(call.request(), responder);
          }
        });
    other.kill();
    other.start();
    cluster.await(() -> !late.isEmpty(), () -> "it does not join");
    other.kill();
    cluster.startAgain(other);
    for (int i = 0; i < 10; i++) { // the network loses some calls of a dead process
      late.get(0).run();
    }
    cluster.pass(Duration.ofSeconds(5));
    write(other);
    assertThat(other.node().membership().lostLeases()).isZero();
  }

  @Test
  void aFileThatHasItsNameIsMadeAlthoughItsHomeIsLost() {
    Programs.setAttribute(home.node(), InodeId.ROOT, "replicas", "2");
    Programs.setAttribute(home.node(), InodeId.ROOT, "home", home.name);
    Runnable spare =
        cluster.network.drop(call -> {
          if (call.request().getHome().hasAttach() && home.isUp()) {
            home.kill();
          }
          return false;
        });
    InodeId made =
        other.files().makeFile(InodeId.ROOT, Name.of("new"), 0666, Program.CALLER).inode();
    spare.run();
    cluster.startAgain(home);
    try (OpenFile open = other.files().open(made, Program.O_RDWR, Program.CALLER)) {
      new Program(other.node()).write(open, 0, 8, 1, false);
      assertThat(cluster.consensus.layoutOf(made).part(0).inSync()).containsExactly(other.id());
    }
  }
}
