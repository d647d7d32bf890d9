package io.regionfs.caching.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.regionfs.StoredState;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.caching.disk.PieceStore.Found;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PieceFilesTest {
  private static final int BYTES = 200_000;
  private static final int FILE_BYTES = 50 * 4096;

  private final Path directory;
  private final Instant began = Instant.now().minusSeconds(1);
  private final byte[] bytes = new byte[BYTES];

  PieceFilesTest(@TempDir Path directory) {
    this.directory = directory;
    new Random(1).nextBytes(bytes);
  }

  private PieceFiles open(int pieces) throws IOException {
    return new PieceFiles(
        SystemEnvironment.ofProcess(), new DiskOptions(directory, (long) pieces * FILE_BYTES));
  }

  private static PieceKey key(int file) {
    return new PieceKey("origin", "f" + file, 0, "1");
  }

  private boolean write(PieceFiles store, PieceKey key) {
    try (PieceBuffer piece = new PieceBuffer(BYTES, 0, BYTES)) {
      RawMemory.put(piece.addressOf(0), bytes, 0, BYTES);
      return store.write(key, piece, new Claim(0, began, began, lot -> true)) == Shortage.NONE;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Found read(PieceFiles store, PieceKey key, int offset, int length) throws IOException {
    try (PieceBuffer range = new PieceBuffer(BYTES, offset, length)) {
      Found found = store.read(key, range);
      if (found == Found.PIECE) {
        assertThat(RawMemory.bytes(range.addressOf(offset), length))
            .isEqualTo(Arrays.copyOfRange(bytes, offset, offset + length));
      }
      return found;
    }
  }

  private Path own() {
    return directory.resolve("regionfs-cache-" + Processes.ownUser());
  }

  private List<Path> pieces() throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(file -> file.toFile().length() == FILE_BYTES).toList();
    }
  }

  @Test
  void aRangeIsFoundOnlyUnderItsKeyAndWithItsChecksums() throws IOException {
    PieceFiles store = open(4);
    assertThat(write(store, key(0))).isTrue();
    for (PieceKey other :
        List.of(
            key(1),
            new PieceKey("other", "f0", 0, "1"),
            new PieceKey("origin", "f0", 1, "1"),
            new PieceKey("origin", "f0", 0, "2"))) {
      assertThat(read(store, other, 0, BYTES)).isEqualTo(Found.NOTHING);
    }
    Path file = pieces().get(0);
    byte[] stored = Files.readAllBytes(file);
    stored[4096 + 70_000] ^= 1;
    Files.write(file, stored);
    assertThat(read(store, key(0), 0, BYTES)).isEqualTo(Found.DAMAGE);
    assertThat(read(store, key(0), 65_535, 2)).isEqualTo(Found.DAMAGE);
    assertThat(read(store, key(0), 1, 65_535)).isEqualTo(Found.PIECE);
    assertThat(read(store, key(0), 140_000, 60_000)).isEqualTo(Found.PIECE);
  }

  @Test
  void twoJobsKeepOneLimitAlsoAfterItsCountIsLost() throws IOException {
    List<PieceFiles> jobs = List.of(open(10), open(10));
    assertThat(IntStream.range(0, 40).parallel().filter(i -> write(jobs.get(i % 2), key(i))))
        .hasSize(10);
    Files.write(own().resolve(DiskDirectory.USAGE), new byte[4000]);
    assertThat(write(open(10), key(40))).isFalse();
    assertThat(pieces()).hasSize(10);
  }

  @Test
  void aPieceGivesWayToItsOwnOriginAfterADayWithoutUse() throws IOException {
    assertThat(write(open(2), key(0)) && write(open(2), key(1))).isTrue();
    for (Path piece : pieces()) {
      Files.setLastModifiedTime(piece, FileTime.from(began.minus(Duration.ofHours(25))));
    }
    PieceFiles store = open(2);
    assertThat(read(store, key(0), 0, 1)).isEqualTo(Found.PIECE);
    assertThat(write(store, key(2))).isTrue();
    assertThat(write(store, key(3))).isFalse();
    assertThat(read(store, key(0), 0, 1)).isEqualTo(Found.PIECE);
    assertThat(read(store, key(1), 0, 1)).isEqualTo(Found.NOTHING);
  }

  @Test
  void theDirectoryIsPrivateAndClearingItLeavesForeignFiles() throws IOException {
    assertThat(write(open(4), key(0)) && write(open(4), key(1))).isTrue();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(own())))
        .isEqualTo("rwx------");
    Path foreign = Files.writeString(pieces().get(0).resolveSibling("notes"), "mine");

    assertThat(DiskDirectory.clear(directory))
        .isEqualTo(new DiskDirectory.Cleared(2, 2 * FILE_BYTES));
    assertThat(foreign).hasContent("mine");
    Files.delete(foreign);
    assertThat(DiskDirectory.clear(directory).pieces()).isZero();
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void clearingTakesThePrivateDirectoryTooAndRefusesWhatIsNoDirectory() throws IOException {
    assertThat(write(open(4), key(0))).isTrue();
    assertThatIOException()
        .isThrownBy(() -> DiskDirectory.clear(directory.resolve("mistyped")))
        .withMessageContaining("No such file");
    assertThatIOException()
        .isThrownBy(() -> DiskDirectory.clear(pieces().get(0)))
        .withMessageContaining("Not a directory");

    assertThat(DiskDirectory.clear(own())).isEqualTo(new DiskDirectory.Cleared(1, FILE_BYTES));
    assertThat(directory).isEmptyDirectory();
    assertThat(DiskDirectory.clear(directory).pieces()).isZero();
  }

  @Test
  void anExaminationReportsAccessForOthersAndOnlyAUseEndsIt() throws IOException {
    assertThat(DiskDirectory.examine(directory).exposed()).isNull();
    assertThat(write(open(4), key(0))).isTrue();
    var forAll = PosixFilePermissions.fromString("rwxrwxrwx");
    Files.setPosixFilePermissions(own(), forAll);

    assertThat(DiskDirectory.examine(directory).exposed()).isEqualTo(own());
    assertThat(Files.getPosixFilePermissions(own())).isEqualTo(forAll);
    assertThat(read(open(4), key(0), 0, 1)).isEqualTo(Found.PIECE);
    assertThat(DiskDirectory.examine(directory).exposed()).isNull();
  }

  @ParameterizedTest
  @CsvSource({"1777, 1777", "2770, 2770", "775, 775", "755, 755", "700, 700"})
  void newDirectoriesServeTheUsersOfTheirParent(String ofParent, String expected)
      throws IOException {
    Files.setAttribute(directory, "unix:mode", Integer.parseInt(ofParent, 8));
    Path named = directory.resolve("new/cache");
    new PieceFiles(SystemEnvironment.ofProcess(), new DiskOptions(named, 0)).prepare();

    assertThat(modeOf(directory.resolve("new"))).isEqualTo(expected);
    assertThat(modeOf(named)).isEqualTo(expected);
    assertThat(modeOf(named.resolve(own().getFileName()))).endsWith("700");
  }

  private static String modeOf(Path file) throws IOException {
    return Integer.toOctalString((Integer) Files.getAttribute(file, "unix:mode") & 07777);
  }

  @Test
  void thePiecesOfTheNinthReleaseGiveWayToThoseWithAnIdentity(@TempDir Path stored)
      throws Exception {
    StoredState.RELEASE_0_9_0.unpack(stored);
    Files.move(stored.resolve("disk/regionfs-cache-0"), own());
    List<Path> old;
    try (Stream<Path> all = Files.walk(own())) {
      old =
          all.filter(file -> PieceKey.FILE_NAME.matcher(file.toFile().getName()).matches())
              .toList();
    }
    PieceFiles store = open(40);
    String origin = String.join("\0", "/var/tmp/stored/origin", "", "0");
    for (String piece :
        List.of("sample 0", "train/large 0", "train/large 1", "train/sparse 0", "train/sparse 1")) {
      String[] parts = piece.split(" ", -1);
      PieceKey key = new PieceKey(origin, parts[0], Integer.parseInt(parts[1]), "with an identity");
      assertThat(read(store, key, 0, BYTES)).as("no damage").isEqualTo(Found.NOTHING);
      assertThat(write(store, key)).isTrue();
      assertThat(read(store, key, 0, BYTES)).isEqualTo(Found.PIECE);
    }
    assertThat(pieces()).containsExactlyInAnyOrderElementsOf(old);
  }

  @Test
  void thePiecesOfTheTenthReleaseAreFound(@TempDir Path stored) throws Exception {
    StoredState.RELEASE_0_10_0.unpack(stored);
    Files.move(stored.resolve("disk/regionfs-cache-0"), own());
    PieceFiles store = open(40);
    String origin = String.join("\0", "/var/tmp/stored/origin", "", "0");
    String time = "2027-01-09T02:09:28.446299274Z";
    String version = String.join(" ", "3000000", time, time, "0", "4789701463094971231");
    byte[] large = Files.readAllBytes(stored.resolve("origin/train/large"));
    int pieceBytes = 2 << 20;

    for (int start = 0; start < large.length; start += pieceBytes) {
      int length = Math.min(pieceBytes, large.length - start);
      try (PieceBuffer piece = new PieceBuffer(length, 0, length)) {
        PieceKey key = new PieceKey(origin, "train/large", start / pieceBytes, version);
        assertThat(store.read(key, piece)).isEqualTo(Found.PIECE);
        assertThat(RawMemory.bytes(piece.addressOf(0), length))
            .isEqualTo(Arrays.copyOfRange(large, start, start + length));
      }
    }
  }
}
