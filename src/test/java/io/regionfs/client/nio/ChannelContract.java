package io.regionfs.client.nio;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.SPARSE;
import static java.nio.file.StandardOpenOption.SYNC;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.channels.NonReadableChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Open files. */
public interface ChannelContract {
  /** An empty directory. */
  Path directory();

  private Path file(String content) throws IOException {
    return Files.writeString(directory().resolve("file"), content);
  }

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  private static String text(ByteBuffer buffer) {
    return UTF_8.decode(buffer.flip()).toString();
  }

  @Test
  default void options() throws IOException {
    Path file = directory().resolve("file");
    assertThatThrownBy(() -> FileChannel.open(file, WRITE)).isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> FileChannel.open(file, READ, CREATE))
        .isInstanceOf(NoSuchFileException.class);
    FileChannel.open(file, WRITE, CREATE_NEW, SPARSE).close();
    assertThatThrownBy(() -> FileChannel.open(file, WRITE, CREATE_NEW))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessage(file.toString());
    Files.writeString(file, "abc");
    FileChannel.open(file, WRITE, CREATE).close();
    assertThat(file).hasContent("abc");
    FileChannel.open(file, READ, TRUNCATE_EXISTING).close();
    assertThat(file).hasContent("abc");
    FileChannel.open(file, WRITE, TRUNCATE_EXISTING).close();
    assertThat(file).isEmptyFile();
    assertThatThrownBy(() -> FileChannel.open(file, READ, APPEND))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> FileChannel.open(file, APPEND, TRUNCATE_EXISTING))
        .isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> FileChannel.open(directory(), WRITE))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Is a directory");
    assertThatThrownBy(() -> FileChannel.open(file.resolve("below"), READ))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Not a directory");
  }

  @Test
  default void linksAreFollowedUnlessForbidden() throws IOException {
    Path file = directory().resolve("file");
    Path link = Files.createSymbolicLink(directory().resolve("link"), file.getFileName());
    assertThatThrownBy(() -> FileChannel.open(link, READ)).isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> FileChannel.open(link, WRITE, CREATE_NEW))
        .isInstanceOf(FileAlreadyExistsException.class);
    Files.writeString(link, "through the link");
    assertThat(file).hasContent("through the link");
    assertThatThrownBy(() -> FileChannel.open(link, READ, LinkOption.NOFOLLOW_LINKS))
        .isInstanceOf(IOException.class);
  }

  /** Databases do this to know that a new name is stored. */
  @Test
  default void aDirectoryCanBeForced() throws IOException {
    try (FileChannel channel = FileChannel.open(directory(), READ)) {
      channel.force(true);
      assertThatThrownBy(() -> channel.read(ByteBuffer.allocate(1)))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("Is a directory");
    }
  }

  @Test
  default void aFileCanEndWithItsChannel() throws IOException {
    Path file = file("abc");
    try (FileChannel channel = FileChannel.open(file, READ, WRITE, DELETE_ON_CLOSE)) {
      ByteBuffer read = ByteBuffer.allocate(3);
      assertThat(channel.read(read)).isEqualTo(3);
      assertThat(text(read)).isEqualTo("abc");
    }
    assertThat(file).doesNotExist();
  }

  @Test
  default void readsAndWritesMoveThePosition() throws IOException {
    try (FileChannel channel = FileChannel.open(file("0123456789"), READ, WRITE)) {
      ByteBuffer three = ByteBuffer.allocate(3);
      assertThat(channel.read(three)).isEqualTo(3);
      assertThat(channel.position()).isEqualTo(3);
      assertThat(channel.write(bytes("abc"))).isEqualTo(3);
      assertThat(channel.position(0).read(ByteBuffer.allocate(20))).isEqualTo(10);
      assertThat(channel.read(ByteBuffer.allocate(1))).isEqualTo(-1);
      assertThat(channel.read(ByteBuffer.allocate(0))).isZero();
      ByteBuffer direct = ByteBuffer.allocateDirect(8).position(2);
      assertThat(channel.read(direct, 2)).isEqualTo(6);
      assertThat(text(direct).substring(2)).isEqualTo("2abc67");
      assertThat(channel.read(ByteBuffer.allocate(1), 100)).isEqualTo(-1);
      assertThat(channel.position()).isEqualTo(10);
      assertThat(channel.size()).isEqualTo(10);
    }
    assertThat(directory().resolve("file")).hasContent("012abc6789");
  }

  @Test
  default void allKindsOfBuffers() throws IOException {
    Path file = file("");
    try (FileChannel channel = FileChannel.open(file, WRITE)) {
      ByteBuffer direct = ByteBuffer.allocateDirect(4).put(bytes("xdir")).flip().position(1);
      ByteBuffer slice = bytes("..heap..").position(2).limit(6).slice();
      ByteBuffer readOnly = bytes("only").asReadOnlyBuffer();
      ByteBuffer[] all = {direct, slice, bytes(""), readOnly};
      assertThat(channel.write(all)).isEqualTo(11);
      assertThat(all).allSatisfy(buffer -> assertThat(buffer.hasRemaining()).isFalse());
    }
    try (FileChannel channel = FileChannel.open(file, READ)) {
      ByteBuffer first = ByteBuffer.allocateDirect(3);
      ByteBuffer second = ByteBuffer.allocate(20);
      assertThat(channel.read(new ByteBuffer[] {first, second})).isEqualTo(11);
      assertThat(text(first) + text(second)).isEqualTo("dirheaponly");
      assertThat(channel.read(new ByteBuffer[] {second.clear()})).isEqualTo(-1);
      assertThatThrownBy(() -> channel.read(ByteBuffer.allocate(1).asReadOnlyBuffer()))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  default void longReadsAndWritesAreWhole() throws IOException {
    byte[] data = new byte[3_333_333];
    new Random(7).nextBytes(data);
    Path file = directory().resolve("file");
    Files.write(file, data);
    assertThat(Files.size(file)).isEqualTo(data.length);
    assertThat(Files.readAllBytes(file)).isEqualTo(data);
    try (InputStream in = Files.newInputStream(file)) {
      assertThat(in.readNBytes(10)).isEqualTo(Arrays.copyOf(data, 10));
      assertThat(in.skip(1_000_000)).isEqualTo(1_000_000);
      assertThat(in.readAllBytes()).isEqualTo(Arrays.copyOfRange(data, 1_000_010, data.length));
    }
  }

  @Test
  default void appendsGoToTheEnd() throws IOException {
    Path file = file("a");
    try (FileChannel one = FileChannel.open(file, APPEND);
        FileChannel two = FileChannel.open(file, APPEND, SYNC)) {
      one.write(bytes("b"));
      two.write(bytes("c"));
      one.position(0).write(bytes("d"));
      assertThat(one.position()).isEqualTo(4);
    }
    Files.writeString(file, "e", APPEND);
    assertThat(file).hasContent("abcde");
  }

  @Test
  default void aFileGrowsAndShrinks() throws IOException {
    Path file = file("0123456789");
    try (FileChannel channel = FileChannel.open(file, READ, WRITE)) {
      channel.position(8).truncate(5);
      assertThat(channel.position()).isEqualTo(5);
      assertThat(channel.truncate(100).size()).isEqualTo(5);
      channel.write(bytes("x"), 7);
      channel.force(true);
      channel.force(false);
      ByteBuffer read = ByteBuffer.allocate(10);
      assertThat(channel.read(read, 0)).isEqualTo(8);
      assertThat(text(read)).isEqualTo("01234\0\0x");
      assertThatThrownBy(() -> channel.truncate(-1)).isInstanceOf(IllegalArgumentException.class);
      assertThatThrownBy(() -> channel.position(-1)).isInstanceOf(IllegalArgumentException.class);
      assertThatThrownBy(() -> channel.read(read, -1)).isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  default void aChannelDoesOnlyWhatItWasOpenedFor() throws IOException {
    Path file = file("abc");
    FileChannel reader = FileChannel.open(file, READ);
    FileChannel writer = FileChannel.open(file, WRITE);
    assertThatThrownBy(() -> reader.write(bytes("x")))
        .isInstanceOf(NonWritableChannelException.class);
    assertThatThrownBy(() -> reader.truncate(0)).isInstanceOf(NonWritableChannelException.class);
    assertThatThrownBy(() -> writer.read(ByteBuffer.allocate(1)))
        .isInstanceOf(NonReadableChannelException.class);
    reader.close();
    reader.close();
    writer.close();
    assertThat(reader.isOpen()).isFalse();
    assertThatThrownBy(() -> reader.read(ByteBuffer.allocate(1)))
        .isInstanceOf(ClosedChannelException.class);
    assertThatThrownBy(reader::size).isInstanceOf(ClosedChannelException.class);
    assertThatThrownBy(() -> writer.write(bytes("x"))).isInstanceOf(ClosedChannelException.class);
  }

  @Test
  default void channelsCopyToEachOther() throws IOException {
    Path file = file("0123456789");
    Path copy = directory().resolve("copy");
    try (FileChannel in = FileChannel.open(file, READ);
        FileChannel out = FileChannel.open(copy, READ, WRITE, CREATE)) {
      assertThat(in.transferTo(2, 5, out)).isEqualTo(5);
      assertThat(out.position()).isEqualTo(5);
      assertThat(out.transferFrom(in, 5, 100)).isEqualTo(10);
      assertThat(in.position()).isEqualTo(10);
      assertThat(in.transferTo(10, 5, out)).isZero();
      assertThat(out.transferFrom(in.position(0), 17, 2)).isEqualTo(2);
      ByteArrayOutputStream elsewhere = new ByteArrayOutputStream();
      assertThat(in.transferTo(7, 100, Channels.newChannel(elsewhere))).isEqualTo(3);
      assertThat(elsewhere).hasToString("789");
      assertThat(
              out.transferFrom(
                  Channels.newChannel(new ByteArrayInputStream("xyz".getBytes(UTF_8))), 1, 2))
          .isEqualTo(2);
    }
    assertThat(copy).hasContent("2xy560123456789\0\0" + "01");
  }

  @Test
  default void mappingsShowTheFile() throws IOException {
    Path file = file("0123456789");
    MappedByteBuffer readOnly;
    MappedByteBuffer own;
    try (FileChannel channel = FileChannel.open(file, READ, WRITE)) {
      readOnly = channel.map(MapMode.READ_ONLY, 2, 5);
      own = channel.map(MapMode.PRIVATE, 0, 10);
    }
    assertThat(UTF_8.decode(readOnly).toString()).isEqualTo("23456");
    assertThat(readOnly.isReadOnly()).isTrue();
    own.put(0, (byte) 'x');
    assertThat(UTF_8.decode(own).toString()).isEqualTo("x123456789");
    assertThat(file).hasContent("0123456789");
  }

  @Test
  default void aMappedSegmentOutlivesItsChannelAndEndsWithItsArena() throws IOException {
    MemorySegment segment;
    try (Arena arena = Arena.ofConfined()) {
      try (FileChannel channel = FileChannel.open(file("0123456789"), READ)) {
        segment = channel.map(MapMode.READ_ONLY, 2, 5, arena);
      }
      assertThat(UTF_8.decode(segment.asByteBuffer()).toString()).isEqualTo("23456");
      assertThat(segment.isReadOnly()).isTrue();
    }
    assertThat(segment.scope().isAlive()).isFalse();
  }

  @Test
  default void anInterruptClosesAChannelButNoStream() throws IOException {
    Path file = file("abc");
    try (FileChannel channel = FileChannel.open(file, READ);
        InputStream stream = Files.newInputStream(file)) {
      Thread.currentThread().interrupt();
      assertThat(stream.read()).isEqualTo('a');
      assertThat(Files.size(file)).isEqualTo(3);
      assertThatThrownBy(() -> channel.read(ByteBuffer.allocate(1)))
          .isInstanceOf(ClosedByInterruptException.class);
      assertThat(channel.isOpen()).isFalse();
      assertThat(Thread.interrupted()).isTrue();
      assertThat(stream.read()).isEqualTo('b');
    } finally {
      var _ = Thread.interrupted();
    }
  }
}
