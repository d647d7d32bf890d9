package io.regionfs.fs.fuse;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.mounts.Fusermount;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout;
import io.regionfs.fs.fuse.transport.DeviceChannel;
import io.regionfs.memory.TransferBuffer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import jnr.ffi.Struct;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.struct.FuseOperations;

/**
 * One mount made by libfuse 2. libfuse mounts the filesystem: by itself if the user is root,
 * otherwise through fusermount. It also answers INIT, but {@link #send} replaces this answer:
 * libfuse 2 supports neither requests of 1 MiB nor shared mappings of direct_io files. libfuse sees
 * no other request.
 *
 * <p>One thread opens, uses and closes the session.
 */
final class FuseSession implements AutoCloseable {
  private static final int SEND_IN_CHANNEL_OPERATIONS = 8;
  private static final int FUSE_BUF_BYTES = 40;
  private static final int FUSE_BUF_MEMORY = 16;
  private static final int FUSE_BUF_FD = 24;
  private static final int HANDSHAKE_BYTES = 64 * 1024;

  private final LibFuse2 library;
  private final long fuse;
  private final long session;
  private final int fd;

  /** libfuse calls this through a native pointer, so the object must stay reachable. */
  private final LibFuse2.Send send = this::send;

  private final Request request;
  private final Reply reply;
  private final NativeBuffer buffer = new NativeBuffer(HANDSHAKE_BYTES);
  private @Nullable InitReply offer;
  private boolean agreed;
  private boolean closed;

  private FuseSession(LibFuse2 library, long fuse) {
    this.library = library;
    this.fuse = fuse;
    this.session = library.fuse_get_session(fuse);
    this.fd = library.fuse_chan_fd(library.fuse_session_next_chan(session, 0));
    this.request = new Request(buffer);
    this.reply = new Reply(channel(), NativeBuffer::new);
  }

  /** The first call takes most of the time that a mount needs. */
  static LibFuse2 loadLibrary() throws IOException {
    try {
      return LibFuse2.load();
    } catch (UnsatisfiedLinkError e) {
      throw new IOException("libfuse2 is missing: apt-get install libfuse2 fuse3", e);
    }
  }

  /** Mounts. If this fails, the message of the IOException says what the user can do. */
  static FuseSession mount(Path mountPoint, FuseOptions options) throws IOException {
    LibFuse2 library = loadLibrary();
    FuseOperations operations = new FuseOperations(Runtime.getSystemRuntime());
    Pointer operationsMemory = Struct.getMemory(operations);
    String[] arguments = arguments(mountPoint, options);
    long results = RawMemory.allocate(16);
    try {
      StringBuilder said = new StringBuilder();
      LongSupplier setup =
          () ->
              library.fuse_setup(
                  arguments.length,
                  arguments,
                  operationsMemory,
                  Struct.size(operations),
                  results,
                  results + 8,
                  0);
      long fuse = Fusermount.whileOffered(() -> Descriptors.copyingStderr(setup, said));
      if (fuse == 0) {
        throw new IOException("cannot mount on " + mountPoint + ": " + reason(said.toString()));
      }
      return new FuseSession(library, fuse);
    } finally {
      RawMemory.free(results);
    }
  }

  /** libfuse and its helpers begin a line with their name. Other lines are of this node's log. */
  private static String reason(String stderr) {
    List<String> lines =
        stderr.lines().filter(line -> line.matches("\\S*(fuse|mount)\\S*: .*")).toList();
    return (lines.isEmpty() ? "libfuse refused" : String.join("; ", lines))
        + " ('regionfs doctor' checks what a mount needs)";
  }

