package io.regionfs.memory.remote;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.SmallRead;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.homes.HomeConnection;
import io.regionfs.memory.homes.HomeRetryExecutor;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.FileBytes;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.ReadFiles;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Fetches whole small files from a host in one round trip, as the payload of a call. A host without
 * registered memory sends them in its reply. Safe for use by many threads.
 */
final class SmallFileCalls {
  private final HomeRetryExecutor homes;
  private final HomeClient caller;
  private final KnownCopies copies = new KnownCopies();

  SmallFileCalls(HomeRetryExecutor homes, HomeClient caller) {
    this.homes = homes;
    this.caller = caller;
  }

  /** See {@link io.regionfs.memory.Regions#readSmall}. */
  Map<InodeId, byte[]> read(List<InodeId> inodes, NodeId home) {
    ReadFiles.Builder ask = ReadFiles.newBuilder();
    inodes.forEach(inode -> ask.addInodes(inode.value()));
    Map<InodeId, byte[]> found = new HashMap<>();
    try (Payload payload = new Payload(RpcTransport.MAX_CALL_BYTES)) {
      FileBytesList reply = call(home, ask, payload);
      int offset = 0;
      for (FileBytes file : reply.getFilesList()) {
        byte[] bytes =
            reply.getInPayload() ? new byte[file.getLength()] : file.getData().toByteArray();
        if (reply.getInPayload()) {
          RawMemory.get(payload.address() + offset, bytes, 0, bytes.length);
          offset += bytes.length;
        }
        found.put(new InodeId(file.getInode()), bytes);
      }
    }
    return found;
  }

  /** See {@link RemoteRegions#readSmallCached}. */
  boolean readCached(Attributes file, NodeId host, @Nullable Payload bytes, boolean mayWait) {
    ReadFiles.Builder ask = ReadFiles.newBuilder().addInodes(file.inode().value()).setCached(true);
    ask.setMayWait(mayWait).setHasHome(!file.hasOrigin());
    return (bytes == null && copies.isKnown(file.inode(), host, homes.environment().nanos()))
        || read(host, ask, bytes).arrived();
  }

  /**
   * Reads one file, without a copy.
   *
   * @param bytes as large as the file; null: only asks whether the host has it
   */
  SmallRead read(NodeId host, ReadFiles.Builder ask, @Nullable Payload bytes) {
    long asked = homes.environment().nanos();
    FileBytesList reply = call(host, ask.setWithoutBytes(bytes == null), bytes);
    if (ask.getCached()) {
      copies.onAnswer(host, reply, asked);
    }
    boolean arrived = reply.getFilesCount() == 1;
    if (arrived && bytes != null) {
      FileBytes file = reply.getFiles(0);
      int length = reply.getInPayload() ? file.getLength() : file.getData().size();
      arrived = length == bytes.capacity();
      if (arrived && !reply.getInPayload()) {
        RawMemory.put(bytes.address(), file.getData().toByteArray(), 0, length);
      }
    }
    return new SmallRead(arrived, reply.getHoldersList());
  }

  /** If the call fails, the result is empty and the payload has no memory. */
  private FileBytesList call(NodeId home, ReadFiles.Builder ask, @Nullable Payload payload) {
    FileBytesList[] reply = {FileBytesList.getDefaultInstance()};
    boolean answered = homes.tryOnce(home, link -> reply[0] = call(home, link, ask, payload));
    if (!answered && payload != null) {
      payload.close(); // the host may still write it
    }
    return reply[0];
  }

  private FileBytesList call(
      NodeId home, HomeConnection link, ReadFiles.Builder ask, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    HomeCall call = HomeCall.newBuilder().setReadFiles(ask).build();
    FileBytesList reply =
        caller
            .once(link, call, homes.options().attemptFor(RpcTransport.MAX_CALL_BYTES), payload)
            .getFiles();
    count(home, reply, payload != null && payload.hasMemory() ? payload.capacity() : 0);
    return reply;
  }

  /** EPROTO if the reply names more bytes of a payload than the host could write. */
  private void count(NodeId home, FileBytesList reply, int offered) {
    long bytes = 0;
    for (FileBytes file : reply.getFilesList()) {
      bytes +=
          reply.getInPayload() ? Integer.toUnsignedLong(file.getLength()) : file.getData().size();
    }
    if (reply.getInPayload() && bytes > offered) {
      throw new FsException(Errno.EPROTO, "the host claims a payload of " + bytes + " bytes");
    }
    if (bytes > 0) {
      RemoteTraffic.Peer traffic = homes.traffic().with(home);
      (reply.getInPayload() ? traffic.oneSided() : traffic.calls()).read(bytes);
    }
  }
}
