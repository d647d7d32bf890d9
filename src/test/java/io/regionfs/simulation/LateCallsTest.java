package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.regionfs.fs.OpenFile;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.NotPrimaryException;
import java.io.IOException;
import java.time.Duration;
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
    var unused = cluster.inBackground(opening);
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
    var unused = cluster.network.drop(call -> call.request().getHome().hasMakeCopy());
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
    var unused = cluster.operator().limitBytes(InodeId.ROOT, 1 << 20);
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
}
