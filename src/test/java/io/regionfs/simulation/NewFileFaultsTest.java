package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Hosts fail, or are slow, while a file is made or first written. */
class NewFileFaultsTest extends WorstMoments {
  @Test
  void anInodeThatIsOnlyInTheJournalExistsWhileItsHostHasNoCacheLease() {
    NodeHost maker = cluster.add(AMPLE_BYTES);
    cluster.addAll(1, AMPLE_BYTES);
    cluster.awaitRenewals();
    InodeId directory = directory(maker.node(), "replicas", "2");
    for (int i = 0; i < 30; i++) { // until the directory is delegated, and its journal has a backup
      maker
          .files()
          .create(directory, Name.of("f" + i), 0666, Program.O_RDWR, Program.CALLER)
          .file()
          .close();
      cluster.pass(Duration.ofMillis(100));
    }
    assertThat(cluster.consensus.holderOf(directory)).isEqualTo(maker.id());
    Runnable deliver =
        cluster.network.hold(
            call -> call.request().hasMembership() || call.request().getOperation().hasDelegated());
    InodeId made = maker.files().makeDirectory(directory, NAME, 0777, Program.CALLER).inode();
    cluster.pass(Duration.ofSeconds(3));
    cluster.scheduler.after(Duration.ofSeconds(1).toNanos(), deliver);

    assertThat(maker.node().metadata().attributes(made).inode()).isEqualTo(made);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aCreateThatTheServiceRefusesLeavesNoRegion(boolean killed) {
    NodeHost maker = cluster.add(AMPLE_BYTES);
    cluster.add(1 << 20); // too small for a backup of the journal, so changes wait for commits
    InodeId top = directory(maker.node());
    NodeHost.Node other = cluster.nodes.get(1).node();
    open(other, makeFile(other, top)).close(); // so the tree is not private
    awaitDelegation(maker, top, top);
    Name name = Name.of("refused");
    long before = maker.lent().status().regions();
    Runnable reconnect =
        cluster.network.drop(call -> call.from().equals(maker.name) && !call.request().hasHome());
    Running create =
        inBackground(() ->
            maker.files().create(top, name, 0666, Program.O_RDWR, Program.CALLER).file().close());
    cluster.pass(Duration.ofSeconds(1));
    assertThat(create.failure()).isNotDone();
    assertThat(maker.lent().status().regions()).isEqualTo(before + 1);
    if (killed) {
      create.thread().interrupt();
    }
    cluster.pass(Duration.ofSeconds(20));
    reconnect.run();
    cluster.await(create.failure()::isDone, () -> "the create hangs");

    assertThat(Programs.list(other, top).contains(name)).isEqualTo(!killed);
    cluster.eventually(
        () -> assertThat(maker.lent().status().regions()).isEqualTo(before + (killed ? 0 : 1)));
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
    var _ = cluster.network.drop(attach);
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
  void aSlowSecondWriterFindsARegionThatWasMadeAfterItsFirstAttempt() {
    NodeHost.Node home = start(2).get(0);
    InodeId file = makeFile(home, directory(home, "stripe", "2x64K"));
    Program first = new Program(start(1).get(0));
    Program second = new Program(start(1).get(0));
    Runnable make =
        cluster.network.hold(call -> call.request().getHome().getAttach().getMayBeNew());
    Runnable ask = cluster.network.hold(call -> call.request().getHome().getMaybeUnwritten());
    List<Long> written = new ArrayList<>();
    for (Program writer : List.of(first, second)) {
      long number = writer.equals(first) ? 1 : 2;
      writer
          .node
          .process()
          .execute(() -> {
            try (OpenFile open = open(writer.node, file)) {
              writer.write(open, 0, 8, number, true);
              written.add(number);
            }
          });
      cluster.pass(Duration.ofMillis(300));
    }

    make.run();
    cluster.pass(Duration.ofMillis(2500));
    ask.run();

    cluster.eventually(() -> assertThat(written).containsExactly(1L, 2L));
  }

  @Test
  void checkNamesAFileWhoseMakerLostPowerBeforeItHadACopy() {
    cluster.addAll(2, AMPLE_BYTES, "dirsync");
    NodeHost maker = cluster.nodes.get(0);
    InodeId top = directory(maker.node(), "replicas", "2");
    Predicate<Network.Call> copy = call -> call.request().getHome().hasMakeCopy();
    List<Network.Call> sent = cluster.network.record(copy);
    var _ = cluster.network.drop(copy);
    maker
        .process()
        .execute(() ->
            maker.files().create(top, NAME, 0666, Program.O_RDWR, Program.CALLER).file().close());
    cluster.await(() -> !sent.isEmpty(), () -> "the file gets no copy");

    maker.kill();
    maker.loseMemory();
    cluster.awaitLeaseEnd(maker);
    cluster.startAgain(maker);

    assertThat(cluster.operator().isLost(maker.files().inodeOf(top, NAME))).isTrue();
  }

  /** The service lists the backup from the beginning, so the open has to wait for it. */
  @Test
  void aDelegatedFileIsLostWithItsMakerOnlyWhileItsOpenWaitsForTheBackup() {
    cluster.addAll(2, AMPLE_BYTES);
    NodeHost maker = cluster.nodes.get(0);
    NodeHost backup = cluster.nodes.get(1);
    Outages outages = new Outages(cluster);
    InodeId top = directory(maker.node(), "replicas", "2");
    awaitDelegation(maker, top, top);
    Function<Name, InodeId> create =
        name -> {
          var made = maker.files().create(top, name, 0666, Program.O_RDWR, Program.CALLER);
          made.file().close();
          return made.attributes().inode();
        };
    List<InodeId> earlier = Stream.of("a", "b", "c").map(Name::of).map(create).toList();
    Runnable reconnect = cluster.network.isolate(backup.name);
    var opening = new CompletableFuture<InodeId>();
    maker.process().execute(() -> opening.complete(create.apply(NAME)));
    cluster.pass(Duration.ofSeconds(5));
    InodeId file = cluster.consensus.view().find(top, NAME).orElseThrow();
    assertThat(cluster.consensus.layoutOf(file).part(0).inSync()).containsExactly(backup.id());
    assertThat(opening).isNotDone();

    maker.kill();
    maker.loseMemory();
    outages.onPowerLoss(maker);
    Runnable discard = cluster.network.isolate(maker.name); // what it has sent must not arrive
    reconnect.run();
    cluster.awaitLeaseEnd(maker);
    discard.run();
    cluster.startAgain(maker);
    cluster.pass(Duration.ofSeconds(10));

    assertThat(cluster.operator().isLost(file)).isTrue();
    assertThat(outages.isLost(file)).isTrue();
    assertThat(earlier).noneMatch(cluster.operator()::isLost).noneMatch(outages::isLost);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLostFileOfUnknownSizeDoesNotLookEmpty(boolean rebooted) {
    Program other = new Program(start(2).get(1));
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    new Program(home.node()).write(open(home.node(), file), 0, 8, 1, false);
    home.kill();
    home.loseMemory();
    cluster.awaitLeaseEnd(home);
    if (rebooted) {
      cluster.startAgain(home);
    }

    var shown = other.node.files().lookup(InodeId.ROOT, NAME);
    assertThat(shown.size()).isOne();
    assertThat(shown.allocatedBytes()).as("no hole").isPositive();
    assertThat(other.node.files().leasedNanos(file)).isZero();
    try (OpenFile open = open(other.node, file)) {
      assertThat(catchThrowableOfType(FsException.class, () -> other.read(open, 0, 8)))
          .hasMessageContaining("EIO");
    }
    assertThat(other.node.metadata().attributes(file).size()).as("stored").isZero();
    other.node.files().unlink(InodeId.ROOT, NAME);
  }

  @Test
  void checkNamesAFileThatHasLostAllItsCopies() {
    Program writer = new Program(start(2).get(0));
    InodeId file = makeFile(writer.node, directory(writer.node, "replicas", "2"));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, 8, 1, false);
    }

    cluster.nodes.forEach(NodeHost::kill);
    cluster.nodes.forEach(NodeHost::loseMemory);
    cluster.pass(Duration.ofSeconds(15));
    cluster.nodes.forEach(cluster::startAgain);

    assertThat(cluster.operator().isLost(file)).isTrue();
  }

  @Test
  void aFirstWriterThatIsLateFollowsAMoveAlthoughTheFormerHomeHasRestarted()
      throws InterruptedException {
    List<NodeHost.Node> nodes = start(3);
    NodeHost former = cluster.nodes.get(0);
    InodeId file = makeFile(former.node(), InodeId.ROOT);
    Program late = new Program(nodes.get(1));
    Program other = new Program(nodes.get(2));
    Runnable deliver =
        cluster.network.drop(
            call -> call.from().equals(late.node.toString()) && call.request().hasHome());
    var opening = cluster.inBackground(() -> open(late.node, file));
    cluster.pass(Duration.ofSeconds(1));
    try (OpenFile open = open(other.node, file)) {
      other.write(open, 0, 8, 1, false);
      var _ = cluster.operator().move(file, former.id(), other.node.toString());
      assertThat(cluster.consensus.layoutOf(file).home()).isNotEqualTo(former.id());
      former.kill();
      cluster.startAgain(former);
      deliver.run();

      try (OpenFile written = cluster.join(opening)) {
        late.write(written, 0, 8, 2, false);
      }
    }
    try (OpenFile open = open(other.node, file)) {
      assertThat(other.read(open, 0, 8)).containsExactly(2);
    }
  }

  @Test
  void aFirstWriterThatIsLateDoesNotMakeALostFileEmpty() {
    Program late = new Program(start(2).get(1));
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    Runnable deliver = cluster.network.drop(call -> call.request().getHome().hasAttach());
    var opening = cluster.inBackground(() -> open(late.node, file));
    cluster.pass(Duration.ofSeconds(1));
    try (OpenFile open = open(home.node(), file)) {
      new Program(home.node()).write(open, 0, 8, 1, false);
    }
    home.files().sync();
    home.kill();
    home.loseMemory();
    cluster.startAgain(home);

    deliver.run();

    try (OpenFile open = cluster.join(opening)) {
      assertThat(catchThrowableOfType(FsException.class, () -> late.read(open, 0, 8)))
          .hasMessageContaining("EIO");
    }
    assertThat(home.files().attributes(file).size()).isEqualTo(8);
  }

  /** No size has reached the service, so only the home knows that bytes may be lost. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFirstOpenFailsIfItsHomeLosesPowerMeanwhile(boolean written) {
    Program late = new Program(start(2).get(1));
    NodeHost home = cluster.nodes.get(0);
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    Runnable deliver = cluster.network.drop(call -> call.request().getHome().hasAttach());
    var failure =
        cluster.inBackground(
            () -> catchThrowableOfType(FsException.class, () -> open(late.node, file).close()));
    cluster.pass(Duration.ofSeconds(1));
    if (written) {
      new Program(home.node()).write(open(home.node(), file), 0, 8, 1, false);
    }
    home.kill();
    home.loseMemory();
    deliver.run();

    cluster.startAgain(home);

    assertThat(cluster.join(failure)).hasMessageContaining("EIO");
    cluster.pass(Duration.ofSeconds(20));
    try (OpenFile open = open(late.node, file)) {
      if (written) {
        assertThat(catchThrowableOfType(FsException.class, () -> late.read(open, 0, 8)))
            .hasMessageContaining("EIO");
      } else {
        late.write(open, 0, 8, 2, true);
        assertThat(late.read(open, 0, 16)).containsExactly(2);
      }
    }
  }

  /** The service lists no removed file, so the home does not know that it has lost this one. */
  @Test
  void aLateFirstOpenMakesNoRegionAtAHomeThatABackupHasReplaced() {
    List<NodeHost.Node> nodes = start(2);
    NodeHost home = cluster.nodes.get(0);
    InodeId top = directory(home.node(), "replicas", "2");
    InodeId file = makeFile(home.node(), top);
    cluster.eventually(() -> assertThat(cluster.consensus.layoutOf(file).hosts()).hasSize(2));
    Program late = new Program(start(1).get(0));
    Predicate<Network.Call> firstOpen =
        call -> call.request().getHome().getAttach().getMayBeNew() && call.to().equals(home.name);
    Runnable mend = cluster.network.drop(firstOpen);
    var opened = cluster.inBackground(() -> open(late.node, file));
    cluster.pass(Duration.ofSeconds(1));
    cluster.nodes.get(1).files().unlink(top, NAME);
    List<Network.Call> asked =
        cluster.network.record(call -> changesLayout(call, cluster.nodes.get(1)));
    Runnable replace = cluster.network.hold(call -> changesLayout(call, cluster.nodes.get(1)));
    home.kill();
    home.loseMemory();
    cluster.startAgain(home);
    nodes.get(1).process().execute(() -> nodes.get(1).core().lent().replaceLost(file, NodeId.NONE));
    cluster.await(() -> !asked.isEmpty(), () -> "the backup does not take over");

    mend.run();
    List<Network.Call> sent = cluster.network.record(firstOpen);
    Runnable deliver = cluster.network.hold(firstOpen);
    cluster.await(() -> !sent.isEmpty(), () -> "the open is not repeated");
    replace.run();
    cluster.pass(Duration.ofMillis(50));
    assertThat(hostOf(file)).isNotSameAs(home);
    Runnable copy = cluster.network.drop(call -> call.request().getHome().hasMakeCopy());
    deliver.run();
    cluster.pass(Duration.ofMillis(10));

    assertThat(home.lent().findOrNull(file)).isNull();
    copy.run();

    try (OpenFile open = cluster.join(opened)) {
      late.write(open, 0, 8, 2, false);
      assertThat(hostOf(file).lent().find(file).slot().size()).isEqualTo(8);
    }
  }

  private NodeHost hostOf(InodeId file) {
    return cluster.host(cluster.consensus.layoutOf(file).home());
  }

  @Test
  void aLateFirstOpenDoesNotEmptyARemovedFileThatItsHomeHasLost() {
    List<NodeHost.Node> nodes = start(3);
    NodeHost home = cluster.nodes.get(0);
    NodeHost.Node late = nodes.get(1);
    Program writer = new Program(nodes.get(2));
    InodeId file = makeFile(home.node(), InodeId.ROOT);
    Runnable deliver =
        cluster.network.drop(
            call -> call.from().equals(late.toString()) && call.request().getHome().hasAttach());
    var failure =
        cluster.inBackground(
            () -> catchThrowableOfType(FsException.class, () -> open(late, file).close()));
    cluster.pass(Duration.ofSeconds(1));
    open(home.node(), file).close();
    OpenFile open = open(writer.node, file);
    writer.write(open, 0, 8, 1, false);
    writer.node.files().unlink(InodeId.ROOT, NAME);
    home.kill();
    home.loseMemory();
    cluster.startAgain(home);
    cluster.pass(Duration.ofSeconds(3));

    deliver.run();

    FsException ofOpen = cluster.join(failure);
    assertThat(catchThrowableOfType(FsException.class, () -> writer.read(open, 0, 8)))
        .hasMessageContaining("EIO");
    assertThat(ofOpen).hasMessageContaining("EIO");
  }

  @Test
  void aFileWithCopiesThatIsRemovedWhileItIsMadeLeavesNothing() throws InterruptedException {
    List<NodeHost.Node> nodes = start(2);
    InodeId top = directory(nodes.get(0), "replicas", "2");
    cluster.network.slowDown(nodes.get(0).toString());
    nodes.get(1).process().execute(() -> removeForEver(nodes.get(1), top));
    for (int i = 0; i < 20; i++) {
      var _ = makeFile(nodes.get(0), top);
      cluster.eventually(() -> assertThat(Programs.list(nodes.get(0), top)).isEmpty());
    }
    cluster.eventually(() -> assertThat(nodes.get(0).core().lent().status().regions()).isZero());
  }

  @Test
  void aFileMayBeRemovedBeforeItsHomeHearsThatItGetsCopies() {
    List<NodeHost.Node> nodes = start(2);
    InodeId top = directory(nodes.get(0));
    InodeId file = makeFile(nodes.get(0), top);
    try (OpenFile open = open(nodes.get(0), file)) {
      new Program(nodes.get(0)).write(open, 0, 8, 1, false);
    }
    Predicate<Network.Call> told = call -> call.request().getHome().hasKeepCopies();
    List<Network.Call> sent = cluster.network.record(told);
    Runnable deliver = cluster.network.hold(told);
    var set =
        cluster.runInBackground(() -> Programs.setAttribute(nodes.get(1), file, "replicas", "2"));
    cluster.await(() -> !sent.isEmpty(), () -> "the home is not told");

    cluster.nodes.get(0).files().unlink(top, NAME);
    cluster.eventually(() -> assertThat(nodes.get(0).core().lent().status().regions()).isZero());
    deliver.run();

    assertThat(cluster.join(set)).isTrue();
  }

  @Test
  void aFileIsMadeAlthoughTheHostOfItsCopyLosesItsLease() {
    makeFileWithACopy(top -> {
      var _ = cluster.network.isolate(cluster.nodes.get(1).name);
      cluster.pass(Duration.ofSeconds(15));
    });
  }

  @Test
  void aFileIsMadeAlthoughItsMakerLosesItsLeaseAndAnotherHostRemovesIt() {
    makeFileWithACopy(top -> {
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
    makeFileWithACopy(top -> {
      NodeHost backup = cluster.nodes.get(1);
      files.add(backup.files().inodeOf(top, NAME));
      Runnable reconnect = cluster.network.isolate(cluster.nodes.get(0).name);
      cluster.eventually(() -> assertThat(backup.lent().hasBytesOf(files.get(0))).isFalse());
      var _ = cluster.network.drop(call -> call.request().getHome().hasMakeCopy());
      reconnect.run();
      cluster.pass(Duration.ofSeconds(5));
    });

    assertThat(cluster.consensus.layoutOf(files.get(0)).part(0).inSync()).isEmpty();
  }

  @Test
  void aRestartedHostKeepsACopyThatIsAboutToBeListed() {
    List<InodeId> files = new ArrayList<>();
    makeFileWithACopy(top -> {
      NodeHost backup = cluster.nodes.get(1);
      files.add(backup.files().inodeOf(top, NAME));
      backup.kill();
      cluster.startAgain(backup);
      cluster.pass(Duration.ofSeconds(1));
    });
    cluster.nodes.get(0).kill();

    Program survivor = new Program(cluster.nodes.get(1).node());
    try (OpenFile open = open(survivor.node, files.get(0))) {
      survivor.write(open, 0, 8, 1, false);
      assertThat(survivor.read(open, 0, 8)).containsExactly(1);
    }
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

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFirstWriterThatIsLateLeavesNoRegionOfADeletedFile(boolean restart) {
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
    NodeHost home = cluster.nodes.get(0);
    if (restart) {
      home.kill();
      home.start();
      cluster.await(home::isUp, () -> "the home has not started");
    }
    deliver.run();
    reconnect.run();
    assertThat(cluster.join(failure)).hasMessageContaining("ENOENT");
    assertThat(home.lent().status().regions()).isZero();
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
    cluster.pass(Duration.ofSeconds(2));
    assertThat(other.node.files().attributes(file).size()).isZero();
    try (OpenFile read = other.node.files().open(file, Program.O_RDONLY, Program.CALLER)) {
      assertThat(other.read(read, 0, 8)).isEmpty();
      try (OpenFile written = open(other.node, file)) {
        other.write(written, 64 << 10, 8, 1, false);
      }
      deliver.run();
      var _ = cluster.join(first);
      assertThat(other.read(read, 64 << 10, 16)).containsExactly(1);
    }
    assertThat(slow.files().attributes(file).size()).isEqualTo((64 << 10) + 8);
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
