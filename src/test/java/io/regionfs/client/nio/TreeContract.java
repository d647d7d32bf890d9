package io.regionfs.client.nio;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.NotLinkException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Names: directories, links, copies and moves. */
public interface TreeContract {
  /** An empty directory. */
  Path directory();

  private Path at(String name) {
    return directory().resolve(name);
  }

  private List<String> walk(FileVisitOption... options) throws IOException {
    try (Stream<Path> paths = Files.walk(directory(), options)) {
      return paths.map(path -> directory().relativize(path).toString()).sorted().toList();
    }
  }

  @Test
  default void directoriesAreMadeListedAndRemoved() throws IOException {
    Files.createDirectories(at("a/b/c"));
    Files.createDirectories(at("a/b"));
    Files.createFile(at("a/file"));
    assertThatThrownBy(() -> Files.createDirectory(at("a")))
        .isInstanceOf(FileAlreadyExistsException.class);
    assertThatThrownBy(() -> Files.createDirectory(at("x/y")))
        .isInstanceOf(NoSuchFileException.class);
    assertThat(walk()).containsExactly("", "a", "a/b", "a/b/c", "a/file");
    assertThatThrownBy(() -> Files.delete(at("a")))
        .isInstanceOf(DirectoryNotEmptyException.class)
        .hasMessage(at("a").toString());
    assertThatThrownBy(() -> Files.delete(at("x"))).isInstanceOf(NoSuchFileException.class);
    assertThat(Files.deleteIfExists(at("x"))).isFalse();
    assertThat(Files.deleteIfExists(at("a/b/c"))).isTrue();
    Files.walkFileTree(
        directory(),
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            Files.delete(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path path, IOException failure)
              throws IOException {
            if (!path.equals(directory())) {
              Files.delete(path);
            }
            return FileVisitResult.CONTINUE;
          }
        });
    assertThat(walk()).containsExactly("");
  }

  @Test
  @SuppressWarnings("StreamResourceLeak") // closed in the middle
  default void aDirectoryStreamHasEveryEntryOnce() throws IOException {
    List<Path> made = new ArrayList<>();
    for (int i = 0; i < 1500; i++) {
      made.add(Files.createFile(at("file" + i)));
    }
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory())) {
      assertThat(stream).containsExactlyInAnyOrderElementsOf(made);
      assertThatThrownBy(stream::iterator).isInstanceOf(IllegalStateException.class);
    }
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory(), "*99")) {
      assertThat(stream).hasSize(15);
    }
    DirectoryStream<Path> closed = Files.newDirectoryStream(directory());
    Iterator<Path> iterator = closed.iterator();
    closed.close();
    closed.close();
    while (iterator.hasNext()) { // what was read ahead may still come
      iterator.next();
    }
    assertThatThrownBy(iterator::next).isInstanceOf(NoSuchElementException.class);
    DirectoryStream.Filter<Path> failing =
        path -> {
          throw new IOException("filter");
        };
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory(), failing)) {
      assertThatThrownBy(() -> stream.iterator().hasNext())
          .isInstanceOf(DirectoryIteratorException.class);
    }
    assertThatThrownBy(() -> Files.newDirectoryStream(made.get(0)))
        .isInstanceOf(NotDirectoryException.class);
    assertThatThrownBy(() -> Files.newDirectoryStream(at("x")))
        .isInstanceOf(NoSuchFileException.class);
  }

  @Test
  default void linksLead() throws IOException {
    Files.createDirectories(at("a/b"));
    Files.writeString(at("a/file"), "x");
    Path link = Files.createSymbolicLink(at("link"), directory().getFileSystem().getPath("a/b"));
    assertThat(Files.readSymbolicLink(link)).hasToString("a/b");
    assertThat(link).isSymbolicLink().isDirectory();
    assertThat(link.resolve("../file")).hasContent("x");
    assertThat(link.resolve("../file").toRealPath())
        .isEqualTo(directory().toRealPath().resolve("a/file"));
    assertThat(link.toRealPath(LinkOption.NOFOLLOW_LINKS)).hasFileName("link");
    assertThat(Files.isSameFile(link, at("a/b"))).isTrue();
    assertThat(Files.isSameFile(at("a"), at("a/b"))).isFalse();
    assertThatThrownBy(() -> Files.readSymbolicLink(at("a"))).isInstanceOf(NotLinkException.class);
    assertThatThrownBy(() -> Files.createSymbolicLink(link, at("a")))
        .isInstanceOf(FileAlreadyExistsException.class);
    Path loop = Files.createSymbolicLink(at("loop"), at("loop"));
    assertThat(Files.exists(loop)).isFalse();
    assertThatThrownBy(() -> Files.readString(loop))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("symbolic link");
    Files.delete(loop);
    Files.createSymbolicLink(at("a/b/up"), at("a"));
    assertThatThrownBy(() -> walk(FileVisitOption.FOLLOW_LINKS))
        .hasRootCauseInstanceOf(FileSystemLoopException.class);
    Files.delete(link);
    assertThat(at("a/b")).exists();
  }

  @Test
  default void aFileMayHaveSeveralNames() throws IOException {
    Path file = Files.writeString(at("file"), "x");
    Path other = Files.createLink(at("other"), file);
    assertThat(Files.isSameFile(file, other)).isTrue();
    assertThat(Files.getAttribute(file, "unix:nlink")).isEqualTo(2);
    assertThatThrownBy(() -> Files.createLink(other, file))
        .isInstanceOf(FileAlreadyExistsException.class);
    assertThatThrownBy(() -> Files.createLink(at("third"), at("none")))
        .isInstanceOf(NoSuchFileException.class);
    Files.delete(file);
    assertThat(other).hasContent("x");
  }

  @Test
  @SuppressWarnings("DistinctVarargsChecker") // also onto itself
  default void copies() throws IOException {
    Path file = Files.writeString(at("file"), "content");
    FileTime old = FileTime.from(Instant.ofEpochSecond(1_000_000_000));
    Files.setLastModifiedTime(file, old);
    Path copy = Files.copy(file, at("copy"));
    assertThat(copy).hasContent("content");
    assertThat(Files.getLastModifiedTime(copy)).isGreaterThan(old);
    assertThatThrownBy(() -> Files.copy(file, copy))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessage(copy.toString());
    Files.copy(file, copy, REPLACE_EXISTING, COPY_ATTRIBUTES);
    assertThat(Files.getLastModifiedTime(copy)).isEqualTo(old);
    Files.copy(file, file);
    Files.createDirectories(at("a/b"));
    Files.copy(at("a"), at("c"));
    assertThat(at("c")).isEmptyDirectory();
    Files.copy(file, at("c"), REPLACE_EXISTING);
    assertThat(at("c")).hasContent("content");
    assertThatThrownBy(() -> Files.copy(file, at("a"), REPLACE_EXISTING))
        .isInstanceOf(DirectoryNotEmptyException.class);
    assertThatThrownBy(() -> Files.copy(at("x"), at("y"))).isInstanceOf(NoSuchFileException.class);
    Path link = Files.createSymbolicLink(at("link"), file.getFileName());
    Files.copy(link, at("followed"));
    assertThat(at("followed")).isRegularFile();
    Files.copy(link, at("not followed"), LinkOption.NOFOLLOW_LINKS);
    assertThat(at("not followed")).isSymbolicLink();
  }

  @Test
  default void aMoveWithoutASourceLeavesTheTarget() throws IOException {
    Path file = Files.writeString(at("file"), "x");
    Path target = Files.writeString(at("target"), "kept");
    assertThatThrownBy(() -> Files.move(file.resolve("below"), target, REPLACE_EXISTING))
        .isInstanceOf(FileSystemException.class);
    assertThat(target).hasContent("kept");
  }

  @Test
  default void aDirectoryReplacesAFile() throws IOException {
    Files.createDirectories(at("a/b"));
    Files.move(at("a"), Files.createFile(at("file")), REPLACE_EXISTING);
    assertThat(walk()).containsExactly("", "file", "file/b");
  }

  @Test
  @SuppressWarnings("DistinctVarargsChecker") // also onto itself
  default void moves() throws IOException {
    Path file = Files.writeString(at("file"), "1");
    Files.createDirectories(at("a/b"));
    Files.move(file, at("moved"));
    assertThat(file).doesNotExist();
    Files.writeString(file, "2");
    assertThatThrownBy(() -> Files.move(file, at("moved")))
        .isInstanceOf(FileAlreadyExistsException.class)
        .hasMessage(at("moved").toString());
    Files.move(file, file);
    Files.move(file, at("moved"), REPLACE_EXISTING);
    assertThat(at("moved")).hasContent("2");
    Files.writeString(file, "3");
    Files.move(file, at("moved"), ATOMIC_MOVE);
    assertThat(at("moved")).hasContent("3");
    assertThatThrownBy(() -> Files.move(at("moved"), at("a"), REPLACE_EXISTING))
        .isInstanceOf(DirectoryNotEmptyException.class);
    Files.move(at("moved"), at("a/b"), REPLACE_EXISTING);
    assertThat(at("a/b")).hasContent("3");
    Files.move(at("a"), at("c"));
    assertThat(at("c/b")).hasContent("3");
    assertThatThrownBy(() -> Files.move(at("x"), at("y"))).isInstanceOf(NoSuchFileException.class);
    assertThatThrownBy(() -> Files.move(at("c"), at("c/b2")))
        .isInstanceOf(FileSystemException.class);
  }
}
