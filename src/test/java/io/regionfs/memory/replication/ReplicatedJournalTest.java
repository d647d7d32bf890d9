package io.regionfs.memory.replication;

import static io.regionfs.memory.replication.DirectoryModel.ROOT;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.testing.Rounds;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Files with copies in delegated directories: they cost no commit, and outlive their host. */
@SuppressWarnings("NullAway.Init") // by start()
class ReplicatedJournalTest {
  private static final String[] SALVAGE = {"directories were released", "that these changes made"};
  private static final long MEMORY_BYTES = 64 << 20;

  private SimulatedCluster cluster;
  private NodeHost primary;
  private DirectoryModel model;
  private Thread worker;
  private boolean stopped;

  private void start(int hosts, int replicas, long seed) throws IOException {
    cluster = new SimulatedCluster(SEED + seed, Duration.ofMillis(1));
    cluster.addAll(hosts, MEMORY_BYTES, "noatime"); // reports of reads are commits
    primary = cluster.nodes.get(0);
    InodeId top = primary.files().makeDirectory(InodeId.ROOT, Name.of("d"), 0777, ROOT).inode();
    primary
        .files()
        .setXattr(
            top,
            "user.regionfs.replicas".getBytes(UTF_8),
            String.valueOf(replicas).getBytes(UTF_8),
            0,
            ROOT);
    model =
        new DirectoryModel(
            primary.files().makeDirectory(top, Name.of("work"), 0777, ROOT).inode(), seed);
  }

  @AfterEach
  void close() throws Exception {
    cluster.close();
  }

  private Attributes attributes(NodeHost at, String name) {
    return at.files().lookup(model.directory, Name.of(name));
  }

  private List<NodeId> backupsOf(String name) {
    return attributes(primary, name).layout().part(0).inSync();
  }

  private void await(String what, BooleanSupplier condition) {
    cluster.eventually(() -> assertThat(condition.getAsBoolean()).as(what).isTrue());
  }

  /** Returns what ends that. */
  private Runnable drop(NodeHost sender, Predicate<Request> which) {
    return cluster.network.drop(
        call -> call.from().equals(sender.name) && which.test(call.request()));
  }

  private static boolean isBatch(Request request) {
    return request.getOperation().getDelegated().getCommandsCount() > 0;
  }

  /** The commands stay in the journal for as long as the primary goes on without a commit. */
  private void delayBatches() {
    var _ =
        cluster
            .environment()
            .schedule(Duration.ofMillis(700), drop(primary, ReplicatedJournalTest::isBatch));
  }

  private static void losePower(NodeHost host) {
    host.kill();
    host.loseMemory();
  }

  private void awaitLeaseEnd(NodeHost host) {
    cluster.await(
        () -> !cluster.consensus.read(state -> state.nodes().isLiving(host.id().value())),
        () -> host + " keeps its lease");
  }

  private void lose(NodeHost host) {
    losePower(host);
    cluster.awaitLeaseEnd(host);
  }

  /** The replicas of other nodes' journals that a host has. */
  private static long heldJournals(NodeHost host) {
    File[] all = host.memory().toFile().listFiles();
    return all == null
        ? 0
        : Stream.of(all).map(File::toPath).filter(MemoryDirectory::isHeldJournal).count();
  }

  /** Waits until each file has so many backups, and compares them with their primary. */
  private void checkBackups(NodeHost at, int count) {
    for (String name : model.names()) {
      await(name + " has its backups", () -> compare(attributes(at, name)).getComplete() == count);
      assertThat(compare(attributes(at, name)).getDifferent()).as(name).isZero();
    }
  }

  private CopiesChecked compare(Attributes file) {
    HomeCall.Builder call = HomeCall.newBuilder().setInode(file.inode().value()).setCheckCopies(0);
    Request request = Request.newBuilder().setClientId(1).setHome(call).build();
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    cluster.host(file.home()).node().core().home().calls().handle(request, reply::complete);
    cluster.await(reply::isDone, () -> "the comparison hangs");
    return reply.join().getHome().getCopiesChecked();
  }

