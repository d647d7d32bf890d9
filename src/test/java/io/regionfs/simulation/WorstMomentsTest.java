package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.data.Region;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import io.regionfs.replication.IncomingReplicas;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Orders of events that seeds have found. A seed tells another story when the code changes. */
class WorstMomentsTest {
  private static final long AMPLE_BYTES = 64 << 20;
  private static final Name NAME = Name.of("file");

  private final SimulatedCluster cluster;

  WorstMomentsTest() throws IOException {
    cluster = new SimulatedCluster(1);
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private List<NodeHost.Node> start(int nodes) {
    return Stream.generate(() -> cluster.add(AMPLE_BYTES, "dirsync").node()).limit(nodes).toList();
  }

  private static InodeId directory(NodeHost.Node node, String... attributes) {
    InodeId made =
        node.files().makeDirectory(InodeId.ROOT, Name.of("top"), 0777, Program.CALLER).inode();
    for (int i = 0; i < attributes.length; i += 2) {
      Programs.setAttribute(node, made, attributes[i], attributes[i + 1]);
    }
    return made;
  }

  private static InodeId makeFile(NodeHost.Node node, InodeId directory) {
    return node.files().makeFile(directory, NAME, 0666, Program.CALLER).inode();
  }

  private static OpenFile open(NodeHost.Node node, InodeId file) {
    return node.files().open(file, Program.O_RDWR, Program.CALLER);
  }

  /** One of these writes is the one with which the host takes a write lease. */
  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 5, 6, 7})
  void aWriteToStripesWithCopiesSurvivesAnEarlierTruncationByAnotherHost(int writesBefore) {
    List<NodeHost.Node> nodes = start(4);
    InodeId file =
        makeFile(nodes.get(0), directory(nodes.get(0), "replicas", "2", "stripe", "2x64K"));
    Program writer = new Program(nodes.get(3));
    try (OpenFile open = open(writer.node, file)) {
      for (int i = 0; i < writesBefore; i++) {
        writer.write(open, 0, 8, 1, false);
      }
      var unused =
          nodes
              .get(0)
              .files()
              .setAttributes(file, new AttributeChange(null, null, null, 0L, null, null));
      writer.write(open, 0, 8, 2, false);
      assertThat(writer.read(open, 0, 8)).containsExactly(2);
    }
  }

  /** Else the first attempt can be carried out after the second, and after other hosts' writes. */
  @Test
  void aWriteIsNotRepeatedWhileTheHomeStillWorksOnItsFirstAttempt() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "2"));
    Program writer = new Program(cluster.add(AMPLE_BYTES, "dirsync").node());
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, false);
      List<Network.Call> attempts =
          cluster.network.record(call -> call.request().getHome().hasStore());
      Runnable release = cluster.network.hold(call -> call.request().getHome().getCopy() != 0);
      var write = cluster.runInBackground(() -> writer.write(open, 512 << 10, 8, 2, false));
      cluster.pass(Duration.ofMillis(2700)); // the writer waits for 2 s, and the home for 3 s

      assertThat(attempts).hasSize(1);
      release.run();
      var unused = cluster.join(write);
      assertThat(attempts).hasSize(2);
      assertThat(writer.read(open, 512 << 10, 8)).containsExactly(2);
    }
  }

  @Test
  void aStripedFileIsEmptyIfItsFirstWriterDiesBeforeItReachesTheHosts() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    Program other = new Program(cluster.nodes.get(0).node());
    InodeId file = makeFile(other.node, directory(other.node, "stripe", "2x64K"));
    NodeHost writer = cluster.add(AMPLE_BYTES, "dirsync");
    Predicate<Network.Call> attach =
        call -> call.from().equals(writer.name) && call.request().getHome().hasAttach();
    List<Network.Call> sent = cluster.network.record(attach);
    var unused = cluster.network.drop(attach);
    writer.process().execute(() -> open(writer.node(), file).close());
    cluster.await(() -> !sent.isEmpty(), () -> "the writer does not attach");

    writer.kill();
    cluster.pass(Duration.ofSeconds(30));

    try (OpenFile open = open(other.node, file)) {
      assertThat(other.read(open, 0, 8)).isEmpty();
      other.write(open, 64 << 10, 8, 1, false);
      assertThat(other.read(open, 64 << 10, 16)).containsExactly(1);
    }
  }

  @Test
  void aFileIsSettledIfItsLastWriterClosesItWithoutTheHome() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    Program reader = new Program(cluster.nodes.get(0).node());
    InodeId file = makeFile(reader.node, InodeId.ROOT);
    NodeHost writer = cluster.nodes.get(1);
    cluster.pass(Duration.ofSeconds(5)); // the service looks for such files after each join

    var unused = writer.metadata().open(file, true); // and it fails to make the region
    open(writer.node(), file).close();
    cluster.pass(Duration.ofSeconds(5));

    try (OpenFile open = open(reader.node, file)) {
      assertThat(reader.read(open, 0, 8)).isEmpty();
    }
  }

  @Test
  void aNodeStartsAlthoughAnAbsentHostHasTheDirectoryOfItsReplicatedFile() {
    NodeHost home = cluster.add(1 << 20, "dirsync"); // too small to keep a journal
    NodeHost backup = cluster.add(AMPLE_BYTES, "dirsync");
    NodeHost holder = cluster.add(AMPLE_BYTES);
    InodeId top = directory(home.node());
    InodeId file = makeFile(home.node(), top);
    try (OpenFile open = open(home.node(), file)) {
      new Program(home.node()).write(open, 0, 8, 1, false);
    }
    Programs.setAttribute(home.node(), file, "replicas", "2");
    cluster.eventually(
        () -> {
          Name name = Name.of("made at " + cluster.scheduler.now());
          boolean delegated = cluster.consensus.holderOf(file).equals(holder.id());
          var unused = holder.files().makeFile(top, name, 0666, Program.CALLER);
          assertThat(delegated).isTrue();
        });
    cluster.nodes.forEach(NodeHost::kill);
    cluster.pass(Duration.ofSeconds(15));

    cluster.startAgain(home);
    cluster.startAgain(backup);
    cluster.startAgain(holder);

    try (OpenFile open = open(holder.node(), file)) {
      assertThat(new Program(holder.node()).read(open, 0, 8)).containsExactly(1);
    }
  }

  @Test
  void aFileWithCopiesThatIsRemovedWhileItIsMadeLeavesNothing() throws InterruptedException {
    List<NodeHost.Node> nodes = start(2);
    InodeId top = directory(nodes.get(0), "replicas", "2");
    cluster.network.slowDown(nodes.get(0).toString());
    nodes.get(1).process().execute(() -> removeForEver(nodes.get(1), top));
    for (int i = 0; i < 20; i++) {
      var unused = makeFile(nodes.get(0), top);
      cluster.eventually(() -> assertThat(Programs.list(nodes.get(0), top)).isEmpty());
    }
    cluster.eventually(() -> assertThat(nodes.get(0).core().lent().status().regions()).isZero());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aHomeThatIsReplacedDuringItsOwnWriteRepeatsItAtTheNewHome(boolean appends) {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    Program cutOff = new Program(cluster.nodes.get(0).node());
    Program other = new Program(cluster.nodes.get(1).node());
    InodeId file = makeFile(cutOff.node, directory(cutOff.node, "replicas", "2"));
    try (OpenFile own = open(cutOff.node, file)) {
      cutOff.write(own, 0, 8, 1, false);
      Runnable reconnect = cluster.network.isolate(cluster.nodes.get(0).name);
      boolean[] written = {false};
      cutOff
          .node
          .process()
          .execute(
              () -> {
                cutOff.write(own, 8, 8, 2, appends);
                written[0] = true;
              });
      cluster.pass(Duration.ofSeconds(15));
      try (OpenFile far = open(other.node, file)) {
        other.write(far, 0, 8, 3, false);
        reconnect.run();
        cluster.await(() -> written[0], () -> "the write hangs");
        assertThat(other.read(far, 0, 32)).containsExactly(3, 2);
      }
    }
  }

  @Test
  void aFileIsMadeAlthoughTheHostOfItsCopyLosesItsLease() {
    makeFileWithACopy(
        top -> {
          var unused = cluster.network.isolate(cluster.nodes.get(1).name);
          cluster.pass(Duration.ofSeconds(15));
        });
  }

  @Test
  void aFileIsMadeAlthoughItsMakerLosesItsLeaseAndAnotherHostRemovesIt() {
    makeFileWithACopy(
        top -> {
          Runnable reconnect = cluster.network.isolate(cluster.nodes.get(0).name);
          cluster.pass(Duration.ofSeconds(15));
          cluster.nodes.get(1).files().unlink(top, NAME);
          reconnect.run();
        });
    for (NodeHost host : cluster.nodes) {
      cluster.eventually(() -> assertThat(host.lent().status().regions()).isZero());
    }
  }

  @Test
  void aCopyIsNotListedAfterItsHostHasDroppedIt() {
    List<InodeId> files = new ArrayList<>();
    makeFileWithACopy(
        top -> {
          NodeHost backup = cluster.nodes.get(1);
          files.add(backup.files().inodeOf(top, NAME));
          Runnable reconnect = cluster.network.isolate(cluster.nodes.get(0).name);
          cluster.eventually(() -> assertThat(backup.lent().hasBytesOf(files.get(0))).isFalse());
          var unused = cluster.network.drop(call -> call.request().getHome().hasMakeCopy());
          reconnect.run();
          cluster.pass(Duration.ofSeconds(5));
        });

    assertThat(cluster.consensus.layoutOf(files.get(0)).part(0).inSync()).isEmpty();
  }

  /**
   * @param meanwhile gets the directory, just before the service hears that the copy is in sync
   */
  private void makeFileWithACopy(Consumer<InodeId> meanwhile) {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    NodeHost.Node maker = cluster.nodes.get(0).node();
    InodeId top = directory(maker, "replicas", "2");
    Predicate<Network.Call> namesCopy =
        call ->
            call.request().getOperation().getChangeLayout().getLayout().getPartsList().stream()
                .anyMatch(part -> part.getInSyncCount() > 0);
    List<Network.Call> sent = cluster.network.record(namesCopy);
    Runnable release = cluster.network.hold(namesCopy);
    List<InodeId> made = new ArrayList<>();
    maker.process().execute(() -> made.add(makeFile(maker, top)));
    cluster.await(() -> !sent.isEmpty(), () -> "the file gets no copy");
    meanwhile.accept(top);
    release.run();
    cluster.await(() -> !made.isEmpty(), () -> "mknod hangs");
  }

  /** Returns when the host's lease has ended. The result ends the cut. */
  private Runnable cutOffFromService(NodeHost host) {
    Runnable reconnect =
        cluster.network.drop(call -> call.from().equals(host.name) && !call.request().hasHome());
    cluster.pass(Duration.ofSeconds(15));
    return reconnect;
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aFileIsNeitherSettledNorSealedWhileAHostWithoutALeaseWritesIt(int home) {
    List<NodeHost.Node> nodes = start(3);
    Program away = new Program(nodes.get(0));
    Program other = new Program(nodes.get(2));
    InodeId file = makeFile(nodes.get(home), InodeId.ROOT);
    try (OpenFile own = open(away.node, file);
        OpenFile read = other.node.files().open(file, 0, Program.CALLER)) {
      away.write(own, 0, 8, 1, false);
      try (OpenFile far = open(other.node, file)) {
        assertThat(other.read(far, 0, 32)).containsExactly(1);
      }
      Runnable reconnect = cutOffFromService(cluster.nodes.get(0));
      open(other.node, file).close();
      Programs.setAttribute(other.node, file, "sealed", "1");
      away.write(own, 8, 8, 2, false);
      assertThat(other.node.files().attributes(file).size()).isEqualTo(16);

      Runnable reopen = cluster.network.hold(call -> call.request().getOperation().hasOpen());
      reconnect.run();
      cluster.pass(Duration.ofSeconds(5));
      away.write(own, 16, 8, 3, false);
      assertThat(other.node.files().attributes(file).size()).isEqualTo(24);
      assertThat(other.read(read, 0, 32)).containsExactly(1, 2, 3);
      reopen.run();
    }
    cluster.eventually(() -> assertThat(other.node.files().attributes(file).isSealed()).isTrue());
  }

  @ParameterizedTest
  @ValueSource(strings = {"is killed", "is mounted again", "is forgotten"})
  @SuppressWarnings("MustBeClosedChecker") // the writer never closes
  void aFileIsSettledWhenItsWriterWithoutALease(String fate) {
    List<NodeHost.Node> nodes = start(2);
    NodeHost away = cluster.nodes.get(0);
    NodeHost home = cluster.nodes.get(1);
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    new Program(nodes.get(0)).write(open(nodes.get(0), file), 0, 8, 1, false);
    Runnable reconnect = cutOffFromService(away);
    assertThat(home.metadata().attributes(file).atHome()).isTrue();
    switch (fate) {
      case "is killed" -> away.kill();
      case "is forgotten" -> home.metadata().forget(away.id());
      default -> {
        away.kill();
        reconnect.run();
        cluster.startAgain(away);
      }
    }
    cluster.eventually(() -> assertThat(home.metadata().attributes(file).atHome()).isFalse());
    assertThat(home.metadata().attributes(file).size()).isEqualTo(8);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anAppendUnderALayoutFromBeforeAFailOverSurvivesAKillOfTheNewHome(boolean afterAsking) {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "replicas", "2"));
    NodeHost second = cluster.nodes.get(1);
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      var unused = cluster.network.isolate(cluster.nodes.get(0).name);
      cluster.eventually(
          () -> assertThat(second.metadata().attributes(file).home()).isEqualTo(second.id()));

      Predicate<Network.Call> fatal =
          call ->
              call.to().equals(second.name)
                  && (afterAsking
                      ? call.request().getHome().hasAppend()
                      : call.request().getHome().hasFindAppend());
      List<Network.Call> sent = cluster.network.record(fatal);
      Runnable deliver = cluster.network.drop(fatal);
      CompletableFuture<Boolean> appended =
          cluster.runInBackground(() -> writer.write(open, 0, 8, 2, true));
      cluster.await(() -> !sent.isEmpty(), () -> "the new home is not called");
      second.kill();
      deliver.run();
      cluster.startAgain(second);
      assertThat(cluster.join(appended)).isTrue();
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
    }
  }

  @Test
  void anAppendIsNotMadeTwiceIfTheQuestionAboutItWaitsForARestartedHome() {
    NodeHost.Node first = start(2).get(0);
    InodeId file = makeFile(first, directory(first, "replicas", "2"));
    NodeHost second = cluster.nodes.get(1);
    Program writer = new Program(start(1).get(0));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, true);
      var unused = cluster.network.cut(cluster.nodes.get(0).name, cluster.nodes.get(2).name);
      Predicate<Network.Call> question =
          call -> call.to().equals(second.name) && call.request().getHome().hasFindAppend();
      List<Network.Call> asked = cluster.network.record(question);
      Runnable deliver = cluster.network.drop(question);
      CompletableFuture<FsException> failure =
          cluster.inBackground(
              () ->
                  catchThrowableOfType(FsException.class, () -> writer.write(open, 0, 8, 2, true)));
      cluster.eventually(() -> assertThat(first.files().attributes(file).size()).isEqualTo(16));
      cluster.nodes.get(0).kill();
      cluster.await(() -> !asked.isEmpty(), () -> "the new home is not asked");
      second.kill();
      cluster.startAgain(second);
      cluster.pass(Duration.ofSeconds(30));
      deliver.run();
      cluster.await(failure::isDone, () -> "the append hangs");
      assertThat(writer.read(open, 0, 32)).containsExactly(1, 2);
      assertThat(cluster.join(failure)).hasMessageContaining("not known whether");
    }
  }

  @Test
  void nothingIsReadFromTheCardOfAStoppedHomeThatWasReplaced() {
    cluster.useCards();
    List<NodeHost.Node> nodes = start(2);
    InodeId file = makeFile(nodes.get(0), directory(nodes.get(0), "replicas", "2"));
    Program writer = new Program(nodes.get(1));
    Program reader = new Program(start(1).get(0));
    try (OpenFile written = open(writer.node, file);
        OpenFile read = open(reader.node, file)) {
      writer.write(written, 0, 8, 1, false);
      assertThat(reader.read(read, 0, 8)).containsExactly(1);
      nodes.get(0).process().pause();
      writer.write(written, 0, 8, 2, false);
      assertThat(reader.read(read, 0, 8)).containsExactly(2);
    }
  }

  @Test
  void aFirstWriterThatIsLateLeavesNoRegionOfADeletedFile() {
    List<NodeHost.Node> nodes = start(2);
    InodeId file = makeFile(nodes.get(0), InodeId.ROOT);
    Runnable deliver = cluster.network.drop(call -> call.request().getHome().hasAttach());
    var failure =
        cluster.inBackground(
            () -> catchThrowableOfType(FsException.class, () -> open(nodes.get(1), file).close()));
    cluster.pass(Duration.ofSeconds(1));
    Runnable reconnect = cutOffFromService(cluster.nodes.get(1));
    nodes.get(0).files().unlink(InodeId.ROOT, NAME);
    cluster.pass(Duration.ofSeconds(3));
    deliver.run();
    reconnect.run();
    assertThat(cluster.join(failure)).hasMessageContaining("ENOENT");
    assertThat(nodes.get(0).core().lent().status().regions()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSlowFirstWriterKeepsNobodyFromTheFile(boolean striped) {
    List<NodeHost.Node> nodes = start(2);
    InodeId file =
        makeFile(nodes.get(0), striped ? directory(nodes.get(0), "stripe", "2x64K") : InodeId.ROOT);
    Program other = new Program(nodes.get(1));
    NodeHost slow = cluster.add(AMPLE_BYTES, "dirsync");
    Runnable deliver =
        cluster.network.drop(call -> call.from().equals(slow.name) && call.request().hasHome());
    var first = cluster.runInBackground(() -> open(slow.node(), file).close());
    cluster.pass(Duration.ofSeconds(1));
    try (OpenFile read = other.node.files().open(file, Program.O_RDONLY, Program.CALLER)) {
      assertThat(other.read(read, 0, 8)).isEmpty();
      try (OpenFile written = open(other.node, file)) {
        other.write(written, 64 << 10, 8, 1, false);
      }
      deliver.run();
      var unused = cluster.join(first);
      assertThat(other.read(read, 64 << 10, 16)).containsExactly(1);
    }
    assertThat(slow.files().attributes(file).size()).isEqualTo((64 << 10) + 8);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aCallThatHasWaitedForTheServiceLeavesANewerCopyAlone(boolean adopts) {
    List<NodeHost.Node> nodes = start(2);
    Program writer = new Program(nodes.get(0));
    NodeHost backup = cluster.nodes.get(1);
    NodeId home = cluster.nodes.get(0).id();
    InodeId file = makeFile(writer.node, directory(writer.node, "replicas", "2"));
    IncomingReplicas incoming = backup.node().core().home().replicator().incoming();
    try (OpenFile open = open(writer.node, file)) {
      backup.lent().makeBackup(file, 5, backup.id(), null); // as of a former primary
      int[] questions = {0};
      Runnable answer =
          cluster.network.hold(
              call ->
                  call.from().equals(backup.name)
                      && call.request().getQuery().getAttributesOf() == file.value()
                      && questions[0]++ == 0);
      var late =
          cluster.inBackground(
              () ->
                  catchThrowableOfType(
                      FsException.class,
                      () -> {
                        if (adopts) {
                          var unused = incoming.adoptBackup(file, 7, home, 0);
                        } else {
                          incoming.makeBackup(file, 7, home);
                        }
                      }));
      cluster.await(() -> questions[0] > 0, () -> "the service is not asked");
      writer.write(open, 0, 8, 1, false);
      cluster.await(
          () -> !cluster.consensus.layoutOf(file).part(0).inSync().isEmpty(),
          () -> "no new copy is made");
      answer.run();
      assertThat(cluster.join(late)).hasMessageContaining("EAGAIN");
    }
    cluster.nodes.get(0).kill();
    try (OpenFile open = open(backup.node(), file)) {
      assertThat(new Program(backup.node()).read(open, 0, 8)).containsExactly(1);
    }
  }

  @Test
  void aTruncationIsHeldBackWhileTheHomeWorksOnAWriteOfTheNodesKilledProcess() {
    NodeHost.Node home = start(2).get(0);
    InodeId file = makeFile(home, directory(home, "replicas", "2"));
    NodeHost writer = cluster.add(AMPLE_BYTES, "dirsync");
    Program killed = new Program(writer.node());
    OpenFile open = open(killed.node, file);
    killed.write(open, 0, 8, 1, false);
    Runnable release = cluster.network.hold(call -> call.request().getHome().getCopy() != 0);
    writer.process().execute(() -> killed.write(open, 512 << 10, 8, 2, false));
    cluster.pass(Duration.ofMillis(100));
    writer.kill();
    writer.start();
    cluster.await(writer::isUp, () -> "the node does not start");
    List<Network.Call> attempts =
        cluster.network.record(call -> call.request().getHome().hasTruncate());
    try (Region region =
        writer.node().core().home().regions().open(file, cluster.consensus.layoutOf(file), false)) {
      var cut = cluster.runInBackground(() -> region.truncate(8));
      cluster.pass(Duration.ofMillis(500));
      assertThat(attempts).as("refused, and not queued beside the write").hasSizeGreaterThan(1);
      release.run();
      var unused = cluster.join(cut);
      assertThat(region.stat().size()).isEqualTo(8);
    }
  }

  private static void removeForEver(NodeHost.Node node, InodeId directory) {
    try {
      while (true) {
        Programs.removeAll(node, directory);
        node.process().sleep(Duration.ofMillis(5));
      }
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }
}
