package io.regionfs.fs.fuse.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.RequestBuilder;
import io.regionfs.memory.AnonymousBuffer;
import org.junit.jupiter.api.Test;

/** A request whose names or data stand apart from its header and struct, as io_uring brings it. */
public class RequestTest {
  private static final int SPLIT = RequestLayout.Mkdir.NAME;

  @Test
  void readsAcrossTheSplitAsIfThereWereNone() {
    try (AnonymousBuffer whole = new AnonymousBuffer(FuseLimits.BUFFER_BYTES);
        AnonymousBuffer apart = new AnonymousBuffer(FuseLimits.BUFFER_BYTES)) {
      int length =
          new RequestBuilder(Opcode.MKDIR, 8, 77).int32(0755, 022).string("name").into(whole);
      long head = RawMemory.allocate(SPLIT);
      RawMemory.copy(whole.address(), head, SPLIT);
      RawMemory.copy(whole.address() + SPLIT, apart.address(), length - SPLIT);
      Request request = new Request(apart);
      request.received(head, SPLIT, length);
      assertThat(request.opcode()).isEqualTo(Opcode.MKDIR);
      assertThat(request.node().value()).isEqualTo(77);
      assertThat(request.int32(RequestLayout.Mkdir.MODE)).isEqualTo(0755);
      assertThat(request.name(RequestLayout.Mkdir.NAME)).hasToString("name");
      assertThat(request.inBuffer(RequestLayout.Mkdir.NAME)).isZero();
      assertThatThrownBy(() -> request.int64(length - 7)).isInstanceOf(FsException.class);
      RawMemory.free(head);
    }
  }
}
