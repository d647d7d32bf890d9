package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.Region;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

/** For orders of events that seeds have found. A seed tells another story when the code changes. */
@Tag("slow")
abstract class WorstMoments {
  static final long AMPLE_BYTES = 64 << 20;
  static final Name NAME = Name.of("file");
  static final Name TOP = Name.of("top");

  SimulatedCluster cluster;

  @BeforeEach
  void makeCluster() throws IOException {
    makeCluster(1);
  }

  void makeCluster(int seed) throws IOException {
    cluster = new SimulatedCluster(seed);
    cluster.scheduler.checksInvariants = true;
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  List<NodeHost.Node> start(int nodes) {
    return Stream.generate(() -> cluster.add(AMPLE_BYTES, "dirsync").node()).limit(nodes).toList();
  }

  static InodeId directory(NodeHost.Node node, String... attributes) {
    InodeId made = node.files().makeDirectory(InodeId.ROOT, TOP, 0777, Program.CALLER).inode();
    for (int i = 0; i < attributes.length; i += 2) {
      Programs.setAttribute(node, made, attributes[i], attributes[i + 1]);
    }
    return made;
  }

  static InodeId makeFile(NodeHost.Node node, InodeId directory) {
    return node.files().makeFile(directory, NAME, 0666, Program.CALLER).inode();
  }

  static OpenFile open(NodeHost.Node node, InodeId file) {
    return node.files().open(file, Program.O_RDWR, Program.CALLER);
  }

  static boolean changesLayout(Network.Call call, NodeHost host) {
    return call.from().equals(host.name) && call.request().getOperation().hasChangeLayout();
  }

  static boolean promotes(Network.Call call, NodeHost host) {
    return call.request().getOperation().getChangeLayout().getLayout().getPartsList().stream()
        .anyMatch(part -> part.getPrimary() == host.id().value());
  }

  /** Makes files in a directory until it, or another file there, is delegated to the host. */
  void awaitDelegation(NodeHost holder, InodeId top, InodeId file) {
    cluster.eventually(() -> {
      Name name = Name.of("made at " + cluster.scheduler.now());
      boolean delegated = cluster.consensus.holderOf(file).equals(holder.id());
      var _ = holder.files().makeFile(top, name, 0666, Program.CALLER);
      assertThat(delegated).isTrue();
    });
  }

  /** Returns when the host's lease has ended. The result ends the cut. */
  Runnable cutOffFromService(NodeHost host) {
    Runnable reconnect =
        cluster.network.drop(call -> call.from().equals(host.name) && !call.request().hasHome());
    cluster.pass(Duration.ofSeconds(15));
    return reconnect;
  }

  /**
   * A program's call that runs in the background.
   *
   * @param failure completes with null if the call succeeds
   */
  record Running(Thread thread, CompletableFuture<FsException> failure) {}

  Running inBackground(Runnable call) {
    CompletableFuture<Thread> thread = new CompletableFuture<>();
    var failure =
        cluster.inBackground(() -> {
          thread.complete(Thread.currentThread());
          return catchThrowableOfType(FsException.class, call::run);
        });
    return new Running(cluster.join(thread), failure);
  }

  void truncate(NodeHost.Node node, InodeId file, long size) {
    try (Region region =
        node.core().home().regions().open(file, cluster.consensus.layoutOf(file), false)) {
      region.truncate(size);
    }
  }
}
