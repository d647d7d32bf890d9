package io.regionfs.fs.fuse.races;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Name;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RenamePathsTest {

  private final ByteBuffer arguments = ByteBuffer.allocateDirect(64);

  private static List<Name> names(String path) {
    return Stream.of(path.split("/")).map(Name::of).toList();
  }

  private long argument(String path) {
    long address = RawMemory.addressOf(arguments) + arguments.position();
    arguments.put(path.getBytes(UTF_8)).put((byte) 0);
    return address;
  }

  private static Optional<RenamePaths> read(int from, long source, int to, long target) {
    return RenamePaths.of(
        LibC.INSTANCE.gettid(), new SystemCall(Syscalls.RENAMEAT, from, source, to, target, 0));
  }

  @ParameterizedTest
  @CsvSource({
    "/mnt/x/a, /mnt/y/a, x/a, y/a, true",
    "/mnt//x/././a, /mnt/./.y/a/, x/a, .y/a, true",
    "/mnt/ab, /mnt/a, ab, a, true",
    "/mnt/x/a, /mnt/y/a, y/a, x/a, false",
    "/mnt/b/a, /mnt/b/b, a, b, false",
    "/mnt/b/../a, /mnt/b, a, b, false",
    "/mnt/b/a, /mnt/b, b/a, b, false",
    "/mnt/a, /mnt/a, a, a, false",
    "/other/a, /other/b, a, b, false"
  })
  void aTargetIsCertainOnlyIfNoWalkPassesIt(
      String source, String target, String from, String to, boolean certain) {
    assertThat(new RenamePaths(source, target).are(Path.of("/mnt"), names(from), names(to)))
        .isEqualTo(certain);
  }

  @Test
  void relativePathsBeginAtTheirDirectories() {
    int directory = LibC.INSTANCE.open("/dev", LibC.O_DIRECTORY | LibC.O_CLOEXEC, 0);
    try {
      RenamePaths paths = read(directory, argument("x/ä"), -1, argument("/dev/b")).orElseThrow();
      assertThat(paths.are(Path.of("/dev"), names("x/ä"), names("b"))).isTrue();
    } finally {
      LibC.INSTANCE.close(directory);
    }
    RenamePaths paths =
        read(AtSyscalls.AT_FDCWD, argument("a"), AtSyscalls.AT_FDCWD, argument("b")).orElseThrow();
    assertThat(paths.are(Path.of("").toAbsolutePath(), names("a"), names("b"))).isTrue();
  }

  @Test
  void anInvalidAddressOrDescriptorGivesNoPaths() {
    assertThat(read(-1, 0, -1, argument("/b"))).isEmpty();
    assertThat(read(-1, -1, -1, argument("/b"))).isEmpty();
    assertThat(read(-1, argument("a"), -1, argument("/b"))).isEmpty();
  }
}
