package io.regionfs.client.nio;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Locks within one program. */
public interface LockContract {
  /** An empty directory. */
  Path directory();

  @Test
  default void aProgramLocksEachByteOnce() throws IOException {
    Path file = Files.createFile(directory().resolve("file"));
    FileChannel two = FileChannel.open(file, READ, WRITE);
    try (FileChannel one = FileChannel.open(file, READ, WRITE)) {
      FileLock first = one.lock(0, 10, false);
      assertThat(first.isValid()).isTrue();
      assertThat(first.isShared()).isFalse();
      assertThat(first.acquiredBy()).isSameAs(one);
      assertThatThrownBy(() -> two.tryLock(5, 10, true))
          .isInstanceOf(OverlappingFileLockException.class);
      assertThatThrownBy(() -> one.lock(0, 1, true))
          .isInstanceOf(OverlappingFileLockException.class);
      FileLock second = two.tryLock(10, 10, true);
      assertThat(second.isShared()).isTrue();
      first.release();
      first.release();
      assertThat(first.isValid()).isFalse();
      FileLock again = two.lock(0, 10, false);
      two.close();
      assertThat(again.isValid()).isFalse();
      assertThatThrownBy(again::release).isInstanceOf(ClosedChannelException.class);
      assertThat(one.tryLock()).isNotNull();
    }
  }

  @Test
  default void aLockNeedsTheAccess() throws IOException {
    Path file = Files.createFile(directory().resolve("file"));
    try (FileChannel reader = FileChannel.open(file, READ);
        FileChannel writer = FileChannel.open(file, WRITE)) {
      assertThatThrownBy(reader::lock).isInstanceOf(NonWritableChannelException.class);
      assertThatThrownBy(() -> writer.lock(0, 1, true))
          .isInstanceOf(NonReadableChannelException.class);
      assertThatThrownBy(() -> writer.lock(-1, 1, false))
          .isInstanceOf(IllegalArgumentException.class);
      assertThat(reader.tryLock(0, Long.MAX_VALUE, true)).isNotNull();
    }
  }
}
