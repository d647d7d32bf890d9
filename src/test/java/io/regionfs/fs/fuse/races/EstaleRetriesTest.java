package io.regionfs.fs.fuse.races;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.fuse.MemoryFileSystem;
import io.regionfs.fs.fuse.RequestBuilder;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.memory.AnonymousBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A kernel that asks for inodes which another host has removed since it looked them up. */
class EstaleRetriesTest {
  private static final long ROOT = InodeId.ROOT.value();

  @SuppressWarnings("StaticAssignmentOfThrowable") // only its number is looked at
  private static final FsException GONE = new FsException(Errno.ENOENT, "by the test");

  private static final Caller CALLER = new Caller(7, 8, 9);
  private static final Name F = Name.of("f");

  private final List<InodeId> kept = new ArrayList<>();

  private final MemoryFileSystem fileSystem =
      new MemoryFileSystem() {
        @Override
        public void keep(InodeId file) {
          var _ = attributes(file);
          kept.add(file);
        }
      };
  private SystemCall call = new SystemCall(257, 0, 0x1000, 0, 0, 0);
  private final EstaleRetries retries =
      new EstaleRetries(fileSystem, new RepeatedCalls(thread -> call));
  private final AnonymousBuffer buffer = new AnonymousBuffer(FuseLimits.BUFFER_BYTES);
  private final Request request = new Request(buffer);

  @AfterEach
  void release() {
    buffer.close();
  }

  private Request request(int opcode, long node) {
    request.received(new RequestBuilder(opcode, 1, node).int64(ROOT).into(buffer));
    return request;
  }

  private Errno told(int opcode, long node) {
    return retries.explained(request(opcode, node), opcode, GONE).errno();
  }

  private InodeId directory(String name) {
    return fileSystem.makeDirectory(InodeId.ROOT, Name.of(name), 0755, CALLER).inode();
  }

  private InodeId file() {
    return fileSystem.makeFile(InodeId.ROOT, F, 0644, CALLER).inode();
  }

  private InodeId symlink(String target) {
    byte[] bytes = target.getBytes(StandardCharsets.UTF_8);
    return fileSystem.makeSymlink(InodeId.ROOT, F, bytes, CALLER).inode();
  }

  @Test
  void onlyAnInodeIsStaleNotAName() {
    long gone = 99;
    for (int byNumber : new int[] {3, 4, 5, 14, 21, 22, 23, 24, 27, 52}) {
      assertThat(told(byNumber, gone)).as("opcode %s", byNumber).isEqualTo(Errno.ESTALE);
    }
    for (int inDirectory : new int[] {6, 8, 9, 10, 11, 12, 13, 35, 45}) {
      call = new SystemCall(inDirectory, 0, 0, 0, 0, 0);
      assertThat(told(inDirectory, gone)).as("opcode %s", inDirectory).isEqualTo(Errno.ESTALE);
      assertThat(told(inDirectory, gone + 1)).as("again").isEqualTo(Errno.ENOENT);
      assertThat(told(inDirectory, gone)).as("another call").isEqualTo(Errno.ESTALE);
    }
    for (int ofName : new int[] {10, 11, 12, 45}) {
      assertThat(told(ofName, ROOT)).as("opcode %s", ofName).isEqualTo(Errno.ENOENT);
    }
    assertThat(told(1, gone)).as("LOOKUP").isEqualTo(Errno.ENOENT);
    FsException other = new FsException(Errno.EACCES, "by the test");
    assertThat(retries.explained(request(3, gone), 3, other)).isSameAs(other);
  }

  @ParameterizedTest
  @ValueSource(ints = {Opcode.OPEN, Opcode.GETATTR})
  void aCallIsRepeatedOnceHoweverLongItWaits(int refused) throws InterruptedException {
    InodeId file = file();
    assertThat(retries.mayRestart(RequestBuilder.PID)).isTrue();
    assertThat(told(refused, 99)).isEqualTo(Errno.ESTALE);

    Thread.sleep(1100);
    retries.done(RequestBuilder.PID, 3);

    assertThat(retries.mayRestart(RequestBuilder.PID)).isFalse();
    assertThat(retries.lookup(request(1, ROOT), F).inode()).isEqualTo(file);
    assertThat(kept).containsExactly(file);
    retries.done(RequestBuilder.PID, 14);
    assertThat(retries.mayRestart(RequestBuilder.PID)).isTrue();
  }

