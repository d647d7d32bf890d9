package io.regionfs.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.proto.HomeCall;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A file's only writer answers writes before the file's hosts have them. */
@SuppressWarnings("MustBeClosedChecker") // a killed node closes nothing
class WriteBehindTest extends WorstMoments {
  private static final int BLOCK = 4096;
  private static final int MIB = 1 << 20;

  /** More writes than a lease needs. */
  private static final int SERIES = 40;

  private NodeHost home;
  private NodeHost writer;
  private NodeHost reader;
  private InodeId file;
  private Program program;
  private OpenFile opened;
  private int blocks;

  private void begin(String... attributes) {
    beginWith(AMPLE_BYTES, attributes);
  }

  private void beginWith(long homeBytes, String... attributes) {
    home = cluster.add(homeBytes, "dirsync");
    writer = cluster.add(AMPLE_BYTES, "dirsync");
    reader = cluster.add(AMPLE_BYTES, "dirsync");
    cluster.awaitRenewals();
    file = makeFile(home.node(), directory(home.node(), attributes));
    program = new Program(writer.node()).writingBehind();
    opened = open(writer.node(), file);
  }

  /** Each block has its number, from 1. */
  private void write(int count) {
    for (int i = 0; i < count; i++) {
      program.write(opened, (long) blocks * BLOCK, BLOCK, ++blocks, false);
    }
  }

  private boolean isBuffered() {
    return !new BufferedFiles(cluster).holdersOf(file).isEmpty();
  }

  /** The home lacks the last blocks when this returns. */
  private void buffer() {
    write(SERIES);
    assertThat(isBuffered()).isTrue();
  }

  private void assertWholeAt(NodeHost host) {
    assertThat(host.files().attributes(file).size()).isEqualTo((long) blocks * BLOCK);
    Program checker = new Program(host.node());
    try (OpenFile again = host.files().open(file, Program.O_RDONLY, Program.CALLER)) {
      for (int block = 0; block < blocks; block++) {
        assertThat(checker.read(again, (long) block * BLOCK, BLOCK)).containsOnly(block + 1);
      }
    }
  }

  private static Errno errnoOf(Runnable call) {
    FsException failure = catchThrowableOfType(FsException.class, call::run);
    assertThat(failure).as("the call fails").isNotNull();
    return failure.errno();
  }

  private void readAt(NodeHost host) {
    try (OpenFile again = host.files().open(file, Program.O_RDONLY, Program.CALLER)) {
      var _ = new Program(host.node()).read(again, 0, BLOCK);
    }
  }

  private boolean isMarked() {
    byte[] name = Metadata.LOST_STORES.getBytes(UTF_8);
    return reader.metadata().xattrNames(file).stream().anyMatch(one -> Arrays.equals(one, name));
  }

  private boolean isToHome(Network.Call call) {
    return call.from().equals(writer.name) && call.request().hasHome();
  }

  /** A sixteenth of the GiB, for a sixteenth of its 2,000 round trips. */
  @ParameterizedTest
  @ValueSource(ints = {BLOCK, 47_008, 520 << 10, MIB})
  void aSequenceNeedsAtMostTwoRoundTripsForEachMebibyte(int piece) {
    beginWith(2 * AMPLE_BYTES);
    List<Network.Call> calls = cluster.network.record(this::isToHome);
    long before = cluster.network.transfers();
    for (long offset = 0; offset < 64 * MIB; offset += piece) {
      program.write(opened, offset, piece, 7, false);
    }
    opened.flush(1);

    assertThat(calls.size() + cluster.network.transfers() - before).isLessThanOrEqualTo(2000 / 16);
    assertThat(isBuffered()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"word 8", "stripe 3x64K", "replicas 2", "replicas 3"})
  void everyHostSeesEachWriteThatHasReturned(String attribute) {
    begin((attribute + " writebehind 1").split(" ", -1));
    for (NodeHost host : List.of(reader, home, writer)) {
      cluster.pass(Duration.ofSeconds(2));
      buffer();
      assertWholeAt(host);
    }
    opened.close();
    assertThat(cluster.operator().differentBackups(file)).isZero();
  }

  @Test
  void theWritersOwnStatNeedsNoCallAndStaysTrue() {
    begin();
    buffer();
    List<Network.Call> calls = cluster.network.record(this::isToHome);
    Attributes own = writer.files().attributes(file);
    assertThat(calls).noneMatch(call -> call.request().getHome().hasReturnWriteLease());
    assertThat(isBuffered()).isTrue();
    cluster.pass(Duration.ofSeconds(1));

    assertThat(reader.files().attributes(file).stat()).isEqualTo(own.stat());
  }