  private static String[] arguments(Path mountPoint, FuseOptions options) {
    List<String> mountOptions = new ArrayList<>();
    mountOptions.add("fsname=regionfs");
    mountOptions.add("subtype=regionfs");
    mountOptions.add("default_permissions");
    mountOptions.add("max_read=" + FuseLimits.MAX_TRANSFER_BYTES);
    if (options.allowOther()) {
      mountOptions.add("allow_other");
    }
    if (options.nonEmpty() || LibC.INSTANCE.getuid() != 0) { // MountPoint has checked the directory
      mountOptions.add("nonempty");
    }
    mountOptions.addAll(options.mountOptions());
    return new String[] {
      "regionfs", "-f", "-o", String.join(",", mountOptions), mountPoint.toString()
    };
  }

  /** The answer to INIT, after {@link #handshake}. */
  InitReply agreement() {
    return Objects.requireNonNull(offer);
  }

  /** The descriptor of /dev/fuse, which is closed with this object. */
  int descriptor() {
    return fd;
  }

  /** The channel for the requests after INIT. It can be used until this object is closed. */
  FuseChannel channel() {
    return new DeviceChannel(fd);
  }

  /**
   * Waits for the kernel's INIT and has libfuse answer it.
   *
   * @param wanted replaces libfuse's answer
   */
  void handshake(InitReply wanted) throws IOException {
    offer = wanted;
    int length = channel().receive(buffer.address(), HANDSHAKE_BYTES);
    if (length < RequestLayout.Header.BYTES) {
      throw new IOException("unmounted before it was used");
    }
    request.received(length);
    reply.begin(request.unique());
    Pointer sendPointer =
        LibC.RUNTIME.getClosureManager().getClosurePointer(LibFuse2.Send.class, send);
    long memory = RawMemory.allocate(24 + FUSE_BUF_BYTES);
    try {
      RawMemory.fill(memory, 24 + FUSE_BUF_BYTES, (byte) 0);
      RawMemory.putLong(memory + SEND_IN_CHANNEL_OPERATIONS, sendPointer.address());
      long fuseBuf = memory + 24;
      RawMemory.putLong(fuseBuf, length);
      RawMemory.putLong(fuseBuf + FUSE_BUF_MEMORY, buffer.address());
      RawMemory.putInt(fuseBuf + FUSE_BUF_FD, -1);
      long ours = library.fuse_chan_new(memory, fd, FuseLimits.BUFFER_BYTES, 0);
      library.fuse_session_process_buf(session, fuseBuf, ours);
      library.fuse_chan_destroy(ours);
    } finally {
      RawMemory.free(memory);
    }
    if (!agreed) {
      throw new IOException("the kernel and libfuse do not agree on a FUSE protocol");
    }
  }

  /** libfuse calls this to send its answer to INIT. No exception may be thrown into native code. */
  private int send(long channel, long vectors, long count) {
    try {
      if (vectors == 0) {
        return 0; // what libfuse does with requests that want no reply
      }
      int error = RawMemory.getInt(RawMemory.getLong(vectors) + ReplyLayout.Header.ERROR);
      InitReply wanted = offer;
      if (error == 0 && request.opcode() == Opcode.INIT && wanted != null) {
        agreed = wanted.send(request, reply);
        return agreed ? 0 : -Errno.EIO.code();
      }
      return channel().send(vectors, (int) count) ? 0 : -Errno.EIO.code();
    } catch (RuntimeException e) {
      return -Errno.EIO.code(); // handshake() reports that nothing was agreed
    }
  }

  /** Closes /dev/fuse, which aborts the connection if it still exists. Does not unmount. */
  @Override
  public void close() {
    if (!closed) {
      closed = true;
      library.fuse_remove_signal_handlers(session);
      library.fuse_destroy(fuse);
      reply.close();
      buffer.close();
    }
  }

  /** A buffer from the C heap. */
  static final class NativeBuffer implements TransferBuffer {
    private final long address;
    private final int capacity;

    NativeBuffer(int capacity) {
      this.address = RawMemory.allocate(capacity);
      this.capacity = capacity;
    }

    @Override
    public long address() {
      return address;
    }

    @Override
    public int capacity() {
      return capacity;
    }

    @Override
    public void close() {
      RawMemory.free(address);
    }
  }
}