  @Test
  @Tag("slow")
  void noCallOfAProgramWaitsForACommit() throws Exception {
    int files = 1500; // more than one round of the ring
    start(2, 2, 1);
    model.create(primary.files(), 1);
    NodeHost backup = cluster.nodes.get(1);
    List<Network.Call> sent = cluster.network.record(call -> call.request().hasOperation());
    long start = primary.process().nanos();

    for (int i = 0; i < files; i++) {
      model.create(primary.files(), 3901);
    }
    model.create(primary.files(), 500_000);
    model.check(primary.files());
    assertThat(model.names()).allMatch(name -> backupsOf(name).equals(List.of(backup.id())));
    model.names().forEach(name -> model.remove(primary.files(), name));

    // A batch that nobody waits for is full, or has gathered commands for 50 ms.
    long unhurried =
        TimeUnit.NANOSECONDS.toMillis(primary.process().nanos() - start) / 50 + files / 20;
    List<OperationCase> commands = new ArrayList<>();
    sent.forEach(call -> commands.add(call.request().getOperation().getOperationCase()));
    commands.removeIf(OperationCase.DROPPED::equals); // sent with renewals of the lease
    assertThat(Set.copyOf(commands)).containsOnly(OperationCase.DELEGATED);
    assertThat(commands.size()).isLessThan((int) unhurried);
    assertThat(backup.node().core().home().calls().callCounts()).doesNotContainKey("make_copy");
    await("all is freed", () -> backup.lent().usedBytes() == 0 && heldJournals(backup) == 0);
  }

  /** What happens to the hosts in the middle of their work. */
  enum Fault {
    PRIMARY_LOST,
    PRIMARY_BACK_WITHOUT_MEMORY,
    PRIMARY_RESTARTED,
    PRIMARY_BACK_AFTER_ITS_LEASE,
    PRIMARY_LOST_AND_BACKUP_RESTARTED,
    BOTH_RESTARTED,
    TWO_OF_THREE_LOST
  }

  static Stream<Arguments> faults() {
    int seeds = Integer.getInteger("regionfs.seeds", Rounds.of(1, 10));
    List<Arguments> all = new ArrayList<>();
    for (int round = 0; round < seeds; round++) {
      for (Fault fault : Fault.values()) {
        all.add(Arguments.of(fault, all.size()));
      }
    }
    return all.stream();
  }

  /** The primary is cut off at a random moment of its work, and is killed. */
  @ParameterizedTest
  @MethodSource("faults")
  void whatHasReturnedSurvives(Fault fault, int seed) throws Exception {
    boolean three = fault == Fault.TWO_OF_THREE_LOST;
    start(3, three ? 3 : 2, seed);
    Random random = new Random(seed);
    NodeHost backup = cluster.host(backupsOf(model.create(primary.files(), 10)).get(0));
    NodeHost third = cluster.nodes.get(backup == cluster.nodes.get(1) ? 2 : 1);
    if (random.nextInt(4) > 0) {
      delayBatches();
    }
    var _ = work();
    cluster.pass(Duration.ofNanos(random.nextLong(50_000_000)));
    Runnable reconnect = cluster.network.isolate(primary.name);
    cluster.pass(Duration.ofMillis(50)); // nothing that needs another host may return now
    primary.kill();
    reconnect.run();

    switch (fault) {
      case PRIMARY_LOST -> lose(primary);
      case PRIMARY_BACK_WITHOUT_MEMORY -> {
        primary.loseMemory();
        cluster.startAgain(primary);
      }
      case PRIMARY_RESTARTED -> cluster.startAgain(primary);
      case PRIMARY_BACK_AFTER_ITS_LEASE -> {
        cluster.allowErrors(SALVAGE); // of the call that had not returned
        awaitLeaseEnd(primary);
        cluster.pass(
            Duration.ofMillis(random.nextInt(1000))); // before, while or after the backup sends
        cluster.startAgain(primary);
      }
      case PRIMARY_LOST_AND_BACKUP_RESTARTED -> {
        backup.kill();
        primary.loseMemory();
        cluster.startAgain(backup);
        cluster.awaitLeaseEnd(primary);
      }
      case BOTH_RESTARTED -> {
        backup.kill();
        backup.start();
        cluster.startAgain(primary);
        cluster.await(backup::isUp, () -> "the backup has not started");
      }
      case TWO_OF_THREE_LOST -> {
        losePower(backup);
        lose(primary);
      }
    }

    model.check(third.files());
    model.change(third.files());
    checkBackups(third, three ? 0 : 1);
    model.check(third.files());
    await("the journal is freed", () -> heldJournals(third) + heldJournals(backup) == 0);
  }

