package io.regionfs.replication;

import static io.regionfs.replication.DirectoryModel.ROOT;
import static io.regionfs.replication.JournalCluster.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.fs.OpenFile;
import io.regionfs.model.Attributes;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.replication.JournalCluster.Host;
import io.regionfs.testing.Rounds;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Files with copies in delegated directories: they cost no commit, and outlive their host. */
@SuppressWarnings("NullAway.Init") // by start()
class ReplicatedJournalTest {
  private JournalCluster cluster;
  private Host primary;
  private DirectoryModel model;
  private volatile boolean stopped;

  private void start(int hosts, int replicas, long seed) throws Exception {
    start(new JournalCluster(hosts), replicas, seed);
  }

  private void start(JournalCluster started, int replicas, long seed) {
    cluster = started;
    primary = cluster.hosts.get(0);
    InodeId top = primary.files.makeDirectory(InodeId.ROOT, Name.of("d"), 0777, ROOT).inode();
    primary.files.setXattr(
        top,
        "user.regionfs.replicas".getBytes(UTF_8),
        String.valueOf(replicas).getBytes(UTF_8),
        0,
        ROOT);
    model =
        new DirectoryModel(
            primary.files.makeDirectory(top, Name.of("work"), 0777, ROOT).inode(), seed);
  }

  @AfterEach
  void close() throws Exception {
    cluster.close();
  }

  private Attributes attributes(Host at, String name) {
    return at.files.lookup(model.directory, Name.of(name));
  }

  private List<NodeId> backupsOf(String name) {
    return attributes(primary, name).layout().part(0).inSync();
  }

  /** The commands stay in the journal for as long as the primary goes on without a commit. */
  private void delayBatches() {
    long start = System.nanoTime();
    primary.wire.dropped =
        request ->
            request.getOperation().getDelegated().getCommandsCount() > 0
                && System.nanoTime() - start < TimeUnit.MILLISECONDS.toNanos(700);
  }

  private void lose(Host host) throws Exception {
    host.losePower();
    host.endLease();
  }

  /** Waits until each file has so many backups, and compares them with their primary. */
  private void checkBackups(Host at, int count) throws Exception {
    for (String name : model.names()) {
      CopiesChecked[] checked = new CopiesChecked[1];
      await(
          name + " has its backups",
          () -> {
            Attributes file = attributes(at, name);
            HomeCall.Builder call =
                HomeCall.newBuilder().setInode(file.inode().value()).setCheckCopies(0);
            checked[0] = cluster.host(file.home()).call(call).getCopiesChecked();
            return checked[0].getComplete() == count;
          });
      assertThat(checked[0].getDifferent()).as(name).isZero();
    }
  }

  @Test
  void noCallOfAProgramWaitsForACommit() throws Exception {
    int files = 1500; // more than one round of the ring
    start(new JournalCluster(2, Duration.ofSeconds(5)), 2, 1); // no lease lapses on a busy machine
    model.create(primary.files, 1);
    Host backup = cluster.hosts.get(1);
    cluster.commands.clear();
    long start = System.nanoTime();

    for (int i = 0; i < files; i++) {
      model.create(primary.files, 3901);
    }
    model.create(primary.files, 500_000);
    model.check(primary.files);
    assertThat(model.names()).allMatch(name -> backupsOf(name).equals(List.of(backup.id())));
    model.names().forEach(name -> model.remove(primary.files, name));

    // A batch that nobody waits for is full, or has gathered commands for 50 ms.
    long unhurried = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start) / 50 + files / 20;
    List<OperationCase> commands = new ArrayList<>(cluster.commands);
    commands.removeIf(OperationCase.DROPPED::equals); // sent with renewals of the lease
    assertThat(Set.copyOf(commands)).containsOnly(OperationCase.DELEGATED);
    assertThat(commands.size()).isLessThan((int) unhurried);
    assertThat(backup.calls.callCounts()).doesNotContainKey("make_copy");
    await("all is freed", () -> backup.memory.usedBytes() == 0 && backup.heldJournals() == 0);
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

