package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.OpenFile;
import io.regionfs.model.InodeId;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A copy has all hosts write their mappings back, and then looks for marks. */
class LostStoresFaultsTest extends WorstMoments {
  private static final byte[] WRITE_BACK =
      "user.regionfs.write_back".getBytes(StandardCharsets.UTF_8);

  @Test
  void theWriteBackGoesOnAtAHostThatHasLostItsLeaseAndIsBack() {
    Program copier = new Program(start(2).get(0));
    NodeHost mapper = cluster.nodes.get(1);
    InodeId file = makeFile(copier.node, InodeId.ROOT);
    try (OpenFile own = open(copier.node, file);
        OpenFile mapped = open(mapper.node(), file)) {
      copier.write(own, 0, 8, 1, false);
      new MappedPages(cluster, mapper.node(), mapped).store(0, 2);
      Runnable deliver = cluster.network.drop(call -> call.request().getHome().hasBorrow());
      var written = cluster.inBackground(() -> copier.node.files().xattr(InodeId.ROOT, WRITE_BACK));
      Runnable tell = dropNewsAfterAnEnd(copier.node);
      Runnable reconnect = cutOffFromService(mapper);
      cluster.pass(Duration.ofSeconds(10));
      reconnect.run();
      cluster.await(() -> cluster.consensus.isLiving(mapper.id()), () -> "it does not join again");
      deliver.run();
      tell.run();

      assertThat(cluster.join(written)).isEmpty();
      assertThat(copier.read(own, 0, 8)).containsExactly(2);
    }
  }

  /** The node gets no further list of the hosts after one in which a host is not alive. */
  private Runnable dropNewsAfterAnEnd(NodeHost.Node node) {
    CompletableFuture<Void> heard = new CompletableFuture<>();
    return cluster.network.intercept((call, responder, next) -> {
      if (!call.from().equals(node.process().host) || !call.request().getQuery().hasNodes()) {
        next.handle(call.request(), responder);
      } else if (!heard.isDone()) {
        next.handle(
            call.request(),
            reply -> {
              if (reply.getNodes().getNodesList().stream().anyMatch(one -> !one.getAlive())) {
                heard.complete(null);
              }
              responder.reply(reply);
            });
      }
    });
  }
}
