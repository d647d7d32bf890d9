package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** When a home frees the files that another host has removed. */
@SuppressWarnings("NullAway.Init") // start sets them
class DeadFilesTest extends WorstMoments {
  private static final int KIB = 1 << 10;
  private static final int HOST_KIB = 8 << 10;

  private NodeHost home;
  private NodeHost remover;
  private InodeId top;

  /** The remover lends no memory. */
  private void start(String... optionsOfRemover) {
    home = cluster.add(HOST_KIB * KIB, "dirsync");
    remover = cluster.add(0, optionsOfRemover);
    top = directory(home.node());
  }

  @Test
  void smallFilesCostNoCallAndAreFreedWithARenewal() {
    start("dirsync");
    writeAll(20, 4);
    cluster.awaitRenewals();
    List<Network.Call> drops = cluster.network.record(call -> call.request().getHome().hasDrop());

    removeAll(20);
    cluster.pass(Duration.ofSeconds(1));

    assertThat(drops).isEmpty();
    assertThat(home.lent().usedBytes()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"1, 512", "120, 64"})
  void aLargeFileAndAFileOfAFullHostAreFreedAtOnce(int files, int kibibytes) {
    start("dirsync");
    writeAll(files, kibibytes);
    cluster.pass(Duration.ofSeconds(3));
    long used = home.lent().usedBytes();

    removeAll(1);

    assertThat(home.lent().usedBytes()).isEqualTo(used - (long) kibibytes * KIB);
  }

  @Test
  void aFileWithABackupOnAFullHostIsFreedAtOnce() {
    start("dirsync");
    NodeHost backup = cluster.add(HOST_KIB * KIB, "dirsync");
    write(backup, InodeId.ROOT, Name.of("filler"), HOST_KIB * 7 / 8);
    Programs.setAttribute(home.node(), top, "replicas", "2");
    writeAll(1, 64);
    cluster.pass(Duration.ofSeconds(3));
    assertThat(backup.lent().heldCopies().all()).hasSize(1);

    removeAll(1);

    assertThat(home.lent().usedBytes()).isZero();
  }

  /** Beyond the first mebibyte, backups reserve their memory before the write. */
  @ParameterizedTest
  @ValueSource(ints = {0, 2048 * KIB})
  void aBackupGetsTheMemoryOfARemovedOne(int offset) {
    start("dirsync");
    NodeHost backup = cluster.add(HOST_KIB * KIB, "dirsync");
    Programs.setAttribute(home.node(), top, "replicas", "2");
    writeAll(1, 1024);
    InodeId file = makeFile(home.node(), top);
    write(backup, InodeId.ROOT, Name.of("filler"), HOST_KIB - 1024);
    Runnable free = cluster.network.hold(call -> call.request().getHome().hasDropCopy());
    removeAll(1);
    cluster.scheduler.after(Duration.ofMillis(300).toNanos(), free);
    try (OpenFile open = open(home.node(), file)) {
      new Program(home.node()).write(open, offset, 64 * KIB, 1, false);
      assertThat(cluster.consensus.layoutOf(file).part(0).inSync()).containsExactly(backup.id());
    }
  }

  /** More files than one answer of the service lists. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aWriterGetsTheMemoryOfRemovedFilesAtOnce(boolean delegated) {
    start(delegated ? new String[0] : new String[] {"dirsync"});
    writeAll(1100, 4);
    cluster.pass(Duration.ofSeconds(3));
    var _ =
        cluster.network.intercept((call, responder, next) ->
            next.handle(
                call.request(),
                call.request().getMembership().hasRenew()
                    ? reply -> {
                      var without = reply.toBuilder();
                      without.getRenewedBuilder().clearDeadInodes();
                      responder.reply(without.build());
                    }
                    : responder));

    removeAll(1100);

    assertThat(cluster.consensus.holderOf(top).equals(remover.id())).isEqualTo(delegated);
    write(home, InodeId.ROOT, NAME, HOST_KIB);
    assertThat(home.lent().regionCount()).isOne();
  }

  /** The home gets less than a sixteenth of its memory back, and just enough. */
  @Test
  void anEmptyFileOnAFullHostMovesToTheFreedMemory() {
    start("dirsync");
    NodeHost writer = cluster.add(HOST_KIB * KIB, "dirsync");
    InodeId file = makeFile(writer.node(), InodeId.ROOT);
    writeAll(2, 128);
    write(home, top, Name.of("filler"), HOST_KIB - 256);
    write(writer, InodeId.ROOT, Name.of("filler"), HOST_KIB);

    removeAll(2);
    try (OpenFile open = open(writer.node(), file)) {
      new Program(writer.node()).write(open, 0, 256 * KIB, 1, false);
    }

    assertThat(cluster.consensus.layoutOf(file).hosts()).containsExactly(home.id());
  }

  private void writeAll(int files, int kibibytes) {
    for (int i = 0; i < files; i++) {
      write(home, top, Name.of("old" + i), kibibytes);
    }
  }

  private static void write(NodeHost host, InodeId directory, Name name, int kibibytes) {
    Program writer = new Program(host.node());
    int block = Math.min(kibibytes, 64) * KIB;
    try (OpenFile file =
        host.files().create(directory, name, 0666, Program.O_RDWR, Program.CALLER).file()) {
      for (int at = 0; at < kibibytes * KIB; at += block) {
        writer.write(file, at, block, 1, false);
      }
    }
  }

  /** The kernel looks each name up first. */
  private void removeAll(int files) {
    for (int i = 0; i < files; i++) {
      var _ = remover.files().lookup(top, Name.of("old" + i));
      remover.files().unlink(top, Name.of("old" + i));
    }
  }
}