  /** The primary's wire is cut before or after a random one of its calls and transfers. */
  @ParameterizedTest
  @MethodSource("faults")
  void whatHasReturnedSurvives(Fault fault, int seed) throws Exception {
    boolean three = fault == Fault.TWO_OF_THREE_LOST;
    start(3, three ? 3 : 2, seed);
    Random random = new Random(seed);
    Host backup = cluster.host(backupsOf(model.create(primary.files, 10)).get(0));
    Host third = cluster.hosts.get(backup == cluster.hosts.get(1) ? 2 : 1);
    if (random.nextInt(4) > 0) {
      delayBatches();
    }
    primary.wire.cutAfter(random.nextInt(120));
    Thread program = work();
    await("the wire is cut", primary.wire::isCut);
    program.join(50); // nothing that needs another host may return now
    program.interrupt();
    primary.kill();
    stop(program);

    switch (fault) {
      case PRIMARY_LOST -> lose(primary);
      case PRIMARY_BACK_WITHOUT_MEMORY -> {
        primary.losePower();
        primary.start();
      }
      case PRIMARY_RESTARTED -> primary.start();
      case PRIMARY_BACK_AFTER_ITS_LEASE -> {
        primary.endLease();
        Thread.sleep(random.nextInt(300)); // before, while or after the backup sends
        primary.start();
      }
      case PRIMARY_LOST_AND_BACKUP_RESTARTED -> {
        backup.kill();
        primary.losePower();
        backup.start();
        Thread.sleep(random.nextInt(200)); // the backup may send before the lease ends
        primary.endLease();
      }
      case BOTH_RESTARTED -> {
        backup.kill();
        FutureTask<Void> starting =
            new FutureTask<>(
                () -> {
                  backup.start();
                  return null;
                });
        DaemonThreads.start(starting, "start");
        primary.start();
        starting.get();
      }
      case TWO_OF_THREE_LOST -> {
        lose(backup);
        lose(primary);
      }
    }

    model.check(third.files);
    model.change(third.files);
    checkBackups(third, three ? 0 : 1);
    model.check(third.files);
    await("the journal is freed", () -> third.heldJournals() + backup.heldJournals() == 0);
  }

  private void stop(Thread program) throws Exception {
    stopped = true;
    await(
        "the program has ended",
        () -> {
          program.interrupt();
          return !program.isAlive();
        });
  }

  /** Changes files at the primary until that fails or is stopped. */
  private Thread work() {
    return DaemonThreads.start(
        () -> {
          try {
            while (!stopped) {
              model.change(primary.files);
            }
          } catch (FsException | IllegalStateException e) {
            stopped = true;
          }
        },
        "program");
  }

  /** The primary starts without its memory while the backup is away, which closes the journal. */
  @Test
  void aBackupThatComesTooLateSalvagesTheFiles() throws Exception {
    start(2, 2, 8);
    Host backup = cluster.hosts.get(1);
    String old = model.create(primary.files, 10);
    primary.metadata.sync();
    delayBatches();
    model.append(primary.files, old, 100);
    String made = model.create(primary.files, 3901);
    InodeId inode = model.inodeOf(primary.files, made);
    backup.kill();
    primary.losePower();
    backup.endLease();
    primary.start();
    InodeId next = primary.files.makeDirectory(InodeId.ROOT, Name.of("next"), 0777, ROOT).inode();
    assertThat(cluster.holder(next)).as("under another journal").isEqualTo(primary.id().value());

    backup.start();
    await("the journal is sent", () -> backup.heldJournals() == 0);

    for (Host host : cluster.hosts) {
      assertThat(DirectoryModel.read(host.files, inode).toByteArray())
          .isEqualTo(model.bytesOf(made));
      Attributes appended = attributes(host, old);
      assertThat(DirectoryModel.read(host.files, appended.inode()).toByteArray())
          .isEqualTo(model.bytesOf(old));
      assertThat(appended.size()).isEqualTo(110);
    }
    await(
        "it has a backup again",
        () -> !backup.metadata.attributes(inode).layout().part(0).inSync().isEmpty());
  }

  @Test
  void aFileThatItsPrimarySalvagesKeepsItsCopies() throws Exception {
    start(3, 2, 9);
    Host backup = cluster.host(backupsOf(model.create(primary.files, 10)).get(0));
    Host third = cluster.hosts.get(backup == cluster.hosts.get(1) ? 2 : 1);
    primary.metadata.sync();
    backup.wire.dropped = request -> true;
    primary.wire.dropped = request -> request.getOperation().getDelegated().getCommandsCount() > 0;
    String made = model.create(primary.files, 3901);
    InodeId inode = model.inodeOf(primary.files, made);
    primary.wire.dropped = request -> !request.hasHome();
    primary.endLease();
    Delegated.Builder release =
        Delegated.newBuilder().setNode(primary.id().value()).setAllReturned(true);
    var unused =
        third.metadata.delegationService().send(Operation.newBuilder().setDelegated(release));

    primary.wire.heal();
    await("it is salvaged", () -> DirectoryModel.list(third.files, InodeId.ROOT).size() == 2);
    backup.wire.heal();

    await(
        "it has a backup",
        () -> !third.metadata.attributes(inode).layout().part(0).inSync().isEmpty());
    lose(primary);
    assertThat(DirectoryModel.read(third.files, inode).toByteArray())
        .isEqualTo(model.bytesOf(made));
  }

