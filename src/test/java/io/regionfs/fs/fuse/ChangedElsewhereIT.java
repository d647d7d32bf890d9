package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What a program does to a file, and finds in it, whose size and bytes another host has changed.
 */
class ChangedElsewhereIT extends FuseMountFixture {
  private static final long TOO_LARGE = 1L << 47;
  private static final String EFAULT = "-14";
  private static final String ENXIO = "-6";
  private static final String EFBIG = "-27";

  private Path file;
  private InodeId inode;

  @BeforeEach
  void makeFile() throws IOException {
    assumeTrue(MountShell.has("python3"), "skipped: no python3");
    file = directory.resolve("f");
    Files.writeString(file, "here");
    inode = new InodeId((Long) Files.getAttribute(file, "unix:ino"));
  }

  private void writeElsewhere(long offset, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    try (AnonymousBuffer buffer = new AnonymousBuffer(4096);
        OpenFile there = fileSystem.open(inode, LibC.O_RDWR, new Caller(0, 0, 0))) {
      RawMemory.put(buffer.address(), bytes, 0, bytes.length);
      there.write(offset, buffer, 0, bytes.length, false);
    }
  }

  private long size() {
    return fileSystem.attributes(inode).size();
  }

  @ParameterizedTest
  @ValueSource(strings = {"aio", "uring"})
  void anAsynchronousWriteThatFailsLeavesTheEnd(String how) throws IOException {
    try (FileUser user = new FileUser(file)) {
      writeElsewhere(4, " and there");
      String answer = user.ask(how + " " + TOO_LARGE);
      assumeTrue(!answer.equals("none"), "skipped: no io_uring for programs");
      assertThat(answer).isEqualTo(EFBIG);
      assertThat(size()).isEqualTo(14);
      assertThat(Files.size(file)).isEqualTo(14);
      user.ask("truncate 3");
      assertThat(size()).as("what the program asks for").isEqualTo(3);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"aio", "uring"})
  void anAsynchronousWriteFromNowhereLeavesTheEnd(String how) throws IOException {
    try (FileUser user = new FileUser(file)) {
      user.ask("flags " + LibC.O_DIRECT);
      writeElsewhere(4, " and there");
      assertThat(user.ask(how + "-fault 10")).isIn(EFAULT, "none");
      assertThat(size()).isEqualTo(14);
    }
  }

  @Test
  void ioUringTruncates() throws IOException {
    try (FileUser user = new FileUser(file)) {
      assertThat(user.ask("uring " + TOO_LARGE)).isIn(EFBIG, "none");
      assumeTrue(user.ask("uring-truncate 2").equals("0"), "skipped: Linux 6.9 has it");
      assertThat(size()).isEqualTo(2);
    }
  }

  @Test
  void whatIsThereNowIsSent() throws IOException {
    try (FileUser user = new FileUser(file)) {
      assertThat(user.ask("sendfile 0 4")).isEqualTo("here");
      for (int i = 1000; i < 1100; i++) {
        writeElsewhere(0, String.valueOf(i));
        assertThat(user.ask("sendfile 0 4")).isEqualTo(String.valueOf(i));
      }
      writeElsewhere(4, " and there");
      assertThat(user.ask("sendfile 4 100")).isEqualTo(" and there");
    }
  }

  /** O_DIRECT, which the node has set, is among them. */
  @Test
  void whatIsThereNowIsSentByAProgramThatSetsFlags() throws Exception {
    try (FileUser user = new FileUser(file)) {
      assertThat(user.ask("sendfile 0 4")).isEqualTo("here");
      assertThat(user.ask("flags 0")).isEqualTo("0");
      writeElsewhere(0, "then");
      awaitSent(user, "then");
      for (int i = 1000; i < 1100; i++) {
        writeElsewhere(0, String.valueOf(i));
        assertThat(user.ask("sendfile 0 4")).isEqualTo(String.valueOf(i));
      }
    }
  }

  /** The kernel has pages then that another program wanted, and tells us nothing. */
  @Test
  void whatAnotherProgramSentIsReadAnewSoonAfter() throws Exception {
    try (FileUser user = new FileUser(file);
        FileUser other = new FileUser(file)) {
      assertThat(other.ask("sendfile 0 4")).isEqualTo("here");
      writeElsewhere(0, "then");
      awaitSent(user, "then");
    }
  }

  private static void awaitSent(FileUser user, String text) {
    Polling.await(text + " comes", () -> user.ask("sendfile 0 " + text.length()).equals(text));
  }

  @Test
  void nothingLiesBeforeTheBeginning() throws IOException {
    try (FileUser user = new FileUser(file)) {
      assertThat(user.ask("seek-data -1")).isEqualTo(ENXIO);
      assertThat(user.ask("seek-hole -1")).isEqualTo(ENXIO);
    }
  }
}
