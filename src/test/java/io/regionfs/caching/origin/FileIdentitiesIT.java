package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Replaces a file by one with the same size, times and ends, on real filesystems. */
@SuppressWarnings("NullAway.Init") // set before each test
@Tag("full")
class FileIdentitiesIT {
  private static final Path SCRIPT = Shell.TOP.resolve("src/test/resources/twin_origins.sh");

  /** Where the twins differ. */
  private static final int MIDDLE = 3 << 20;

  private static final int LENGTH = 8;

  private ClusterFixture place;
  private String kind = "";

  /** What one job knows of the origin. */
  private final class Cache {
    final CacheRecord record;
    final Origin origin;

    Cache() throws IOException {
      OriginIdentity identity = new OriginIdentity(1);
      CacheRecord.Builder cache =
          CacheRecord.newBuilder().setOrigin(place.directory.toRealPath() + "/origin");
      record = cache.setMount(identity.of(cache.build())).build();
      Environment environment = SystemEnvironment.ofProcess();
      origin =
          new DirectoryOrigin(environment, identity, new Samples(), new Fingerprints(environment));
    }

    Origin.File imported() throws IOException {
      OriginTree.Found found =
          Objects.requireNonNull(
              origin.tree(record).find("set", List.of("labels"), any -> true).get("labels"));
      return new Origin.File(
          InodeId.ROOT,
          "set/labels",
          OriginFileVersion.of(found.stat()),
          found.identity(),
          Instant.now());
    }

    /** Null if the origin has not that file. */
    byte @Nullable [] read(Origin.File file, boolean tolerant) {
      byte[] bytes = new byte[LENGTH];
      OriginRead range =
          OriginRead.newBuilder().setOffset(MIDDLE).setLength(LENGTH).setTolerant(tolerant).build();
      return origin.read(record, file, range, (from, count) -> RawMemory.get(from, bytes, 0, count))
          ? bytes
          : null;
    }
  }

  @BeforeEach
  void prepare() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to mount").isZero();
    place = new ClusterFixture();
  }

  @AfterEach
  void end() throws Exception {
    try {
      if (!kind.isEmpty()) {
        step("end");
      }
    } finally {
      if (place != null) {
        place.close();
      }
    }
  }

  private void make(String wanted, String program, String type) throws Exception {
    assumeThat(place.shell.run("sh", "-c", "command -v $0", program).exit()).as(program).isZero();
    assumeThat(Files.readString(Path.of("/proc/filesystems"))).as(type).contains(type);
    kind = wanted;
    step("make");
  }

  private void step(String name) throws Exception {
    place.shell.run("env", "-C", place.directory, SCRIPT, kind, name).succeeded();
  }

  private byte[] middleOf(String twin) throws IOException {
    byte[] all = Files.readAllBytes(place.directory.resolve(twin));
    return Arrays.copyOfRange(all, MIDDLE, MIDDLE + LENGTH);
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "directory, mount, tmpfs",
    "ext4-seconds, mkfs.ext4, ext4",
    "ext4-volumes, mkfs.ext4, ext4",
    "xfs-volumes, mkfs.xfs, xfs",
    "btrfs-subvolumes, btrfs, btrfs",
    "overlay, mount, overlay",
    "ext4-image, debugfs, ext4",
    "squashfs, mksquashfs, squashfs",
    "erofs, mkfs.erofs, erofs",
    "moosefs, mfsmaster, fuse"
  })
  void aLaterJobRecognisesAFileButNotItsTwin(String kind, String program, String type)
      throws Exception {
    make(kind, program, type);
    Cache first = new Cache();
    Origin.File file = first.imported();
    assertThat(file.identity().lasts()).isTrue();
    step("remount");
    assertThat(new Cache().imported().identity()).isEqualTo(file.identity());

    isToldFromItsTwin(first, file);
  }

  private void isToldFromItsTwin(Cache first, Origin.File file) throws Exception {
    assertThat(first.read(file, false)).isEqualTo(middleOf("first"));
    step("swap");
    assertThat(first.read(file, false)).as("the next piece").isNull();
    assertThat(first.read(file, true)).as("the next piece of an open file").isNull();

    Origin.File twin = first.imported();
    assertThat(twin.version()).isEqualTo(file.version());
    assertThat(twin.identity()).isNotEqualTo(file.identity());
    assertThat(new Cache().read(twin, false)).isEqualTo(middleOf("second"));
  }

  @Test
  void aFileOfAFuseImageIsKnownAsLongAsTheMount() throws Exception {
    make("squashfuse", "squashfuse", "fuse");
    Cache first = new Cache();
    Origin.File file = first.imported();
    assertThat(file.identity().lasts()).isFalse();
    assertThat(first.imported().identity()).isEqualTo(file.identity());

    isToldFromItsTwin(first, file);
  }

  @Test
  void aMountedImageStaysTheSameWhenItsFileIsReplaced() throws Exception {
    make("squashfs", "mksquashfs", "squashfs");
    Cache first = new Cache();
    Origin.File file = first.imported();
    place.shell.run("env", "-C", place.directory, "mv", "next", "image").succeeded();

    assertThat(first.read(file, false)).isEqualTo(middleOf("first"));
    assertThat(new Cache().imported().identity().lasts()).isFalse();
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({"rclone, rclone, fuse", "overlay-of-image, mksquashfs, overlay"})
  void numbersThatProveNothingNeitherIdentifyAFileNorChangeIt(
      String kind, String program, String type) throws Exception {
    make(kind, program, type);
    Cache first = new Cache();
    Origin.File file = first.imported();
    assertThat(file.identity().isKnown()).isFalse();
    step("remount");
    assertThat(first.read(file, false)).isEqualTo(middleOf("first"));
  }

  @Test
  void aRewriteRightAfterAReadIsAnotherVersionAlsoWithWholeSeconds() throws Exception {
    make("ext4-seconds", "mkfs.ext4", "ext4");
    Cache cache = new Cache();
    for (String twin : List.of("second", "first")) {
      Origin.File file = cache.imported();
      assertThat(cache.read(file, false)).isNotNull();
      writeLabels(twin);
      assertThat(cache.read(file, false)).isNull();
    }
  }

  @Test
  void anOpenFileDoesNotGoOnInOneThatHasGotItsInodeNumber() throws Exception {
    make("ext4-seconds", "mkfs.ext4", "ext4");
    Cache cache = new Cache();
    Origin.File file = cache.imported();
    assertThat(cache.read(file, false)).isNotNull();
    Object number = Files.getAttribute(labels(), "unix:ino");
    Files.delete(labels());
    writeLabels("second");

    assertThat(Files.getAttribute(labels(), "unix:ino")).isEqualTo(number);
    assertThat(cache.read(file, true)).isNull();
  }

  private Path labels() {
    return place.directory.resolve("origin/set/labels");
  }

  private void writeLabels(String twin) throws IOException {
    Files.write(labels(), Files.readAllBytes(place.directory.resolve(twin)));
    Files.setLastModifiedTime(labels(), FileTime.from(Instant.ofEpochSecond(1_000_000_000)));
  }
}