  /** Changes files at the primary until that fails or is stopped. */
  private CompletableFuture<Void> work() {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    primary
        .process()
        .execute(() -> {
          worker = Thread.currentThread();
          try {
            while (!stopped) {
              model.change(primary.files());
            }
          } catch (FsException e) {
            cluster.tell("the program ends: " + e);
          }
          ended.complete(null);
        });
    return ended;
  }

  /** The primary starts without its memory while the backup is away, which closes the journal. */
  @Test
  void aBackupThatComesTooLateSalvagesTheFiles() throws Exception {
    start(2, 2, 8);
    NodeHost backup = cluster.nodes.get(1);
    String old = model.create(primary.files(), 10);
    primary.metadata().sync();
    delayBatches();
    model.append(primary.files(), old, 100);
    String made = model.create(primary.files(), 3901);
    InodeId inode = model.inodeOf(primary.files(), made);
    backup.kill();
    losePower(primary);
    awaitLeaseEnd(backup);
    cluster.startAgain(primary);
    InodeId next = primary.files().makeDirectory(InodeId.ROOT, Name.of("next"), 0777, ROOT).inode();
    assertThat(cluster.consensus.holderOf(next))
        .as("under another journal")
        .isEqualTo(primary.id());

    cluster.allowErrors(SALVAGE);
    cluster.startAgain(backup);
    await("the journal is sent", () -> heldJournals(backup) == 0);

    for (NodeHost host : cluster.nodes) {
      assertThat(DirectoryModel.read(host.files(), inode).toByteArray())
          .isEqualTo(model.bytesOf(made));
      Attributes appended = attributes(host, old);
      assertThat(DirectoryModel.read(host.files(), appended.inode()).toByteArray())
          .isEqualTo(model.bytesOf(old));
      assertThat(appended.size()).isEqualTo(110);
    }
    await(
        "it has a backup again",
        () -> !backup.metadata().attributes(inode).layout().part(0).inSync().isEmpty());
  }

  @Test
  void aFileThatItsPrimarySalvagesKeepsItsCopies() throws Exception {
    start(3, 2, 9);
    NodeHost backup = cluster.host(backupsOf(model.create(primary.files(), 10)).get(0));
    NodeHost third = cluster.nodes.get(backup == cluster.nodes.get(1) ? 2 : 1);
    primary.metadata().sync();
    cluster.allowErrors(SALVAGE);
    Runnable healBackup = drop(backup, request -> !request.hasMembership());
    Runnable passBatches = drop(primary, ReplicatedJournalTest::isBatch);
    String made = model.create(primary.files(), 3901);
    InodeId inode = model.inodeOf(primary.files(), made);
    Runnable healPrimary = drop(primary, request -> !request.hasHome());
    awaitLeaseEnd(primary);
    Delegated.Builder release =
        Delegated.newBuilder().setNode(primary.id().value()).setAllReturned(true);
    var _ = third.metadata().delegationService().send(Operation.newBuilder().setDelegated(release));

    passBatches.run();
    healPrimary.run();
    await("it is salvaged", () -> DirectoryModel.list(third.files(), InodeId.ROOT).size() == 2);
    healBackup.run();

    await(
        "it has a backup",
        () -> !third.metadata().attributes(inode).layout().part(0).inSync().isEmpty());
    lose(primary);
    assertThat(DirectoryModel.read(third.files(), inode).toByteArray())
        .isEqualTo(model.bytesOf(made));
  }

  @Test
  @Tag("slow")
  void aPrimaryThatIsOnlyCutOffFromTheServiceIsFenced() throws Exception {
    start(2, 2, 2);
    NodeHost backup = cluster.nodes.get(1);
    model.create(primary.files(), 10);
    Runnable heal = drop(primary, request -> !request.hasHome());
    CompletableFuture<Void> program = work();
    await(
        "the backup has sent the journal",
        () -> cluster.consensus.holderOf(model.directory).equals(NodeId.NONE));
    stopped = true;
    await(
        "the program has ended",
        () -> {
          if (!program.isDone()) {
            worker.interrupt();
          }
          return program.isDone();
        });

    model.check(backup.files());
    model.change(backup.files());
    heal.run();

    await("it has joined again", () -> primary.node().membership().lostLeases() > 0);
    checkBackups(backup, 1);
    model.check(primary.files());
  }