  @Test
  void anIdleWriterGivesBackItsLeaseAndLaterItsMemory() {
    begin();
    buffer();
    cluster.pass(Duration.ofMillis(200));
    assertThat(isBuffered()).isFalse();
    assertThat(home.lent().usedBytes()).isEqualTo((long) blocks * BLOCK);
    cluster.pass(Duration.ofSeconds(11));
    assertThat(writer.memory().resolve(MemoryDirectory.WRITE_BUFFERS)).doesNotExist();
    opened.flush(1);
    assertWholeAt(writer);
  }

  @Test
  void aSlowLogIsNotBuffered() {
    begin();
    for (int i = 0; i < SERIES; i++) {
      write(1);
      assertThat(isBuffered()).isFalse();
      cluster.pass(Duration.ofMillis(50));
    }
  }

  @Test
  void aHostWithALockDoesNotBufferThroughAnyDescriptor() {
    begin();
    buffer();
    try (OpenFile other = open(writer.node(), file)) {
      other.lock(new LockRequest(1, true, LockRequest.Kind.SHARED, 0, Long.MAX_VALUE, 1), true);
      assertThat(isBuffered()).isFalse();
      cluster.pass(Duration.ofSeconds(2));
      write(SERIES);
      assertThat(isBuffered()).isFalse();
    }
  }

  @Test
  void aReplicatedFileIsBufferedOnlyWhileItHasTheAttribute() {
    begin("replicas", "2", "writebehind", "1");
    buffer();
    Programs.setAttribute(reader.node(), file, "writebehind", "0");
    assertThat(isBuffered()).isFalse();
    cluster.pass(Duration.ofSeconds(2));
    write(SERIES);
    assertThat(isBuffered()).isFalse();
  }

  @Test
  void aFileThatGetsReplicasIsNotBufferedAnyMore() {
    begin();
    buffer();
    Programs.setAttribute(reader.node(), file, "replicas", "2");
    assertThat(isBuffered()).isFalse();
    cluster.pass(Duration.ofSeconds(2));
    write(SERIES);
    assertThat(isBuffered()).isFalse();
    assertWholeAt(reader);
  }

  @Test
  void aBackupThatTakesOverRecallsTheBuffer() {
    begin("replicas", "3", "writebehind", "1");
    buffer();
    home.kill();

    assertWholeAt(reader);
    assertThat(isMarked()).isFalse();
  }

  @Test
  void aRestartedHomeRecallsTheBuffer() {
    begin();
    buffer();
    Runnable heal = cluster.network.cut(writer.name, home.name);
    home.kill();
    cluster.startAgain(home);
    assertThat(isBuffered()).isTrue();
    heal.run();

    assertWholeAt(reader);
  }

  @Test
  void theNextProcessOfAKilledWriterDelivers() {
    begin();
    buffer();
    writer.kill();
    cluster.awaitLeaseEnd(writer);
    cluster.pass(Duration.ofSeconds(3));
    assertThat(errnoOf(() -> readAt(reader))).isEqualTo(Errno.EIO);
    assertThat(errnoOf(() -> readAt(home))).isEqualTo(Errno.EIO);
    cluster.startAgain(writer);
    cluster.pass(Duration.ofSeconds(3));

    assertWholeAt(reader);
    assertThat(isMarked()).isFalse();
    cluster.eventually(() -> assertThat(reader.metadata().attributes(file).atHome()).isFalse());
  }

  @ParameterizedTest
  @ValueSource(strings = {"word 8", "stripe 3x64K", "replicas 2"})
  void aWriterThatReturnsWithoutItsMemoryLeavesAMarkUntilItIsAccepted(String attribute) {
    begin((attribute + " writebehind 1").split(" ", -1));
    buffer();
    boolean hasPart = cluster.consensus.layoutOf(file).primaries().contains(writer.id());
    writer.kill();
    writer.loseMemory();
    cluster.startAgain(writer);

    assertThat(errnoOf(() -> readAt(reader))).isEqualTo(Errno.EIO);
    cluster.eventually(() -> assertThat(isMarked()).isTrue());
    if (!hasPart) {
      accept();
      readAt(reader);
    }
  }

