package io.regionfs.client.nio;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.CompletionHandler;
import java.nio.channels.FileLock;
import java.nio.channels.NonWritableChannelException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Channels whose operations go on while the program does something else. */
public interface AsynchronousContract {
  /** An empty directory. */
  Path directory();

  @Test
  default void operationsHaveFutures() throws Exception {
    Path file = Files.writeString(directory().resolve("file"), "0123456789");
    AsynchronousFileChannel closed;
    try (AsynchronousFileChannel channel = AsynchronousFileChannel.open(file, READ, WRITE)) {
      assertThat(channel.write(ByteBuffer.wrap(new byte[] {'x'}), 3).get()).isEqualTo(1);
      ByteBuffer read = ByteBuffer.allocate(20);
      assertThat(channel.read(read, 2).get()).isEqualTo(8);
      assertThat(new String(read.array(), 0, 8, StandardCharsets.UTF_8)).isEqualTo("2x456789");
      assertThat(channel.read(ByteBuffer.allocate(1), 10).get()).isEqualTo(-1);
      FileLock lock = channel.lock().get(1, TimeUnit.MINUTES);
      assertThat(lock.acquiredBy()).isSameAs(channel);
      lock.release();
      assertThat(channel.truncate(5).size()).isEqualTo(5);
      channel.force(true);
      closed = channel;
    }
    assertThatThrownBy(() -> closed.read(ByteBuffer.allocate(1), 0).get())
        .isInstanceOf(ExecutionException.class)
        .hasCauseInstanceOf(ClosedChannelException.class);
  }

  @Test
  default void operationsCallHandlers() throws Exception {
    Path file = Files.writeString(directory().resolve("file"), "abc");
    try (AsynchronousFileChannel channel = AsynchronousFileChannel.open(file)) {
      CompletableFuture<String> done = new CompletableFuture<>();
      channel.read(
          ByteBuffer.allocate(5),
          0,
          "attached",
          new CompletionHandler<Integer, String>() {
            @Override
            public void completed(Integer count, String attachment) {
              done.complete(attachment + count);
            }

            @Override
            public void failed(Throwable failure, String attachment) {
              done.completeExceptionally(failure);
            }
          });
      assertThat(done.get(1, TimeUnit.MINUTES)).isEqualTo("attached3");
      assertThatThrownBy(() -> channel.write(ByteBuffer.allocate(1), 0))
          .isInstanceOf(NonWritableChannelException.class);
    }
  }
}
