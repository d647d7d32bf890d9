package io.regionfs.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.FileBytes;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.ReadFiles;
import io.regionfs.proto.Staged;
import io.regionfs.rpc.RpcException;
import io.regionfs.threads.Environment;
import io.regionfs.verbs.Batch;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.TransferException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches many small files from their home with one call. If their bytes do not fit a message, the
 * home stages them in registered memory, and this host reads them with one transfer. The next call
 * to that home releases the memory. Safe for use by many threads.
 */
final class SmallFileCalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SmallFileCalls.class);
  private static final int BUFFER_BYTES = 1 << 20;
  private static final int LEAST_BUFFERS = 8;

  /**
   * A home keeps staged bytes at least twice as long. Afterwards, their key may stand for other
   * memory.
   */
  private static final long STAGED_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long REFUSAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Fabric fabric;
  private final Homes homes;
  private final HomeClient caller;

  /**
   * Homes that refused {@link ReadFiles}, probably because they are of an older version, and until
   * when they are not asked again ({@link Environment#nanos}).
   */
  private final Map<NodeId, Long> refusing = new ConcurrentHashMap<>();

  /** The tokens of staged memory that this host has read. */
  @GuardedBy("this")
  private final Map<NodeId, List<Long>> read = new HashMap<>();

  @GuardedBy("this")
  private final Deque<MappedBuffer> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private int buffers;

  @GuardedBy("this")
  private boolean closed;

  SmallFileCalls(Fabric fabric, Homes homes, HomeClient caller) {
    this.fabric = fabric;
    this.homes = homes;
    this.caller = caller;
  }

  /**
   * See {@link Regions#readSmall}.
   *
   * @param how the call without its files
   */
  Map<InodeId, byte[]> read(List<InodeId> inodes, NodeId home, ReadFiles.Builder how) {
    Map<InodeId, byte[]> found = new HashMap<>();
    how.addAllInodes(inodes.stream().map(InodeId::value).toList());
    call(home, how.build(), (reply, staged) -> unpack(reply, staged, found));
    return found;
  }

  /** Reads one file of a known length to an address, without a copy on the heap. */
  SmallRead readTo(long address, int length, NodeId home, ReadFiles file) {
    SmallRead[] outcome = {new SmallRead(false, List.of())};
    call(
        home,
        file,
        (reply, staged) -> {
          FileBytes bytes = reply.getFilesCount() == 1 ? reply.getFiles(0) : null;
          boolean whole =
              bytes != null && (staged != 0 ? bytes.getLength() : bytes.getData().size()) == length;
          if (whole && staged != 0) {
            Memory.copy(staged, address, length);
          } else if (whole) {
            Memory.put(address, reply.getFiles(0).getData().toByteArray(), 0, length);
          }
          outcome[0] = new SmallRead(whole, reply.getHoldersList());
        });
    return outcome[0];
  }

  /**
   * @param taker unless the call fails, gets the reply, and the address of the bytes or 0 if the
   *     reply has them
   */
  private void call(NodeId home, ReadFiles files, ObjLongConsumer<FileBytesList> taker) {
    Long pause = refusing.get(home);
    if (pause == null || homes.environment().nanos() - pause >= 0) {
      homes.tryOnce(home, link -> call(link, home, files, taker));
    }
  }

  private FileBytesList call(
      HomeConnection link, NodeId home, ReadFiles files, ObjLongConsumer<FileBytesList> taker)
      throws RpcException, TransferException, InterruptedException {
    MappedBuffer buffer = takeBuffer();
    try {
      long asked = homes.environment().nanos();
      FileBytesList reply = ask(link, home, files, buffer != null);
      if (buffer != null && reply.hasStaged()) {
        transfer(link, reply, buffer);
        done(home, reply.getStaged().getToken());
        if (homes.environment().nanos() - asked < STAGED_NANOS) {
          taker.accept(reply, buffer.address());
        }
      } else {
        for (FileBytes file : reply.getFilesList()) {
          homes.traffic().calls().read(file.getData().size());
        }
        taker.accept(reply, 0);
      }
      return reply;
    } finally {
      if (buffer != null) {
        giveBack(buffer);
      }
    }
  }

  private FileBytesList ask(HomeConnection link, NodeId home, ReadFiles files, boolean oneSided)
      throws RpcException, InterruptedException {
    ReadFiles.Builder ask =
        files.toBuilder().setOneSided(oneSided).addAllReleased(takeTokens(home));
    HomeCall call = HomeCall.newBuilder().setReadFiles(ask).build();
    try {
      return caller.once(link, call, homes.options().attemptFor(BUFFER_BYTES)).getFiles();
    } catch (FsException e) {
      if (e.errno() != Errno.EAGAIN) {
        refusing.put(home, homes.environment().nanos() + REFUSAL_NANOS);
      }
      throw e;
    }
  }

  private void transfer(HomeConnection link, FileBytesList reply, MappedBuffer buffer)
      throws TransferException, InterruptedException {
    long bytes =
        reply.getFilesList().stream().mapToLong(f -> Integer.toUnsignedLong(f.getLength())).sum();
    if (bytes > buffer.capacity()) {
      throw new FsException(Errno.EPROTO, "the home has staged " + bytes + " bytes");
    }
    Staged staged = reply.getStaged();
    Batch batch = link.connection().newBatch();
    batch.read(buffer.address(), buffer.key(), staged.getAddress(), staged.getKey(), (int) bytes);
    link.connection().execute(batch, homes.options().attemptFor(bytes));
    homes.traffic().oneSided().read(bytes);
  }

  private static void unpack(FileBytesList reply, long staged, Map<InodeId, byte[]> found) {
    long address = staged;
    for (FileBytes file : reply.getFilesList()) {
      byte[] bytes = staged == 0 ? file.getData().toByteArray() : new byte[file.getLength()];
      if (staged != 0) {
        Memory.get(address, bytes, 0, bytes.length);
        address += bytes.length;
      }
      found.put(new InodeId(file.getInode()), bytes);
    }
  }

  private synchronized void done(NodeId home, long token) {
    read.computeIfAbsent(home, unused -> new ArrayList<>()).add(token);
  }

  private synchronized List<Long> takeTokens(NodeId home) {
    List<Long> tokens = read.remove(home);
    return tokens == null ? List.of() : tokens;
  }

  /** Null if there is none. The bytes then come in the reply. */
  @SuppressWarnings("MustBeClosedChecker") // closed by close() or giveBack()
  private synchronized @Nullable MappedBuffer takeBuffer() {
    if (!idle.isEmpty() || buffers >= LEAST_BUFFERS + homes.environment().processors() || closed) {
      return idle.poll();
    }
    try {
      MappedBuffer buffer = MappedBuffer.make(fabric, BUFFER_BYTES);
      buffers++;
      return buffer;
    } catch (FsException e) {
      LOG.debug("Small files come without a transfer: {}", e.getMessage());
      return null;
    }
  }

  private synchronized void giveBack(MappedBuffer buffer) {
    if (closed) {
      buffer.close();
    } else {
      idle.push(buffer);
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    idle.forEach(MappedBuffer::close);
    idle.clear();
  }
}
