package io.regionfs.memory.store.files;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.store.LentMemoryFixture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class FillMappingsTest {
  private static final int PIECE = (int) TmpfsPages.HUGE_BYTES;
  private static final InodeId INODE = new InodeId(1);

  private static long mappingsOf(Path file) throws IOException {
    return Files.readAllLines(Path.of("/proc/self/maps")).stream()
        .filter(line -> line.endsWith(file.toString()))
        .count();
  }

  @Test
  void thePiecesOfAChunkShareAMappingThatEndsWithTheLast() throws IOException {
    Path directory = LentMemoryFixture.newDirectory();
    BackingFiles files = new BackingFiles(directory, true);
    files.setLength(INODE, TmpfsPages.CHUNK_BYTES, true);
    FillMappings mappings = files.newFillMappings();
    int fd = files.open(INODE);
    try {
      FillMappings.Piece first = requireNonNull(mappings.map(fd, 0, PIECE));
      try (FillMappings.Piece later = requireNonNull(mappings.map(fd, 5L * PIECE, PIECE))) {
        assertThat(later.address() - first.address()).isEqualTo(5L * PIECE);
        assertThat(mappingsOf(files.path(INODE))).isOne();
        first.close();
        RawMemory.putByte(later.address(), (byte) 7);
      }
      assertThat(mappingsOf(files.path(INODE))).isZero();
      assertThat(files.scan(INODE, TmpfsPages.CHUNK_BYTES).bytes()).isEqualTo(2L * PIECE);
    } finally {
      LibC.INSTANCE.close(fd);
      Files.delete(files.path(INODE));
      Files.delete(directory);
    }
  }
}
