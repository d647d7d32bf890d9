package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.net.verbs.Connection;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A program is killed while its call waits for a silent home. */
class KilledCallerTest extends WorstMoments {
  private static final int O_TRUNC = 01000;

  private NodeHost home;
  private NodeHost.Node caller;
  private InodeId file;

  @BeforeEach
  void writeFile() {
    caller = start(3).get(1);
    home = cluster.nodes.get(0);
    file = makeFile(home.node(), InodeId.ROOT);
    try (OpenFile open = open(home.node(), file)) {
      new Program(home.node()).write(open, 0, 8, 1, false);
    }
    cluster.pass(Duration.ofSeconds(1));
  }

  @Test
  void aTruncationEndsAtOnce() {
    AttributeChange size = new AttributeChange(null, null, null, 0L, null, null);
    killDuring(() -> {
      var _ = caller.files().setAttributes(file, size);
    });
    assertThatSettles(file);
  }

  @ParameterizedTest
  @ValueSource(ints = {Program.O_RDONLY, Program.O_RDWR})
  void anOpenThatTruncatesEndsAtOnce(int access) {
    killDuring(() -> caller.files().open(file, access | O_TRUNC, Program.CALLER).close());
    assertThatSettles(file);
  }

  @ParameterizedTest
  @ValueSource(strings = {"1", "2"})
  void aFileThatWasBeingCreatedIsClosed(String copies) {
    InodeId top = directory(caller, "replicas", copies);
    Runnable answer =
        cluster.network.holdReplies(call -> call.request().getOperation().hasCreate());
    cutBeforeKill(() ->
            caller.files().create(top, NAME, 0666, Program.O_RDWR, Program.CALLER).file().close())
        .run();
    answer.run();

    InodeId made = home.files().inodeOf(top, NAME);
    assertThatSettles(made);
    Program next = new Program(home.node());
    try (OpenFile open = open(next.node, made)) {
      next.write(open, 0, 8, 2, true);
      assertThat(next.read(open, 0, 16)).containsExactly(2);
    }
  }

  @Test
  void aRequestForALockDoesNotArriveAfterItsCancellation() {
    try (OpenFile own = open(caller, file);
        OpenFile other = open(home.node(), file)) {
      lock(other, LockRequest.Kind.SHARED);
      killBeforeArrival(
          request -> request.getLocks().getAwaited() != 0,
          () -> lock(own, LockRequest.Kind.SHARED));

      assertThat(other.conflicting(new LockRequest(1, false, LockRequest.Kind.EXCLUSIVE, 0, 0, 1)))
          .isNull();
    }
  }

  @Test
  void anOpenDoesNotArriveAfterItsClose() {
    killBeforeArrival(
        request -> request.getOperation().getOpen().getWrite(), () -> open(caller, file).close());

    assertThatSettles(file);
  }

  @Test
  void aLateRemovalLeavesNoNameInTheCache() {
    Runnable inquire = cluster.network.hold(one -> one.request().getOperation().hasOpen());
    Runnable arrive = cluster.network.hold(one -> one.request().getOperation().hasRemove());
    cutBeforeKill(() -> caller.files().unlink(InodeId.ROOT, NAME)).run();
    assertThat(Programs.list(caller, InodeId.ROOT)).containsExactly(NAME);
    arrive.run();
    cluster.pass(Duration.ofMillis(100));
    inquire.run();

    assertThat(Programs.list(home.node(), InodeId.ROOT)).isEmpty();
    assertThat(Programs.list(caller, InodeId.ROOT)).isEmpty();
  }

  /** An earlier command waits too, so that later ones do not acknowledge the killed one. */
  private void killBeforeArrival(Predicate<Request> command, Runnable call) {
    Runnable earlier = cluster.network.hold(one -> one.request().getOperation().hasCreate());
    var made = cluster.inBackground(() -> directory(caller));
    cluster.pass(Duration.ofMillis(100));
    Runnable arrive = cluster.network.hold(one -> command.test(one.request()));
    cutBeforeKill(call).run();
    cluster.pass(Duration.ofSeconds(3));
    arrive.run();
    cluster.pass(Duration.ofSeconds(1));
    earlier.run();
    var _ = cluster.join(made);
  }

  /** The lock is of another file, as with flock(1). A null kind stands for the close. */
  @ParameterizedTest
  @NullSource
  @EnumSource(names = {"UNLOCK", "SHARED"})
  @SuppressWarnings("try") // closing is the subject
  void aChangeDoesNotArriveAfterALockHasPassedOn(LockRequest.@Nullable Kind release) {
    InodeId lockFile = makeFile(caller, directory(caller));
    Program next = new Program(cluster.nodes.get(2).node());
    try (OpenFile held = open(caller, lockFile);
        OpenFile data = open(caller, file);
        OpenFile nextLock = open(next.node, lockFile);
        OpenFile nextData = open(next.node, file)) {
      lock(held, LockRequest.Kind.EXCLUSIVE);
      Runnable arrive = cluster.network.hold(call -> call.request().getHome().hasAppend());
      Runnable reconnect = cutBeforeKill(() -> new Program(caller).write(data, 0, 8, 2, true));

      if (release == null) {
        held.close();
      } else {
        lock(held, release);
      }
      lock(nextLock, LockRequest.Kind.SHARED);
      reconnect.run();
      arrive.run();
      cluster.pass(Duration.ofSeconds(1));

      assertThat(next.read(nextData, 0, 16)).containsExactly(1);
    }
  }

  @Test
  void theWaitForAFenceCountsFromTheEndOfTheConnection() {
    OpenFile open = open(caller, file);
    lock(open, LockRequest.Kind.EXCLUSIVE);
    assertThat(new Program(caller).read(open, 0, 8)).containsExactly(1);
    var _ = cluster.network.cut(cluster.nodes.get(1).name, home.name);
    Running running = inBackground(() -> new Program(caller).write(open, 0, 8, 2, false));
    cluster.pass(Connection.FENCED_AFTER.multipliedBy(2));

    running.thread().interrupt();
    cluster.pass(Duration.ofMillis(100));

    assertThat(running.failure()).isCompletedWithValueMatching(e -> e.errno() == Errno.EINTR);
  }

  private static void lock(OpenFile file, LockRequest.Kind kind) {
    file.lock(new LockRequest(1, false, kind, 0, Long.MAX_VALUE, 1), false);
  }

  private void killDuring(Runnable call) {
    Runnable reconnect = cluster.network.isolate(home.name);
    cutBeforeKill(call).run();
    reconnect.run();
  }

  /** The result ends the cut between the caller and the home. */
  private Runnable cutBeforeKill(Runnable call) {
    Running running = inBackground(call);
    cluster.pass(Duration.ofSeconds(1));

    Runnable reconnect = cluster.network.cut(cluster.nodes.get(1).name, home.name);
    running.thread().interrupt();
    cluster.pass(Duration.ofMillis(100));

    assertThat(running.failure()).isCompletedWithValueMatching(e -> e.errno() == Errno.EINTR);
    return reconnect;
  }

  private void assertThatSettles(InodeId inode) {
    cluster.eventually(() -> assertThat(home.metadata().attributes(inode).atHome()).isFalse());
  }
}
