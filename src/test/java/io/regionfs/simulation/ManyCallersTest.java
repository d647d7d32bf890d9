package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.homes.RemoteOptions;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** More threads use a healthy home than it can serve within one deadline. */
class ManyCallersTest extends WorstMoments {
  private static final int THREADS = 300;
  private static final int BYTES = 8 << 10;

  private NodeHost.Node reader;
  private InodeId file;
  private List<Network.Call> connections;
  private long homeIsFreeAt;

  @BeforeEach
  void writeFileWithHole() {
    List<NodeHost.Node> nodes = start(2);
    Program home = new Program(nodes.get(0));
    file = makeFile(home.node, directory(home.node));
    try (OpenFile open = open(home.node, file)) {
      home.write(open, 1 << 20, BYTES, 7, false);
    }
    reader = nodes.get(1);
    connections =
        cluster.network.record(
            call -> call.from().equals(reader.toString()) && call.request().hasIntroduction());
  }

  @Test
  void callsQueue() {
    cluster.network.intercept((call, responder, next) -> {
      long now = cluster.scheduler.now();
      long delay = 0;
      if (call.request().hasHome()) {
        homeIsFreeAt = Math.max(now, homeIsFreeAt) + Duration.ofMillis(30).toNanos();
        delay = homeIsFreeAt - now;
      }
      cluster.scheduler.after(delay, () -> next.handle(call.request(), responder));
    });
    allReadOverOneConnection(0, 0); // each read of a hole is a call
  }

  @Test
  void transfersQueue() {
    cluster.network.nanosPerByte = 2000;
    allReadOverOneConnection(1 << 20, 7);
  }

  private void allReadOverOneConnection(long offset, long expected) {
    long start = cluster.scheduler.now();
    try (OpenFile open = open(reader, file)) {
      Runnable read =
          () -> assertThat(new Program(reader).read(open, offset, BYTES)).containsOnly(expected);
      cluster.inParallel(Collections.nCopies(THREADS, read));
    }
    assertThat(Duration.ofNanos(cluster.scheduler.now() - start))
        .isGreaterThan(RemoteOptions.defaults().attempt().multipliedBy(2));
    assertThat(connections).hasSize(1);
  }
}
