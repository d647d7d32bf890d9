package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The checker notices wrong errors and waits, also while a fault lasts. */
class CallsTest extends WorstMoments {
  private static final Duration LONGEST_WAIT = Duration.ofSeconds(20);

  private NodeHost.Node caller;
  private InodeId file;

  @BeforeEach
  void loseTheHomeOfAFile() {
    caller = new Calls(cluster, new Faults(cluster)).watch(start(2).get(0));
    NodeHost home = cluster.nodes.get(1);
    file = makeFile(home.node(), InodeId.ROOT);
    try (OpenFile open = open(home.node(), file)) {
      new Program(home.node()).write(open, 0, 8, 1, false);
    }
    home.kill();
    cluster.awaitLeaseEnd(home);
  }

  @Test
  void theLostHostsFileMayFail() {
    assertThatThrownBy(
            () -> {
              try (OpenFile open = caller.calls().open(file, Program.O_RDONLY, Program.CALLER)) {
                var _ = new Program(caller).read(open, 0, 8);
              }
            })
        .matches(e -> e instanceof FsException failure && Cause.COPIES_AWAY.explains(failure));
  }

  @Test
  void soMayOneOfAHostThatWasLostWhileItStarted() {
    NodeHost starting = cluster.newHost(AMPLE_BYTES, List.of());
    Predicate<Network.Call> inventory =
        call -> call.from().equals(starting.name) && call.request().getQuery().hasFilesAt();
    var _ = cluster.network.drop(inventory);
    starting.start();
    cluster.pass(Duration.ofSeconds(5));
    InodeId striped = makeFile(caller, directory(caller, "stripe", "2x64K"));
    try (OpenFile open = caller.calls().open(striped, Program.O_RDWR, Program.CALLER)) {
      assertThat(cluster.consensus.layoutOf(striped).parts()).hasSize(2);
      assertThat(starting.isUp()).isFalse();
      starting.kill();

      assertThatThrownBy(() -> new Program(caller).write(open, 64 << 10, 8, 1, false))
          .matches(e -> e instanceof FsException failure && Cause.COPIES_AWAY.explains(failure));
    }
  }

  /** The clocks cannot show that the append began after the restart of its file's next home. */
  @Test
  void soMayAnAppendThatMeetsAFailOverJustAfterASlowStart() {
    NodeHost home = cluster.add(AMPLE_BYTES, "dirsync");
    InodeId log = makeFile(home.node(), directory(home.node(), "replicas", "2"));
    NodeHost backup = cluster.host(cluster.consensus.layoutOf(log).part(0).inSync().get(0));
    Program writer = new Program(start(1).get(0));
    Outages outages = new Outages(cluster);
    try (OpenFile open = open(writer.node, log)) {
      writer.write(open, 0, 8, 1, true);
      backup.kill();
      Runnable join = cluster.network.hold(call -> call.request().getMembership().hasJoin());
      backup.start();
      cluster.pass(Duration.ofSeconds(3));
      join.run();
      cluster.await(backup::isUp, () -> "the backup does not start");
      var _ = cluster.network.isolate(home.name);
      Call append = new Call(cluster, writer.node, "write", List.of(0L, "", 0, 8, true, log), 0);
      append.noteCauses(outages);

      assertThatThrownBy(() -> writer.write(open, 0, 8, 2, true))
          .hasMessageContaining("not known whether the bytes were appended");
      append.noteCauses(outages);
      assertThat(append.causes).containsExactly(Cause.APPEND_IN_DOUBT);
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"EIO", "ENOSPC", "EDQUOT", "EINTR"})
  void noOtherCallMay(Errno errno) {
    cluster.network.intercept((call, responder, next) -> {
      if (call.request().getOperation().hasCreate()) {
        responder.reply(Reply.newBuilder().setErrno(errno.code()).build());
      } else {
        next.handle(call.request(), responder);
      }
    });

    assertThatThrownBy(this::makeAnotherFile).hasMessageContaining("fails without a cause");
  }

  @Test
  void noOtherCallMayWaitLong() {
    cluster.network.drop(call -> call.request().getOperation().hasCreate());

    assertThatThrownBy(this::makeAnotherFile).hasMessageContaining("makeFile of node1");
  }

  @Test
  void aWriteMayWaitForAQueueOfOlderOnes() {
    try (OpenFile open = openStripedFile()) {
      delayEachTurn();
      long start = cluster.scheduler.now();

      cluster.inParallel(
          Collections.nCopies(25, () -> new Program(caller).write(open, 0, 8, 1, true)));

      assertThat(Duration.ofNanos(cluster.scheduler.now() - start)).isGreaterThan(LONGEST_WAIT);
    }
  }

  @Test
  void butNotForYoungerOnes() {
    OpenFile open = openStripedFile();
    delayEachTurn();
    Set<Thread> starved = new HashSet<>();
    cluster.network.intercept((call, responder, next) -> {
      if (starved.contains(Thread.currentThread()) && call.request().getHome().hasReserveAppend()) {
        Reply busy = Reply.newBuilder().setErrno(Errno.EAGAIN.code()).build();
        cluster.scheduler.after(Duration.ofMillis(300).toNanos(), () -> responder.reply(busy));
      } else {
        next.handle(call.request(), responder);
      }
    });
    for (int i = 0; i < 5; i++) {
      boolean starves = i == 0;
      var _ =
          cluster.runInBackground(() -> {
            if (starves) {
              starved.add(Thread.currentThread());
            }
            Program program = new Program(caller);
            while (true) {
              program.write(open, 0, 8, 1, true);
            }
          });
    }

    assertThatThrownBy(() -> cluster.pass(LONGEST_WAIT)).hasMessageContaining("still waits");
  }

  /** Its first part is at another host than the caller. */
  private OpenFile openStripedFile() {
    NodeHost.Node maker = start(2).get(0);
    InodeId striped = makeFile(maker, directory(maker, "stripe", "2x64K"));
    assertThat(cluster.consensus.layoutOf(striped).home()).isEqualTo(maker.membership().node());
    cluster.network.delayRepeatedRefusals();
    cluster.pass(MetadataOptions.DEFAULT_LEASE);
    return caller.calls().open(striped, Program.O_RDWR, Program.CALLER);
  }

  private void delayEachTurn() {
    cluster.network.intercept((call, responder, next) ->
        cluster.scheduler.after(
            call.request().getHome().hasCommitAppend() ? Duration.ofSeconds(1).toNanos() : 0,
            () -> next.handle(call.request(), responder)));
  }

  private void makeAnotherFile() {
    cluster.runWithStory(
        () -> caller.calls().makeFile(InodeId.ROOT, Name.of("other"), 0666, Program.CALLER));
  }
}