  @Test
  void thePrimaryGoesOnWhileItsBackupIsRestartedAndLost() throws Exception {
    start(3, 2, 3);
    NodeHost backup = cluster.host(backupsOf(model.create(primary.files(), 10)).get(0));
    NodeHost third = cluster.nodes.get(backup == cluster.nodes.get(1) ? 2 : 1);
    for (Runnable fault : List.<Runnable>of(() -> {}, backup::kill)) {
      fault.run();
      for (int i = 0; i < 5; i++) {
        model.create(primary.files(), 100);
      }
    }
    cluster.startAgain(backup);
    for (int i = 0; i < 20; i++) {
      model.change(primary.files());
    }
    checkBackups(primary, 1);
    lose(backup);

    assertThat(backupsOf(model.create(primary.files(), 100))).containsExactly(third.id());
    for (String name : model.names()) {
      await("a new backup", () -> backupsOf(name).equals(List.of(third.id())));
    }
    lose(primary);
    model.check(third.files());
  }

  @Test
  void aBackupThatIsTooOldGetsEachFileByCalls() throws Exception {
    start(2, 2, 4);
    NodeHost backup = cluster.nodes.get(1);
    var _ =
        cluster.network.intercept((call, responder, next) -> {
          Request.Builder request = call.request().toBuilder();
          if (call.to().equals(backup.name) && request.getHome().hasJournal()) {
            request.getHomeBuilder().clearJournal();
          }
          next.handle(request.build(), responder);
        });

    for (int i = 0; i < 10; i++) {
      model.change(primary.files());
    }

    assertThat(cluster.consensus.holderOf(model.directory)).isEqualTo(NodeId.NONE);
    lose(primary);
    model.check(backup.files());
  }

  @Test
  void aBackupThatBecomesFullIsReplaced() throws Exception {
    start(3, 2, 5);
    NodeHost backup = cluster.host(backupsOf(model.create(primary.files(), 10)).get(0));
    NodeHost third = cluster.nodes.get(backup == cluster.nodes.get(1) ? 2 : 1);
    try (OpenFile big = backup.files().create(InodeId.ROOT, Name.of("big"), 0600, 2, ROOT).file()) {
      big.allocate(FallocateMode.ALLOCATE, 0, MEMORY_BYTES - (2 << 20));
    }
    await("the journal is closed", () -> heldJournals(backup) == 0);
    await(
        "the primary knows that the host is full",
        () ->
            primary.metadata().recentNodes().stream()
                .anyMatch(node -> node.freeBytes() < JournalRing.RING_BYTES));

    model.create(primary.files(), 100);
    assertThat(backupsOf(model.create(primary.files(), 100))).containsExactly(third.id());
    lose(primary);
    model.check(third.files());
  }

  @Test
  void anotherHostWritesFilesThatTheJournalHasMade() throws Exception {
    start(3, 2, 6);
    String name = model.create(primary.files(), 10);
    NodeHost backup = cluster.host(backupsOf(name).get(0));
    NodeHost third = cluster.nodes.get(backup == cluster.nodes.get(1) ? 2 : 1);

    for (int i = 0; i < 12; i++) {
      model.append(third.files(), name, 100);
    }
    for (NodeHost host : List.of(primary, backup, third, primary, third)) {
      model.append(host.files(), name, 100);
      model.create(host.files(), 100);
    }

    checkBackups(third, 1);
    lose(primary);
    model.check(third.files());
  }

  @Test
  void theMountOptionUsesTheJournalToo() throws Exception {
    cluster = new SimulatedCluster(SEED);
    primary = cluster.add(MEMORY_BYTES, "replicas=2");
    cluster.addAll(1, MEMORY_BYTES);
    InodeId plain = primary.files().makeDirectory(InodeId.ROOT, Name.of("d"), 0777, ROOT).inode();
    model = new DirectoryModel(plain, 7);
    model.create(primary.files(), 10);
    delayBatches();

    model.create(primary.files(), 3901);

    assertThat(cluster.consensus.holderOf(plain)).isEqualTo(primary.id());
    lose(primary);
    model.check(cluster.nodes.get(1).files());
  }
}
