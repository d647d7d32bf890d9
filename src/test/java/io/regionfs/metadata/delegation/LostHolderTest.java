package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.Files;
import io.regionfs.metadata.QuotaLimits;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.simulation.NodeHost;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The directories of a lost host become usable by themselves, and its last files are kept. */
class LostHolderTest extends DelegationScript {
  private static final int PAGE = 4096;

  private final NodeHost lost = add();
  private final NodeHost other = add(ALWAYS_ASKS);
  private final InodeId directory;
  private final InodeId known;
  private final InodeId late;
  private final Runnable reconnect;

  /** The service does not hear of the last commands. */
  LostHolderTest() {
    other.metadata().setQuota(new QuotaLimits(InodeId.ROOT, 0, 100L, 64L << 20));
    cluster.eventually(() -> assertThat(other.metadata().quotas().unaware()).isEmpty());
    directory = mkdir(lost, InodeId.ROOT, "d");
    known = write("known");
    lost.files().sync();
    reconnect = cluster.network.isolate(lost.name);
    late = write("temporary");
    lost.files().rename(directory, Name.of("temporary"), directory, Name.of("result"), 0);
    write("scratch");
    lost.files().unlink(directory, Name.of("scratch"));
    lost.files().rename(directory, Name.of("known"), directory, Name.of("renamed"), 0);
  }

  private InodeId write(String name) {
    return new Files(lost.files()).make(directory, name, "text of " + name);
  }

  private void awaitRelease() {
    cluster.allowErrors("directories were released", "The files that these changes made");
    cluster.pass(MetadataOptions.DEFAULT_RELEASE_AFTER);
    cluster.eventually(() -> assertThat(holderOf(directory)).isEqualTo(NodeId.NONE));
    reconnect.run();
  }

  private void assertSalvaged() {
    cluster.eventually(() -> assertThat(names(other, InodeId.ROOT)).hasSize(2));
    String name = names(other, InodeId.ROOT).get(1);
    Attributes found = other.metadata().lookup(InodeId.ROOT, Name.of(name));
    assertThat(name).startsWith("lost+found-");
    assertThat(found.mode() & 0777).isEqualTo(0700);
    assertThat(names(other, found.inode())).containsExactly(late.value() + "-result");
    assertThat(other.metadata().lookup(found.inode(), Name.of(late.value() + "-result")))
        .extracting(Attributes::inode, Attributes::home, Attributes::uid)
        .containsExactly(late, lost.id(), other.metadata().attributes(known).uid());
    assertThat(other.metadata().quotas().quotas().get(0).bytes()).isEqualTo(2 * PAGE);
    assertThat(other.metadata().checkQuotas(false).getDifferencesList()).isEmpty();
    assertThat(new Files(other.files()).content(late)).isEqualTo("text of temporary");
  }

  @Test
  void aHostThatComesBackTooLateUndoesNothing() {
    lost.kill();
    awaitRelease();
    assertThat(names(other, directory)).containsExactly("known");
    InodeId theirs = file(other, directory, "result");
    for (int i = 3; i < 100; i++) { // the lost host's allowance is free, too
      file(other, directory, "f" + i);
    }

    cluster.startAgain(lost);

    assertThat(other.metadata().lookup(directory, Name.of("result")).inode()).isEqualTo(theirs);
    assertThat(other.metadata().lookup(directory, Name.of("known")).inode()).isEqualTo(known);
    assertSalvaged();
  }

  @Test
  void aHostThatWasCutOffHearsThatItsChangesAreLost() {
    var fsync =
        cluster.runInBackground(() ->
            assertThatThrownBy(lost.metadata()::sync)
                .hasMessageContaining("last changes are lost"));

    awaitRelease();

    cluster.join(fsync);
    assertSalvaged();
    assertThat(lost.metadata().lookup(directory, Name.of("known")).inode()).isEqualTo(known);
  }

  @Test
  void othersGetTheRoomOfAHostThatIsAway() {
    lost.kill();
    int node = lost.id().value();
    cluster.await(
        () -> cluster.consensus.read(names -> !names.quotaHolders().hasAllowance(node)),
        () -> "its allowance does not end");
    reconnect.run();
    for (int i = 2; i < 100; i++) {
      file(other, InodeId.ROOT, "f" + i);
    }

    cluster.startAgain(lost);
    assertThat(names(other, directory)).containsExactlyInAnyOrder("renamed", "result");
    assertThat(other.metadata().checkQuotas(false).getDifferencesList()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theFilesGetTheirNamesAlthoughTheHolderOfTheRootIsAway(boolean restarts) {
    if (restarts) {
      lost.kill();
    }
    Runnable deliver = cluster.network.drop(call -> call.request().getOperation().hasSalvage());
    awaitRelease();
    NodeHost holder = add();
    cluster.eventually(() -> {
      for (int i = 0; i < 20; i++) {
        file(holder, InodeId.ROOT, "f");
        holder.files().unlink(InodeId.ROOT, Name.of("f"));
      }
      assertThat(holderOf(InodeId.ROOT)).isEqualTo(holder.id());
    });
    Runnable report =
        cluster.network.drop(call -> call.request().getOperation().getDelegated().getSentBy() != 0);
    holder.kill();
    cluster.awaitLeaseEnd(holder);
    deliver.run();
    if (restarts) {
      lost.start();
    }
    cluster.pass(Duration.ofMinutes(1));
    report.run();
    cluster.pass(Duration.ofSeconds(30));
    assertSalvaged();
  }

  @Test
  void aHostStartsAlthoughItsLeaseEndsBeforeItHasSentItsChanges() {
    lost.kill();
    Runnable deliver = cluster.network.drop(call -> call.request().getOperation().hasDelegated());
    reconnect.run();
    lost.start();
    cluster.pass(Duration.ofSeconds(30));
    deliver.run();
    cluster.await(lost::isUp, () -> "it does not start");
    assertThat(names(other, directory)).containsExactlyInAnyOrder("renamed", "result");
  }

  @Test
  void aHostThatComesBackInTimeLosesNothing() {
    lost.kill();
    cluster.awaitLeaseEnd(lost);
    reconnect.run();
    int most = (int) MetadataOptions.DEFAULT_RELEASE_AFTER.toSeconds();
    assertThat(other.metadata().fileCounts(List.of()).getReleaseSecondsMap().get(lost.id().value()))
        .isBetween(most * 5 / 6, most);

    cluster.startAgain(lost);

    assertThat(names(other, directory)).containsExactlyInAnyOrder("renamed", "result");
    assertThat(names(other, InodeId.ROOT)).containsExactly("d");
  }
}
