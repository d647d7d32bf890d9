package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Polling;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A rename stands for the mount: the path then leads to another directory than the descriptor. */
class BareDirectoryTest {
  private final Path mount;
  private final Path beneath;

  BareDirectoryTest(@TempDir Path top) throws IOException {
    mount = Files.createDirectory(top.resolve("a mount"));
    beneath = top.resolve("beneath");
  }

  private BareDirectory cover(Instant detached) throws IOException {
    BareDirectory bare = new BareDirectory(mount, detached);
    Files.move(mount, beneath);
    Files.createDirectory(mount);
    return bare;
  }

  @Test
  void aTreeMovesWithItsModesAndLinksAndReplacesNothing() throws IOException {
    Instant detached = Instant.now();
    Path directory = mount.resolve("-d");
    Files.createDirectories(directory.resolve("empty"));
    Files.writeString(directory.resolve("new\nline $x"), "bytes");
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
    Files.createSymbolicLink(mount.resolve("link"), Path.of("nowhere"));
    Files.writeString(mount.resolve("log"), "in the gap");

    try (BareDirectory bare = cover(detached)) {
      Files.writeString(mount.resolve("log"), "earlier");
      bare.moveIntoMount();

      assertThat(bare.trouble()).isEmpty();
      assertThat(bare.lastRenaming()).endsWith("log.~1~");
    }
    assertThat(beneath).isEmptyDirectory();
    assertThat(mount.toFile().list()).containsOnly("-d", "link", "log", "log.~1~");
    assertThat(mount.resolve("-d/new\nline $x")).hasContent("bytes");
    assertThat(mount.resolve("-d/empty")).isEmptyDirectory();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(mount.resolve("-d"))))
        .isEqualTo("rwx------");
    assertThat(Files.readSymbolicLink(mount.resolve("link"))).hasToString("nowhere");
    assertThat(mount.resolve("log")).hasContent("earlier");
    assertThat(mount.resolve("log.~1~")).hasContent("in the gap");
  }

  @Test
  void aFileMovesOnlyWhenItsWriterHasClosedIt() throws IOException {
    try (BareDirectory bare = cover(Instant.now())) {
      try (OutputStream writer = Files.newOutputStream(beneath.resolve("log"))) {
        writer.write('1');
        bare.moveIntoMount();
        assertThat(bare.trouble()).contains("1 file beneath the mount", mount + "/log");
        writer.write('2');
      }
      Polling.await(() -> bare.trouble().isEmpty());
    }
    assertThat(mount.resolve("log")).hasContent("12");
    assertThat(beneath).isEmptyDirectory();
  }

  @Test
  void whatTheEarlierMountHasHiddenStays() throws IOException {
    Files.writeString(mount.resolve("old"), "on the disk");
    try (BareDirectory bare = cover(Instant.now().plusSeconds(60))) {
      bare.moveIntoMount();
    }
    assertThat(beneath.resolve("old")).hasContent("on the disk");
    assertThat(mount).isEmptyDirectory();
  }

  @Test
  void whatCannotMoveStaysWholeAndIsReported() throws IOException {
    try (BareDirectory bare = cover(Instant.now())) {
      Files.writeString(Files.createDirectory(beneath.resolve("name")).resolve("file"), "bytes");
      Files.writeString(mount.resolve("name"), "no directory");
      bare.moveIntoMount();
      assertThat(bare.trouble()).contains("cannot be moved", "Not a directory");
    }
    assertThat(beneath.resolve("name/file")).hasContent("bytes");
  }
}