  @Test
  void aPrimaryThatIsOnlyCutOffFromTheServiceIsFenced() throws Exception {
    start(2, 2, 2);
    Host backup = cluster.hosts.get(1);
    model.create(primary.files, 10);
    primary.wire.dropped = request -> !request.hasHome();
    Thread program = work();
    await("the lease may have ended", () -> !primary.membership.isLeaseHeld());
    primary.endLease();
    await("the backup has sent the journal", () -> cluster.holder(model.directory) == 0);
    stop(program);

    model.check(backup.files);
    model.change(backup.files);
    primary.wire.heal();

    await("it has joined again", () -> primary.membership.lostLeases() > 0);
    checkBackups(backup, 1);
    model.check(primary.files);
  }

  @Test
  void thePrimaryGoesOnWhileItsBackupIsRestartedAndLost() throws Exception {
    start(3, 2, 3);
    Host backup = cluster.host(backupsOf(model.create(primary.files, 10)).get(0));
    Host third = cluster.hosts.get(backup == cluster.hosts.get(1) ? 2 : 1);
    for (Runnable fault : List.<Runnable>of(() -> {}, backup::kill)) {
      fault.run();
      for (int i = 0; i < 5; i++) {
        model.create(primary.files, 100);
      }
    }
    backup.start();
    for (int i = 0; i < 20; i++) {
      model.change(primary.files);
    }
    checkBackups(primary, 1);
    lose(backup);
    await("the loss is known", () -> !primary.metadata.isAlive(backup.id()));

    assertThat(backupsOf(model.create(primary.files, 100))).containsExactly(third.id());
    for (String name : model.names()) {
      await("a new backup", () -> backupsOf(name).equals(List.of(third.id())));
    }
    lose(primary);
    model.check(third.files);
  }

  @Test
  void aBackupThatIsTooOldGetsEachFileByCalls() throws Exception {
    start(2, 2, 4);
    Host backup = cluster.hosts.get(1);
    backup.old = true;

    for (int i = 0; i < 10; i++) {
      model.change(primary.files);
    }

    assertThat(cluster.holder(model.directory)).isZero();
    lose(primary);
    model.check(backup.files);
  }

  @Test
  void aBackupThatBecomesFullIsReplaced() throws Exception {
    start(3, 2, 5);
    Host backup = cluster.host(backupsOf(model.create(primary.files, 10)).get(0));
    Host third = cluster.hosts.get(backup == cluster.hosts.get(1) ? 2 : 1);
    try (OpenFile big = backup.files.create(InodeId.ROOT, Name.of("big"), 0600, 2, ROOT).file()) {
      big.allocate(FallocateMode.ALLOCATE, 0, JournalCluster.BUDGET - (2 << 20));
    }
    await("the journal is closed", () -> backup.heldJournals() == 0);
    await(
        "the primary knows that the host is full",
        () ->
            primary.metadata.recentNodes().stream()
                .anyMatch(node -> node.freeBytes() < JournalRing.RING_BYTES));

    model.create(primary.files, 100);
    assertThat(backupsOf(model.create(primary.files, 100))).containsExactly(third.id());
    lose(primary);
    model.check(third.files);
  }

  @Test
  void anotherHostWritesFilesThatTheJournalHasMade() throws Exception {
    start(3, 2, 6);
    String name = model.create(primary.files, 10);
    Host backup = cluster.host(backupsOf(name).get(0));
    Host third = cluster.hosts.get(backup == cluster.hosts.get(1) ? 2 : 1);

    for (int i = 0; i < 12; i++) {
      model.append(third.files, name, 100);
    }
    for (Host host : List.of(primary, backup, third, primary, third)) {
      model.append(host.files, name, 100);
      model.create(host.files, 100);
    }

    checkBackups(third, 1);
    lose(primary);
    model.check(third.files);
  }

  @Test
  void theMountOptionUsesTheJournalToo() throws Exception {
    cluster = new JournalCluster(2);
    primary = cluster.hosts.get(0);
    primary.kill();
    primary.replicas = 2;
    primary.start();
    InodeId plain = primary.files.makeDirectory(InodeId.ROOT, Name.of("d"), 0777, ROOT).inode();
    model = new DirectoryModel(plain, 7);
    model.create(primary.files, 10);
    delayBatches();

    model.create(primary.files, 3901);

    assertThat(cluster.holder(plain)).isEqualTo(primary.id().value());
    lose(primary);
    model.check(cluster.hosts.get(1).files);
  }
}
