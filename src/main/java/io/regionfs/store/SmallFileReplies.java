package io.regionfs.store;

import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.ReadFiles;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.Environment;
import io.regionfs.verbs.Access;
import io.regionfs.verbs.Fabric;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers {@link ReadFiles}. Bytes that do not fit a message are staged, so that the caller reads
 * them with one transfer. No region is attached or exposed for this. Safe for use by many threads.
 */
public final class SmallFileReplies implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SmallFileReplies.class);

  /** What a file adds to the reply besides its bytes. */
  private static final int ENTRY_BYTES = 24;

  private static final int ENVELOPE_BYTES = 1024;

  /** Enough for one small file. Data loaders of all hosts ask for many of these at once. */
  private static final int SHORT_STAGE_BYTES = 260 << 10;

  private final Stages staging;

  /** Read-only hosts reach only memory of their own protection domain. */
  private final Stages stagingOfReadOnlyHosts;

  private record Stages(Staging shortOnes, Staging longOnes) {
    Stages(Environment environment, Fabric fabric, Access access) {
      this(
          new Staging(
              environment, fabric, access, SHORT_STAGE_BYTES, 16 + environment.processors()),
          new Staging(environment, fabric, access));
    }

    Staging.Stage take(int bytes) {
      return (bytes <= SHORT_STAGE_BYTES ? shortOnes : longOnes).take(bytes);
    }

    void release(long token) {
      shortOnes.release(token);
      longOnes.release(token);
    }

    void close() {
      shortOnes.close();
      longOnes.close();
    }
  }

  SmallFileReplies(Environment environment, Fabric fabric) {
    this.staging = new Stages(environment, fabric, Access.REMOTE_READ);
    this.stagingOfReadOnlyHosts = new Stages(environment, fabric, Access.READ_ONLY_HOSTS);
  }

  /**
   * @param access the most that the caller's keys may permit
   * @param regions returns null if this host has no such region
   */
  public FileBytesList.Builder answer(
      ReadFiles ask, Access access, Function<InodeId, @Nullable LentRegion> regions) {
    Stages stages = access == Access.READ_ONLY_HOSTS ? stagingOfReadOnlyHosts : staging;
    ask.getReleasedList().forEach(stages::release);
    Map<Long, byte[]> files = new LinkedHashMap<>();
    int size = ENVELOPE_BYTES;
    for (long inode : ask.getInodesList()) {
      LentRegion region = regions.apply(new InodeId(inode));
      if (region != null && ask.getWithoutBytes()) {
        files.put(inode, new byte[0]);
        continue;
      }
      byte[] bytes =
          region == null ? null : region.copy(RpcTransport.MAX_CALL_BYTES - size - ENTRY_BYTES);
      if (bytes != null) {
        files.put(inode, bytes);
        size += bytes.length + ENTRY_BYTES;
      }
    }
    if (ask.getOneSided() && size > RpcTransport.MAX_MESSAGE_BYTES) {
      try {
        return staged(files, stages.take(size));
      } catch (FsException e) {
        LOG.debug("{} files are sent in the reply: {}", files.size(), e.getMessage());
      }
    }
    FileBytesList.Builder reply = FileBytesList.newBuilder();
    files.forEach(
        (inode, bytes) ->
            reply
                .addFilesBuilder()
                .setInode(inode)
                .setData(UnsafeByteOperations.unsafeWrap(bytes)));
    return reply;
  }

  private static FileBytesList.Builder staged(Map<Long, byte[]> files, Staging.Stage stage) {
    FileBytesList.Builder reply = FileBytesList.newBuilder().setStaged(stage.place());
    long address = stage.memory().address();
    for (Map.Entry<Long, byte[]> file : files.entrySet()) {
      byte[] bytes = file.getValue();
      Memory.put(address, bytes, 0, bytes.length);
      address += bytes.length;
      reply.addFilesBuilder().setInode(file.getKey()).setLength(bytes.length);
    }
    return reply;
  }

  @Override
  public void close() {
    staging.close();
    stagingOfReadOnlyHosts.close();
  }
}
