package io.regionfs.caching.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.caching.disk.Supply.Unit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A real directory on a made-up disk, which has room for 100 files of a piece's size. */
class DiskRoomTest {
  private static final int FILE_BYTES = 8192;
  private static final int ALL = 100;
  private static final int RESERVE = 5;
  private static final long UNLIMITED = 1L << 40;

  private final Path directory;
  private Shortage name = Shortage.SPACE;
  private Unit unit = Unit.BYTES;
  private int otherFiles;

  /** The error of the next write; 0: none. */
  private int refusal;

  private Instant began = Instant.now().minusSeconds(1);
  private Instant hostsSince = began;
  private LongPredicate keeps = lot -> true;

  DiskRoomTest(@TempDir Path directory) {
    this.directory = directory;
  }

  private PieceFiles open(long mostBytes) throws IOException {
    return new PieceFiles(
        SystemEnvironment.ofProcess(), new DiskOptions(directory, mostBytes), any -> supplies());
  }

  private List<Supply> supplies() throws IOException {
    int errno = refusal;
    refusal = 0;
    if (errno != 0) {
      throw new SystemCallException(errno, "refused");
    }
    long each = unit == Unit.BYTES ? FILE_BYTES : 1;
    return List.of(new Supply(name, unit, ALL * each, free() * each));
  }

  private int free() throws IOException {
    return ALL - otherFiles - pieces().size();
  }

  private List<Path> pieces() throws IOException {
    try (Stream<Path> all = Files.walk(directory)) {
      return all.filter(file -> PieceKey.FILE_NAME.matcher(file.toFile().getName()).matches())
          .toList();
    }
  }

  private static PieceKey key(String origin, int file) {
    return new PieceKey(origin, "f" + file, 0, "1");
  }

  /** A file's number is its lot. */
  private Shortage write(PieceFiles store, String origin, int file) throws IOException {
    try (PieceBuffer piece = new PieceBuffer(1, 0, 1)) {
      return store.write(key(origin, file), piece, new Claim(file, began, hostsSince, keeps));
    }
  }

  /** Writes files from this number on, and returns why the last one was refused. */
  private Shortage fill(PieceFiles store, String origin, int first) throws IOException {
    Shortage shortage = Shortage.NONE;
    for (int file = first; shortage == Shortage.NONE && file < first + 2 * ALL; file++) {
      shortage = write(store, origin, file);
    }
    return shortage;
  }

  private boolean has(String origin, int file) throws IOException {
    String piece = key(origin, file).file();
    return pieces().stream().anyMatch(path -> path.endsWith(piece));
  }

  private void makeAllOlderThanTheJob() throws IOException {
    for (Path piece : pieces()) {
      Files.setLastModifiedTime(piece, FileTime.from(began.minusSeconds(600)));
    }
  }

  @ParameterizedTest
  @CsvSource({"SPACE, BYTES", "INODES, INODES", "QUOTA, BYTES", "QUOTA, INODES"})
  void eachResourceKeepsItsReserveAndGoesToOtherOriginsAndFiles(Shortage name, Unit unit)
      throws IOException {
    this.name = name;
    this.unit = unit;
    otherFiles = 40;
    assertThat(fill(open(0), "a", 0)).isEqualTo(unit == Unit.BYTES ? Shortage.SIZE : name);
    assertThat(pieces()).as("half by default").hasSize(30);
    PieceFiles store = open(UNLIMITED);
    assertThat(fill(store, "a", 30)).isEqualTo(name);
    assertThat(free()).isEqualTo(RESERVE);
    assertThat(store.giveWay()).isEqualTo(Shortage.NONE);

    makeAllOlderThanTheJob();
    store = open(UNLIMITED);
    assertThat(fill(store, "b", 0)).isEqualTo(name);
    assertThat(has("b", 54)).isTrue();

    Random random = new Random(1);
    while (otherFiles < ALL - 2 * RESERVE) {
      otherFiles += 2 + random.nextInt(RESERVE - 1);
      assertThat(store.giveWay()).isEqualTo(name);
      assertThat(free()).isEqualTo(RESERVE);
    }
    otherFiles = ALL + 10; // beyond a soft limit
    assertThat(store.giveWay()).isEqualTo(name);
    assertThat(pieces()).isEmpty();
    assertThat(write(store, "b", 0)).isEqualTo(name);
    otherFiles = 0;
    assertThat(write(store, "b", 0)).isEqualTo(Shortage.NONE);
  }

  @ParameterizedTest
  @CsvSource({"EDQUOT, QUOTA", "ENOSPC, SPACE"})
  void aLimitThatOnlyAFailedWriteShowsIsLeftFreeToo(Errno errno, Shortage told) throws IOException {
    PieceFiles store = open(UNLIMITED);
    for (int file = 0; file < 40; file++) {
      assertThat(write(store, "a", file)).isEqualTo(Shortage.NONE);
    }
    refusal = errno.code();
    assertThat(write(store, "a", 40)).isEqualTo(told);
    assertThat(pieces()).hasSize(35);
    assertThat(write(store, "a", 41)).isEqualTo(told);
    assertThat(pieces()).hasSize(35);
  }

  @ParameterizedTest
  @CsvSource({"true", "false"})
  void onlyThePiecesOfOtherKeepersGiveWayToTheirOwnOrigin(boolean laterJob) throws IOException {
    PieceFiles store = open(30L * FILE_BYTES);
    assertThat(fill(store, "a", 0)).isEqualTo(Shortage.SIZE);
    makeAllOlderThanTheJob();
    keeps = lot -> lot % 3 == 0;
    hostsSince = began.plusMillis(1);
    began = laterJob ? hostsSince : began.minusSeconds(3600);

    for (int file = 30; file < 90; file += 3) {
      assertThat(write(store, "a", file)).isEqualTo(Shortage.NONE);
    }
    assertThat(write(store, "a", 90)).isEqualTo(Shortage.SIZE);
    for (int file : IntStream.range(0, 90).toArray()) {
      assertThat(has("a", file)).as("file " + file).isEqualTo(keeps.test(file));
    }
  }
}
