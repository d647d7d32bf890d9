package io.regionfs.client.nio;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.CompletionHandler;
import java.nio.channels.FileLock;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Carries out the operations of a channel on threads of an executor, as the JDK does on Linux. */
final class ClusterAsynchronousChannel extends AsynchronousFileChannel {
  private final ClusterFileChannel channel;
  private final ExecutorService executor;

  /** Closes the channel with itself. */
  ClusterAsynchronousChannel(ClusterFileChannel channel, ExecutorService executor) {
    this.channel = channel;
    this.executor = executor;
  }

  /** After the end of the filesystem, its threads take no operations. */
  private <T> Future<T> start(Callable<T> operation) {
    return isOpen()
        ? executor.submit(operation)
        : CompletableFuture.failedFuture(new ClosedChannelException());
  }

  private <T, A> void start(
      Callable<T> operation,
      @Nullable A attachment,
      CompletionHandler<T, ? super @Nullable A> handler) {
    if (!isOpen()) {
      handler.failed(new ClosedChannelException(), attachment);
      return;
    }
    executor.execute(() -> {
      T result;
      try {
        result = operation.call();
      } catch (Throwable e) { // also an Error: the program waits for its handler
        handler.failed(e, attachment);
        return;
      }
      handler.completed(result, attachment);
    });
  }

  @Override
  public long size() throws IOException {
    return channel.size();
  }

  @Override
  public AsynchronousFileChannel truncate(long size) throws IOException {
    channel.truncate(size);
    return this;
  }

  @Override
  public void force(boolean metaData) throws IOException {
    channel.force(metaData);
  }

  @Override
  public <A> void read(
      ByteBuffer target,
      long position,
      @Nullable A attachment,
      CompletionHandler<Integer, ? super A> handler) {
    channel.checkRead(target, position);
    start(() -> channel.read(target, position), attachment, handler);
  }

  @Override
  public Future<Integer> read(ByteBuffer target, long position) {
    channel.checkRead(target, position);
    return start(() -> channel.read(target, position));
  }

  @Override
  public <A> void write(
      ByteBuffer source,
      long position,
      @Nullable A attachment,
      CompletionHandler<Integer, ? super A> handler) {
    channel.checkWrite(position);
    start(() -> channel.write(source, position), attachment, handler);
  }

  @Override
  public Future<Integer> write(ByteBuffer source, long position) {
    channel.checkWrite(position);
    return start(() -> channel.write(source, position));
  }

  @Override
  public <A> void lock(
      long position,
      long size,
      boolean shared,
      @Nullable A attachment,
      CompletionHandler<FileLock, ? super A> handler) {
    start(() -> held(channel.lock(position, size, shared)), attachment, handler);
  }

  @Override
  public Future<FileLock> lock(long position, long size, boolean shared) {
    return start(() -> held(channel.lock(position, size, shared)));
  }

  @Override
  public @Nullable FileLock tryLock(long position, long size, boolean shared) throws IOException {
    FileLock lock = channel.tryLock(position, size, shared);
    return lock == null ? null : held(lock);
  }

  private FileLock held(FileLock lock) {
    return new HeldLock(this, lock);
  }

  /** A lock that names this channel as its owner. */
  private static final class HeldLock extends FileLock {
    private final FileLock lock;

    HeldLock(ClusterAsynchronousChannel owner, FileLock lock) {
      super(owner, lock.position(), lock.size(), lock.isShared());
      this.lock = lock;
    }

    @Override
    public boolean isValid() {
      return lock.isValid();
    }

    @Override
    public void release() throws IOException {
      lock.release();
    }
  }

  @Override
  public boolean isOpen() {
    return channel.isOpen();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
