package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Files get the hosts that have room and answer, whatever the list of nodes says. */
class OldFiguresTest extends WorstMoments {
  private static final int MIB = 1 << 20;
  private static final int HOST_MIB = 4;
  private static final Name OLD = Name.of("old");

  enum Reported {
    FULL,
    UNKNOWN
  }

  @ParameterizedTest
  @EnumSource
  void aFileSpillsOver(Reported reported) {
    NodeHost writer = hosts(3);
    report(reported);
    assertThat(write(writer, InodeId.ROOT, NAME, 10).parts()).hasSize(3);
  }

  @ParameterizedTest
  @EnumSource
  void aFileMovesAsAWhole(Reported reported) {
    NodeHost writer = hosts(2);
    NodeHost large = cluster.add(AMPLE_BYTES);
    report(reported);
    assertThat(write(writer, InodeId.ROOT, NAME, 6).hosts()).containsExactly(large.id());
  }

  @ParameterizedTest
  @EnumSource
  void aNewFileGetsItsStripesAndCopies(Reported reported) {
    NodeHost writer = hosts(4);
    InodeId top = directory(writer.node(), "stripe", "2", "replicas", "2");
    report(reported);
    assertShape(write(writer, top, NAME, 1), 2, 2);
  }

  @ParameterizedTest
  @EnumSource
  void aFileWithAFullBackupSpillsOverWithAllItsCopies(Reported reported) {
    NodeHost writer = cluster.add(AMPLE_BYTES);
    cluster.addAll(3, HOST_MIB * MIB);
    InodeId top = directory(writer.node(), "replicas", "2");
    report(reported);
    assertShape(write(writer, top, NAME, 6), 2, 2);
  }

  @ParameterizedTest
  @CsvSource({"FULL, true", "FULL, false", "UNKNOWN, true", "UNKNOWN, false"})
  void aNewFileGetsTheHomeThatItsDirectoryAsksFor(Reported reported, boolean named) {
    NodeHost writer = hosts(2);
    NodeHost large = cluster.add(AMPLE_BYTES);
    InodeId top = directory(writer.node(), "home", named ? large.name : "emptiest");
    report(reported);
    assertThat(write(writer, top, NAME, 1).home()).isEqualTo(large.id());
  }

