package io.regionfs.store;

import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.model.InodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.ReadFiles;
import io.regionfs.rpc.RpcResponder;
import io.regionfs.rpc.RpcTransport;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Answers {@link ReadFiles}. The bytes are the reply's payload, or else a part of the reply. No
 * region is attached or exposed for this.
 */
public final class SmallFileReplies {
  /** What a file adds to the reply besides its bytes. */
  private static final int ENTRY_BYTES = 24;

  private static final int ENVELOPE_BYTES = 1024;

  /** A file is left out if it has grown beyond this length. */
  private record Found(long inode, LentRegion region, int length) {}

  private SmallFileReplies() {}

  /**
   * @param regions returns null if this host has no such region
   */
  public static FileBytesList.Builder answer(
      ReadFiles ask, RpcResponder responder, Function<InodeId, @Nullable LentRegion> regions) {
    FileBytesList.Builder reply = FileBytesList.newBuilder();
    List<Found> files = new ArrayList<>(ask.getInodesCount());
    int bytes = 0;
    for (int i = 0; i < ask.getInodesCount(); i++) {
      long inode = ask.getInodes(i);
      LentRegion region = regions.apply(new InodeId(inode));
      long length = region == null ? 0 : region.slot().size();
      int envelope = ENVELOPE_BYTES + (files.size() + 1) * ENTRY_BYTES;
      if (region != null && ask.getWithoutBytes()) {
        reply.addFilesBuilder().setInode(inode);
      } else if (region != null && length <= RpcTransport.MAX_CALL_BYTES - envelope - bytes) {
        files.add(new Found(inode, region, (int) length));
        bytes += (int) length;
      }
    }
    long payload = responder.attachPayload(bytes);
    if (payload == 0) {
      files.forEach(file -> addToMessage(file, reply));
    } else {
      addToPayload(files, payload, payload + bytes, reply);
    }
    return reply;
  }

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

  private static void addToPayload(
      List<Found> files, long start, long end, FileBytesList.Builder reply) {
    long address = start;
    try {
      for (Found file : files) {
        int length = file.region.copyTo(address, file.length);
        if (length >= 0) {
          address += length;
          reply.addFilesBuilder().setInode(file.inode).setLength(length);
        }
      }
      reply.setInPayload(true);
    } finally {
      Memory.fill(address, end - address, (byte) 0);
    }
  }
}