  private void accept() {
    try (OpenFile again = reader.files().open(file, Program.O_RDONLY, Program.CALLER)) {
      assertThat(errnoOf(() -> again.fsync(false))).isEqualTo(Errno.EIO);
      again.fsync(false);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theBufferOfAReleasedWriterNeverArrives(boolean byCommand) {
    begin();
    buffer();
    Runnable heal = cluster.network.isolate(writer.name);
    cluster.awaitLeaseEnd(writer);
    if (byCommand) {
      reader.metadata().release(writer.id());
    } else {
      cluster.pass(MetadataOptions.DEFAULT_RELEASE_AFTER.minusSeconds(20));
      assertThat(isMarked()).isFalse();
    }
    cluster.eventually(() -> assertThat(isMarked()).isTrue());
    assertThat(errnoOf(() -> readAt(home))).isEqualTo(Errno.EIO);
    accept();
    long size = reader.files().attributes(file).size();
    assertThat(size).isLessThan((long) blocks * BLOCK);
    heal.run();
    cluster.pass(Duration.ofSeconds(15));

    assertThat(errnoOf(() -> write(1))).isEqualTo(Errno.EIO);
    assertThat(errnoOf(() -> opened.flush(1))).isEqualTo(Errno.EIO);
    assertThat(reader.files().attributes(file).size()).isEqualTo(size);
    assertThat(isMarked()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"0, false", "0, true", "300, false", "300, true"})
  void theFirstSyncAfterTheReleaseAcceptsTheLoss(int millis, boolean atHome) {
    begin();
    buffer();
    var _ = cluster.network.isolate(writer.name);
    cluster.awaitLeaseEnd(writer);
    reader = atHome ? home : reader;
    assertThat(errnoOf(() -> readAt(reader))).isEqualTo(Errno.EIO);
    cluster.pass(Duration.ofMillis(millis));
    reader.metadata().release(writer.id());

    accept();
    readAt(reader);
    cluster.pass(Duration.ofSeconds(5));
    assertThat(isMarked()).isFalse();
  }

  @Test
  void aHomeThatIsAwayFailsTheCloseAndGetsTheWritesWhenItIsBack() {
    begin();
    buffer();
    Runnable heal = cluster.network.isolate(home.name);
    assertThat(errnoOf(() -> opened.flush(1))).isEqualTo(Errno.EIO);
    assertThat(errnoOf(() -> program.write(opened, 0, BLOCK, 1, false))).isEqualTo(Errno.EIO);
    opened.close();
    heal.run();
    cluster.pass(Duration.ofSeconds(15));

    assertWholeAt(reader);
  }

  @Test
  void aQuotaRefusesTheWriteItselfAndNoEarlierOne() {
    begin();
    var _ = cluster.operator().limitBytes(home.metadata().lookup(InodeId.ROOT, TOP).inode(), MIB);
    assertThat(errnoOf(() -> write(1000))).isEqualTo(Errno.EDQUOT);
    blocks--;
    opened.flush(1);

    assertThat(blocks).isEqualTo(MIB / BLOCK);
    assertWholeAt(reader);
  }

  @Test
  void aFileThatOutgrowsItsHomeIsBufferedAgainAfterwards() {
    beginWith(2 * MIB);
    write(4 * MIB / BLOCK);
    assertThat(cluster.consensus.layoutOf(file).primaries()).isNotEqualTo(List.of(home.id()));
    assertWholeAt(reader);
  }

  @Test
  void holesThatNoWriteHasReachedStayHoles() {
    begin();
    truncate(writer.node(), file, 32 * MIB);
    opened.allocate(FallocateMode.ALLOCATE, 600 << 10, BLOCK);
    program.write(opened, 500 << 10, BLOCK, 99, false);
    buffer();
    opened.flush(1);

    assertThat(home.lent().usedBytes()).isEqualTo((blocks + 2L) * BLOCK);
    assertThat(program.read(opened, 500 << 10, BLOCK)).containsOnly(99);
  }

  /** IO500's records, from two hosts that are not the home. The second lags, and fills holes. */
  @Test
  void anInterleavedWriteTakesOneRoundTrip() {
    cluster.useAtomics(AtomicCapability.GLOBAL); // the home needs no transfer to itself
    begin();
    int record = 47_008;
    Program second = new Program(reader.node());
    Program first = new Program(writer.node());
    try (OpenFile other = open(reader.node(), file)) {
      first.write(opened, record, record, 1, false);
      second.write(other, 2L * record, record, 1, false);
      List<Network.Call> calls = cluster.network.record(call -> call.request().hasHome());
      long before = cluster.network.transfers();
      for (int i = 2; i < 22; i++) {
        first.write(opened, (2L * i + 1) * record, record, 1, false);
      }
      for (int i = 2; i < 42; i++) {
        second.write(other, 2L * i * record, record, 1, false);
      }
      assertThat(calls)
          .extracting(call -> call.request().getHome().getCallCase())
          .containsOnly(HomeCall.CallCase.STORE)
          .hasSize(60);
      assertThat(cluster.network.transfers()).isEqualTo(before);
    }
  }
}