  @ParameterizedTest
  @EnumSource
  void aMoveFindsATarget(Reported reported) throws InterruptedException {
    NodeHost writer = hosts(2);
    var _ = write(writer, InodeId.ROOT, NAME, 1);
    InodeId file = writer.files().inodeOf(InodeId.ROOT, NAME);
    writer.files().sync();
    report(reported);
    assertThat(cluster.operator().move(file, writer.id(), "")).isNotEmpty();
    assertThat(cluster.consensus.layoutOf(file).home()).isEqualTo(cluster.nodes.get(1).id());
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 3})
  void theBackupsOfARemovedFileAreFreedBeforeTheNextGetsFewerHosts(int remover) {
    NodeHost writer = hosts(4);
    InodeId top = directory(writer.node(), "stripe", "2", "replicas", "2");
    var _ = write(writer, top, OLD, 2 * HOST_MIB);
    cluster.awaitRenewals();
    Runnable free = cluster.network.hold(call -> call.request().getHome().hasDropCopy());
    cluster.nodes.get(remover).files().unlink(top, OLD);
    cluster.scheduler.after(Duration.ofMillis(300).toNanos(), free);
    assertShape(write(writer, top, NAME, 7), 2, 2);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void checkpointsThatFillTheClusterRotate(int remover) {
    NodeHost writer = hosts(3);
    InodeId top = directory(writer.node(), "stripe", "3");
    for (int round = 0; round < 12; round++) {
      assertShape(write(writer, top, NAME, 3 * HOST_MIB), 3, 1);
      cluster.nodes.get(remover).files().unlink(top, NAME);
    }
  }

  @ParameterizedTest
  @CsvSource({"3, 2, 1, 2", "5, 2, 2, 2", "4, 2, 2, 1", "3, 1, 2, 1", "2, 2, 1, 1"})
  void aNewFileAvoidsAHostThatWasJustLost(int hosts, int stripes, int copies, int parts) {
    NodeHost writer = hosts(hosts - 1);
    InodeId top = directory(writer.node(), "replicas", "" + copies);
    if (stripes > 1) {
      Programs.setAttribute(writer.node(), top, "stripe", "" + stripes);
    }
    NodeHost lost = cluster.add(AMPLE_BYTES);
    lose(lost);
    Layout layout = write(writer, top, NAME, 2);
    assertShape(layout, parts, copies);
    assertThat(layout.hosts()).doesNotContain(lost.id());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aHostThatWasJustLostIsNoHome(boolean named) {
    NodeHost writer = hosts(1);
    NodeHost lost = cluster.add(AMPLE_BYTES);
    InodeId top = directory(writer.node(), "home", named ? lost.name : "emptiest");
    lose(lost);
    assertThat(write(writer, top, NAME, 1).home()).isEqualTo(writer.id());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSilentHostIsNotFull(boolean striped) {
    NodeHost writer = hosts(2);
    InodeId top = striped ? directory(writer.node(), "stripe", "2") : InodeId.ROOT;
    cluster.scheduler.after(
        Duration.ofSeconds(7).toNanos(), cluster.network.isolate(cluster.nodes.get(1).name));
    assertShape(write(writer, top, NAME, striped ? 1 : 6), 2, 1);
  }

  @Test
  void aWriteIsRefusedWhenTheOnlyHostWithRoomHasLostItsLease() {
    NodeHost writer = hosts(2);
    lose(cluster.nodes.get(1));
    assertThatThrownBy(() -> write(writer, InodeId.ROOT, NAME, 6)).hasMessageContaining("ENOSPC");
  }

  @Test
  void rightHintsCostOneCallForEachFurtherHostOfAFile() {
    NodeHost writer = hosts(5);
    InodeId top = directory(writer.node(), "stripe", "3");
    cluster.awaitRenewals();
    List<Network.Call> calls = cluster.network.record(call -> call.request().getHome().hasLoad());
    assertShape(write(writer, InodeId.ROOT, NAME, 1), 1, 1);
    assertShape(write(writer, top, NAME, 1), 3, 1);
    assertThat(calls).hasSize(2);
  }

  @Test
  void theReportsOfAHostThatRefusesTheQuestionAreBelieved() {
    NodeHost writer = hosts(3);
    cluster.awaitRenewals();
    var _ =
        cluster.network.intercept((call, responder, next) -> {
          if (call.request().getHome().hasLoad()) {
            responder.reply(ErrorReplies.of(Errno.EIO, "region 0 is not here"));
          } else {
            next.handle(call.request(), responder);
          }
        });
    assertShape(write(writer, directory(writer.node(), "stripe", "2"), NAME, 10), 3, 1);
  }

  private NodeHost hosts(int count) {
    cluster.addAll(count, HOST_MIB * MIB);
    return cluster.nodes.get(0);
  }

  private void lose(NodeHost host) {
    cluster.awaitRenewals();
    var _ = cluster.network.isolate(host.name);
  }

  /** Falsifies all renewals from now on. */
  private void report(Reported reported) {
    var _ =
        cluster.network.intercept((call, responder, next) -> {
          Request.Builder request = call.request().toBuilder();
          if (request.getMembership().hasRenew()) {
            var renew = request.getMembershipBuilder().getRenewBuilder();
            if (reported == Reported.UNKNOWN) {
              renew.clearCapacityBytes().clearFabric();
            }
            renew.setUsedBytes(renew.getCapacityBytes());
          }
          next.handle(request.build(), responder);
        });
    cluster.awaitRenewals();
  }

  private static Layout write(NodeHost host, InodeId directory, Name name, int mebibytes) {
    var made = host.files().create(directory, name, 0666, Program.O_RDWR, Program.CALLER);
    Program writer = new Program(host.node());
    try (OpenFile file = made.file()) {
      for (int at = 0; at < mebibytes * MIB; at += MIB) {
        writer.write(file, at, MIB, 1, false);
      }
    }
    return host.metadata().attributes(made.attributes().inode()).layout();
  }

  private static void assertShape(Layout layout, int parts, int copies) {
    assertThat(layout.parts()).hasSize(parts).allMatch(part -> part.upToDate().size() == copies);
  }
}
