package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How copies, readers and jobs learn that a file has lost stores. */
class LostStoresFaultsTest extends WorstMoments {
  private static final long BYTES = 256L * MappedPages.PAGE;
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

  private InodeId sparseFileUnderQuota(NodeHost.Node node) {
    InodeId directory = directory(node);
    var _ = cluster.operator().limitBytes(directory, 16L * MappedPages.PAGE);
    InodeId file = makeFile(node, directory);
    node.files().setAttributes(file, new AttributeChange(null, null, null, BYTES, null, null));
    return file;
  }

  private void loseStores(NodeHost.Node node, OpenFile file) {
    MappedPages pages = new MappedPages(cluster, node, file);
    List<FsException> refusals = new ArrayList<>();
    pages.requests =
        (_, request) -> refusals.add(catchThrowableOfType(FsException.class, request::run));
    for (long at = 0; at < BYTES; at += MappedPages.PAGE) {
      pages.store(at, 1);
    }
    pages.dropPages(InodeId.ROOT, 0, Long.MAX_VALUE);
    assertThat(refusals.getLast().errno()).isEqualTo(Errno.EDQUOT);
  }

  private static void assertFails(Errno errno, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anEarlierReaderFailsUntilASyncAlsoIfItHasMissedTheRecall(boolean isCutOff) {
    List<NodeHost.Node> nodes = start(2);
    Program reader = new Program(nodes.get(1));
    InodeId file = sparseFileUnderQuota(nodes.get(0));
    try (OpenFile read = reader.node.files().open(file, Program.O_RDONLY, Program.CALLER);
        OpenFile mapped = open(nodes.get(0), file)) {
      assertThat(reader.read(read, BYTES - 8, 8)).containsExactly(0);
      String host = reader.node.process().host;
      Runnable reconnect =
          cluster.network.drop(call ->
              isCutOff
                  && !call.request().hasHome()
                  && (call.from().equals(host) || call.request().hasRecall()));
      loseStores(nodes.get(0), mapped);
      reconnect.run();

      assertFails(Errno.EIO, () -> reader.read(read, BYTES - 8, 8));
      assertFails(Errno.EIO, () -> read.seek(0, false));
      assertFails(Errno.EDQUOT, () -> mapped.fsync(false));
      assertThat(reader.read(read, BYTES - 8, 8)).containsExactly(0);
    }
  }

  @Test
  void theHostThatSetsAMarkFailsReadsBeforeTheReplyHasCome() {
    NodeHost.Node node = start(2).get(0);
    Program reader = new Program(node);
    InodeId file = sparseFileUnderQuota(node);
    try (OpenFile mapped = open(node, file)) {
      assertThat(reader.read(mapped, BYTES - 8, 8)).containsExactly(0);
      CompletableFuture<Runnable> lateReply = new CompletableFuture<>();
      Runnable stop =
          cluster.network.intercept((call, responder, next) -> {
            if (call.request().getOperation().getSetXattr().getInode() == file.value()) {
              next.handle(
                  call.request(), reply -> lateReply.complete(() -> responder.reply(reply)));
            } else {
              next.handle(call.request(), responder);
            }
          });
      var losing = cluster.runInBackground(() -> loseStores(node, mapped));
      cluster.await(lateReply::isDone, () -> "the file is not marked");

      assertFails(Errno.EIO, () -> reader.read(mapped, BYTES - 8, 8));

      stop.run();
      lateReply.join().run();
      cluster.join(losing);
    }
  }

  @Test
  void readsOfAnUnmarkedFileNeedNoServiceWhateverIsRecalled() {
    List<NodeHost.Node> nodes = start(2);
    Program reader = new Program(nodes.get(1));
    InodeId file = sparseFileUnderQuota(nodes.get(0));
    try (OpenFile read = reader.node.files().open(file, Program.O_RDONLY, Program.CALLER);
        OpenFile written = open(nodes.get(0), file)) {
      new Program(nodes.get(0)).write(written, 0, 8, 7, false);
      assertThat(reader.read(read, 0, 8)).containsExactly(7);
      nodes
          .get(0)
          .files()
          .setAttributes(file, new AttributeChange(0644, null, null, null, null, null));
      Runnable reconnect = cluster.network.drop(call -> !call.request().hasHome());
      long start = cluster.scheduler.now();
      assertThat(reader.read(read, 0, 8)).containsExactly(7);
      assertThat(Duration.ofNanos(cluster.scheduler.now() - start))
          .isLessThan(Duration.ofMillis(100));
      cluster.pass(Duration.ofSeconds(5));
      assertThat(reader.read(read, 0, 8)).containsExactly(7);
      reconnect.run();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"nothing", "close", "truncate", "read", "fsync", "release"})
  void aLossOutlivesItsFileUnlessACallOnAnyHostHasReportedIt(String call) {
    List<NodeHost.Node> nodes = start(2);
    NodeHost.Node other = nodes.get(1);
    InodeId file = sparseFileUnderQuota(nodes.get(0));
    try (OpenFile mapped = open(nodes.get(0), file);
        OpenFile there = open(other, file)) {
      other.files().unlink(other.files().inodeOf(InodeId.ROOT, Name.of("top")), NAME);
      loseStores(nodes.get(0), mapped);
      switch (call) {
        case "close" -> assertFails(Errno.EDQUOT, () -> mapped.flush(1));
        case "truncate" ->
            assertThat(
                    other
                        .files()
                        .setAttributes(file, new AttributeChange(null, null, null, 0L, null, null))
                        .size())
                .isZero();
        case "read" -> assertFails(Errno.EIO, () -> new Program(other).read(there, 0, 8));
        case "fsync" -> assertFails(Errno.EDQUOT, () -> there.fsync(false));
        case "release" -> assertFails(Errno.EDQUOT, () -> there.words().release(0));
        default -> {}
      }
    }
    byte[] name = "user.regionfs.unreported_losses".getBytes(StandardCharsets.UTF_8);
    if (List.of("nothing", "close", "truncate").contains(call)) {
      assertThat(other.files().xattr(InodeId.ROOT, name)).asString().isEqualTo("" + file.value());
    } else {
      assertFails(Errno.ENODATA, () -> other.files().xattr(InodeId.ROOT, name));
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
