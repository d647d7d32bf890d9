package io.regionfs.memory.store;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.ReadFiles;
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
    // A single file may fill a whole payload, which then has to carry it.
    boolean single = ask.getInodesCount() == 1;
    for (int i = 0; i < ask.getInodesCount(); i++) {
      long inode = ask.getInodes(i);
      LentRegion region = regions.apply(new InodeId(inode));
      long length = region == null ? 0 : region.slot().size();
      int envelope = ENVELOPE_BYTES + (files.size() + 1) * ENTRY_BYTES;
      if (region != null && ask.getWithoutBytes()) {
        reply.addFilesBuilder().setInode(inode);
      } else if (region != null
          && length <= RpcTransport.MAX_CALL_BYTES - (single ? 0 : envelope) - bytes) {
        files.add(new Found(inode, region, (int) length));
        bytes += (int) length;
      }
    }
    long payload = responder.attachPayload(bytes);
    if (payload == 0 && bytes > RpcTransport.MAX_CALL_BYTES - ENVELOPE_BYTES - ENTRY_BYTES) {
      return reply;
    }
    long start = payload != 0 ? payload : RawMemory.allocate(Math.max(1, bytes));
    long address = start;
    try {
      for (Found file : files) {
        int length = file.region.copyTo(address, file.length);
        if (length >= 0 && payload != 0) {
          reply.addFilesBuilder().setInode(file.inode).setLength(length);
        } else if (length >= 0) {
          ByteString data = UnsafeByteOperations.unsafeWrap(RawMemory.bytes(address, length));
          reply.addFilesBuilder().setInode(file.inode).setData(data);
        }
        address += Math.max(0, length);
      }
    } finally {
      if (payload != 0) { // all of it is sent, and it may have another caller's bytes
        RawMemory.fill(address, start + bytes - address, (byte) 0);
      } else {
        RawMemory.free(start);
      }
    }
    return reply.setInPayload(payload != 0);
  }
}
