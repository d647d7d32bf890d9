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
import java.util.ArrayList;
import java.util.List;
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

    Staging.@Nullable Stage tryTake(int bytes) {
      try {
        return (bytes <= SHORT_STAGE_BYTES ? shortOnes : longOnes).take(bytes);
      } catch (FsException e) {
        LOG.debug("{} bytes are sent in the reply: {}", bytes, e.getMessage());
        return null;
      }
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
    FileBytesList.Builder reply = FileBytesList.newBuilder();
    List<Found> files = new ArrayList<>();
    int size = ENVELOPE_BYTES;
    for (long inode : ask.getInodesList()) {
      LentRegion region = regions.apply(new InodeId(inode));
      long length = region == null ? 0 : region.slot().size();
      if (region != null && ask.getWithoutBytes()) {
        reply.addFilesBuilder().setInode(inode);
      } else if (region != null && length <= RpcTransport.MAX_CALL_BYTES - size - ENTRY_BYTES) {
        files.add(new Found(inode, region, (int) length));
        size += (int) length + ENTRY_BYTES;
      }
    }
    Staging.Stage stage =
        ask.getOneSided() && size > RpcTransport.MAX_MESSAGE_BYTES ? stages.tryTake(size) : null;
    if (stage == null) {
      files.forEach(file -> addToMessage(file, reply));
      return reply;
    }
    try {
      addToStage(files, stage, reply);
      return reply;
    } finally {
      if (!reply.hasStaged()) {
        stages.release(stage.token());
      }
    }
  }

  /** A file is left out if it has grown beyond this length. */
  private record Found(long inode, LentRegion region, int length) {}

  private static void addToMessage(Found file, FileBytesList.Builder reply) {
    long address = Memory.allocate(Math.max(1, file.length));
    try {
      int length = file.region.copyTo(address, file.length);
      if (length >= 0) {
        byte[] bytes = new byte[length];
        Memory.get(address, bytes, 0, length);
        reply
            .addFilesBuilder()
            .setInode(file.inode)
            .setData(UnsafeByteOperations.unsafeWrap(bytes));
      }
    } finally {
      Memory.free(address);
    }
  }

  private static void addToStage(
      List<Found> files, Staging.Stage stage, FileBytesList.Builder reply) {
    long address = stage.memory().address();
    for (Found file : files) {
      int length = file.region.copyTo(address, file.length);
      if (length >= 0) {
        address += length;
        reply.addFilesBuilder().setInode(file.inode).setLength(length);
      }
    }
    if (address > stage.memory().address()) {
      reply.setStaged(stage.place());
    }
  }

  /** Whether the stages that a call releases stay registered. Deregistration may wait. */
  public boolean keepsReleased(ReadFiles ask) {
    return staging.shortOnes.wouldKeep(ask.getReleasedList());
  }

  /**
   * Whether the answer for one file of this size is short work that is unlikely to register memory.
   */
  public boolean isQuick(ReadFiles ask, long bytes) {
    return ask.getWithoutBytes()
        || bytes <= RpcTransport.MAX_MESSAGE_BYTES / 2
        || (ask.getOneSided()
            && bytes <= SHORT_STAGE_BYTES - ENVELOPE_BYTES - ENTRY_BYTES
            && (ask.getReleasedCount() > 0 || staging.shortOnes.hasIdle()));
  }

  @Override
  public void close() {
    staging.close();
    stagingOfReadOnlyHosts.close();
  }
}