  @Test
  void aDirectoryThatIsGoneDuringARepeatedCallIsAbsent() {
    InodeId directory = directory("d");
    assertThat(retries.lookup(request(1, ROOT), Name.of("d")).inode()).isEqualTo(directory);
    assertThat(told(14, 99)).isEqualTo(Errno.ESTALE);
    fileSystem.rmdir(InodeId.ROOT, Name.of("d"));

    assertThat(told(3, directory.value())).isEqualTo(Errno.ENOENT);
  }

  @Test
  void anotherCallMayBeRepeatedAgain() {
    assertThat(told(3, 99)).isEqualTo(Errno.ESTALE);

    call = SystemCall.UNKNOWN;
    assertThat(retries.mayRestart(RequestBuilder.PID)).isFalse();
    call = new SystemCall(257, 0, 0x2000, 0, 0, 0);
    assertThat(retries.mayRestart(RequestBuilder.PID)).isTrue();
  }

  @Test
  void whoWorksInARemovedDirectoryIsToldEnoent() {
    InodeId directory = directory("d");
    assertThat(retries.attributes(request(3, directory.value())).inode()).isEqualTo(directory);
    fileSystem.rmdir(InodeId.ROOT, Name.of("d"));
    assertThat(told(3, directory.value())).isEqualTo(Errno.ESTALE);
    assertThat(told(3, directory.value())).isEqualTo(Errno.ENOENT);
    retries.done(RequestBuilder.PID, 3);
    assertThat(told(3, directory.value())).isEqualTo(Errno.ESTALE);
  }

  @Test
  void aFileHandleStaysStale() {
    InodeId file = file();
    assertThat(retries.attributes(request(3, file.value())).inode()).isEqualTo(file);
    fileSystem.unlink(InodeId.ROOT, F);
    assertThat(told(14, file.value())).isEqualTo(Errno.ESTALE);
    assertThat(told(14, file.value())).isEqualTo(Errno.ESTALE);
  }

  @Test
  void aFileIsKeptOnceItsThreadResolvesAgain() {
    InodeId file = file();
    assertThat(retries.lookup(request(1, ROOT), F).inode()).isEqualTo(file);
    assertThat(kept).isEmpty();
    assertThat(told(14, 99)).isEqualTo(Errno.ESTALE);
    assertThat(retries.lookup(request(1, ROOT), F).inode()).isEqualTo(file);
    assertThat(kept).containsExactly(file);
  }

  @Test
  void aSymlinkThatIsReplacedAgainIsRemembered() {
    assertThat(told(5, 99)).isEqualTo(Errno.ESTALE);
    InodeId first = symlink("one");
    assertThat(retries.lookup(request(1, ROOT), F).inode()).isEqualTo(first);
    fileSystem.unlink(InodeId.ROOT, F);
    InodeId second = symlink("two");
    assertThat(retries.readLink(request(5, first.value()))).asString().isEqualTo("one");
    assertThat(retries.attributes(request(3, first.value())).inode()).isEqualTo(first);
    assertThat(retries.readLink(request(5, second.value()))).asString().isEqualTo("two");
    assertThatThrownBy(() -> retries.attributes(request(3, 99))).isInstanceOf(FsException.class);
  }

  @Test
  void theLateEndOfARequestDoesNotEndTheNextCall() {
    long ofUnlink = retries.mark();
    assertThat(told(3, 99)).isEqualTo(Errno.ESTALE);
    retries.afterReply(RequestBuilder.PID, 10, ofUnlink);
    assertThat(retries.mayRestart(RequestBuilder.PID)).isFalse();
    retries.afterReply(RequestBuilder.PID, 11, retries.mark());
    assertThat(retries.mayRestart(RequestBuilder.PID)).isTrue();
  }
}
