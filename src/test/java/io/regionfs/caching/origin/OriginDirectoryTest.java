package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OriginDirectoryTest {
  private static final int USER = 54_321;
  private static final int GROUP = 54_322;

  @TempDir private Path here;

  @SuppressWarnings("NullAway.Init") // set before each test
  OriginDirectoryTest() {}

  private CacheRecord cache(Path origin, int uid, int... groups) {
    CacheRecord.Builder cache = CacheRecord.newBuilder().setOrigin(origin.toString());
    cache.getReaderBuilder().setUid(uid).setGid(uid);
    Arrays.stream(groups).forEach(cache.getReaderBuilder()::addGroups);
    return cache.build();
  }

  private CacheRecord own(Path origin) {
    return cache(origin, ActingUser.own().uid());
  }

  private static OriginFileVersion version(Path file) throws IOException {
    return OriginFileVersion.of(AtSyscalls.stat(file.toString()));
  }

  private static Path mode(Path path, String permissions) throws IOException {
    return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(permissions));
  }

  @Test
  void aRewriteWithTheOldSizeAndTimeIsAnotherVersion() throws Exception {
    Path file = Files.writeString(here.resolve("a"), "first");
    OriginFileVersion first = version(file);
    FileTime time = Files.getLastModifiedTime(file);
    OriginDirectory origin = new OriginDirectory(own(here));
    assertThat(read(origin, "a", first, 1, 3)).isEqualTo(ByteString.copyFromUtf8("irs"));

    do { // until the clock of the kernel has ticked
      Files.setLastModifiedTime(Files.writeString(file, "other"), time);
    } while (version(file).ctime() == first.ctime());
    assertThat(read(origin, "a", first, 0, 5)).isNull();
  }

  @ParameterizedTest
  @CsvSource({"u:54321:r, 644", "u:54321:-, 600", "g:54322:-, 640", "'g::-,o::-,u:54321:r', 600"})
  void theModePermitsNobodyMoreThanTheAclDoes(String acl, String mode) throws Exception {
    Path file = mode(Files.writeString(here.resolve("a"), "private"), "rw-r--r--");
    int status = new ProcessBuilder("setfacl", "-m", acl, file.toString()).start().waitFor();
    assumeThat(status).as("the temporary directory has no ACLs").isZero();
    assertThat(new OriginDirectory(own(here)).find("", List.of("a"), name -> true).values())
        .extracting(found -> Integer.toOctalString(found.rights().mode()))
        .containsExactly(mode);
  }

  @Test
  void noLinkIsFollowed() throws Exception {
    Path top = Files.createDirectory(here.resolve("top"));
    Path outside = Files.createDirectory(here.resolve("outside"));
    OriginFileVersion version = version(Files.writeString(outside.resolve("a"), "private"));
    Files.createSymbolicLink(top.resolve("directory"), outside);
    Files.createSymbolicLink(top.resolve("file"), outside.resolve("a"));

    assertGone(() -> read(new OriginDirectory(own(top)), "directory/a", version, 0, 7));
    assertGone(() -> read(new OriginDirectory(own(top)), "file", version, 0, 7));
    assertGone(() -> read(new OriginDirectory(own(top.resolve("directory"))), "a", version, 0, 7));
  }

  private static void assertGone(ThrowingCallable read) {
    assertThatThrownBy(read)
        .isInstanceOfSatisfying(
            IOException.class, e -> assertThat(OriginDirectory.isGone(e)).isTrue());
  }

  @Test
  void rootReadsWithTheRightsOfTheUserAndItsGroups() throws Exception {
    assumeThat(ActingUser.own().uid()).as("only root can act as another user").isZero();
    mode(here, "rwxr-xr-x");
    Path file = mode(Files.writeString(here.resolve("a"), "group"), "rw-r-----");
    Files.setAttribute(file, "unix:gid", GROUP);
    OriginFileVersion version = version(file);

    assertThatThrownBy(() -> read(new OriginDirectory(cache(here, USER)), "a", version, 0, 5))
        .hasMessage("Permission denied");
    assertThat(read(new OriginDirectory(cache(here, USER, GROUP)), "a", version, 0, 5)).isNotNull();
    assertThat(Files.readString(mode(file, "---------"))).as("root again").isEqualTo("group");
  }

  @Test
  void anotherDirectoryOrUserIsNotTheOrigin() throws Exception {
    Path top = Files.createDirectory(here.resolve("top"));
    OriginIdentity adder = new OriginIdentity(1);
    OriginIdentity other = new OriginIdentity(2);
    CacheRecord cache = own(top).toBuilder().setMount(adder.of(own(top))).build();
    adder.check(cache);

    CacheRecord.Builder changed = cache.toBuilder();
    changed.getReaderBuilder().addGroups(GROUP);
    assertThatThrownBy(() -> adder.check(changed.build())).hasMessageContaining("another");

    Files.move(top, here.resolve("old"));
    Files.createDirectory(top);
    adder.check(cache);
    assertThatThrownBy(() -> other.check(cache)).hasMessageContaining("another directory");
  }

  @Test
  void readsWholePiecesOfAFileWithAnOddSize() throws IOException {
    byte[] content = new byte[OriginService.MOST_BYTES + 4099];
    new Random(1).nextBytes(content);
    OriginFileVersion version =
        OriginFileVersion.of(AtSyscalls.stat(Files.write(here.resolve("a"), content).toString()));
    OriginDirectory origin = new OriginDirectory(own(here));

    assertThat(read(origin, "a", version, 0, OriginService.MOST_BYTES))
        .isEqualTo(ByteString.copyFrom(content, 0, OriginService.MOST_BYTES));
    assertThat(read(origin, "a", version, OriginService.MOST_BYTES, 4099))
        .isEqualTo(ByteString.copyFrom(content, OriginService.MOST_BYTES, 4099));
  }

  @Test
  void aFileThatIsNotAvailableAtOnceIsWaitedFor() throws Exception {
    Path file = Files.writeString(here.resolve("a"), "leased");
    OriginFileVersion version = version(file);
    String holdLease =
        """
        import fcntl, os, signal, sys
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
        fcntl.fcntl(os.open(sys.argv[1], os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_WRLCK)
        print(flush=True)
        signal.sigtimedwait([signal.SIGIO], 60)
        """;
    Process holder = new ProcessBuilder("python3", "-c", holdLease, file.toString()).start();
    try {
      assumeThat(holder.getInputStream().read())
          .as("the temporary directory has no leases")
          .isPositive();
      assertThat(read(new OriginDirectory(own(here)), "a", version, 0, 6))
          .isEqualTo(ByteString.copyFromUtf8("leased"));
    } finally {
      holder.destroyForcibly().waitFor();
    }
  }

  /** Null if the file has another version. */
  private static @Nullable ByteString read(
      OriginDirectory origin, String path, OriginFileVersion version, long offset, int length)
      throws IOException {
    byte[] bytes = new byte[length];
    OriginRead range = OriginRead.newBuilder().setOffset(offset).setLength(length).build();
    var wanted = new Origin.File(InodeId.ROOT, path, version, FileIdentity.NONE, Instant.EPOCH);
    try (RangeRead read = new RangeRead(wanted, range, origin.identities())) {
      if (!origin.withFile(path, file -> read.from(file, false, true))) {
        return null;
      }
      read.passTo((from, count) -> RawMemory.get(from, bytes, 0, count));
      return ByteString.copyFrom(bytes);
    }
  }
}
