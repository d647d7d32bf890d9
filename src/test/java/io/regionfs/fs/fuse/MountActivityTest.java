package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.activity.MountActivity;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename2;
import io.regionfs.memory.AnonymousBuffer;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class MountActivityTest {
  private static final long UNIQUE = 6;
  private static final long ROOT = 1;

  private final MountActivity activity = new MountActivity();
  private final AnonymousBuffer buffer = new AnonymousBuffer(FuseLimits.BUFFER_BYTES);
  private final Request request = new Request(buffer);
  private final Reply reply = new Reply(new FakeChannel(), AnonymousBuffer::new);

  @AfterEach
  void close() {
    reply.close();
    buffer.close();
  }

  /** Serves a request as over io_uring, where the reply takes the place of names. */
  private void serve(RequestBuilder builder, long found) {
    int length = builder.into(buffer);
    request.received(length);
    byte[] name = activity.nameIn(request);
    int names =
        switch (request.opcode()) {
          case Opcode.RENAME -> Rename.NAMES;
          case Opcode.RENAME2 -> Rename2.NAMES;
          default -> RequestBuilder.HEADER_BYTES;
        };
    RawMemory.fill(buffer.address() + names, length - names, (byte) 0xFF);
    reply.begin(UNIQUE);
    reply.clear(Entry.END);
    reply.int64(Entry.NODE, found);
    var _ = reply.send(Entry.END);
    activity.served(request, name, reply, 1_000);
  }

  @Test
  void namesAreThoseOfTheRequest() {
    serve(new RequestBuilder(Opcode.LOOKUP, UNIQUE, ROOT).string("a file"), 12);
    assertThat(activity.names().path(12)).asString(StandardCharsets.UTF_8).isEqualTo("/a file");
    serve(new RequestBuilder(Opcode.LOOKUP, UNIQUE, ROOT).string("."), 13);
    serve(new RequestBuilder(Opcode.LOOKUP, UNIQUE, ROOT).string("absent"), 0);
    assertThat(activity.names().path(13)).isNull();
    assertThat(activity.requests().of(Opcode.LOOKUP).count()).isEqualTo(3);
  }

  @Test
  void namesFollowRenamesAndExchanges() {
    serve(new RequestBuilder(Opcode.LOOKUP, UNIQUE, ROOT).string("a"), 12);
    serve(new RequestBuilder(Opcode.LOOKUP, UNIQUE, ROOT).string("b"), 13);
    serve(new RequestBuilder(Opcode.RENAME, UNIQUE, ROOT).int64(ROOT).string("a").string("c"), 0);
    assertThat(activity.names().path(12)).asString(StandardCharsets.UTF_8).isEqualTo("/c");

    RequestBuilder exchange = new RequestBuilder(Opcode.RENAME2, UNIQUE, ROOT);
    serve(exchange.int64(ROOT).int32(2, 0).string("b").string("c"), 0);
    assertThat(activity.names().path(12)).asString(StandardCharsets.UTF_8).isEqualTo("/b");
    assertThat(activity.names().path(13)).asString(StandardCharsets.UTF_8).isEqualTo("/c");
  }

  @Test
  void whatIsNoNameIsIgnored() {
    serve(new RequestBuilder(Opcode.LOOKUP, UNIQUE, ROOT), 12);
    serve(new RequestBuilder(Opcode.MKDIR, UNIQUE, ROOT).data((byte) 'x'), 12);
    assertThat(activity.names().path(12)).isNull();
  }
}
