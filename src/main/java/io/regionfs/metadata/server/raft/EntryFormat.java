package io.regionfs.metadata.server.raft;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.proto.Batch;
import io.regionfs.proto.Command;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The bytes of an entry of the log: a {@link Batch}. An entry that raises the cluster's version
 * begins with a zero byte, as no message does. A replica of 0.9.0 would skip the unknown command
 * and then diverge, but it stops at an entry that it cannot parse.
 */
final class EntryFormat {
  private static final byte RAISES = 0;

  private EntryFormat() {}

  static byte[] bytes(Batch batch) {
    return raisedVersion(batch) == 0
        ? batch.toByteArray()
        : ByteString.copyFrom(new byte[] {RAISES}).concat(batch.toByteString()).toByteArray();
  }

  /**
   * @throws IOException if this replica must not go on
   */
  static Batch parse(ByteBuffer entry) throws IOException {
    ByteBuffer bytes = entry.slice();
    if (bytes.hasRemaining() && bytes.get(0) == RAISES) {
      bytes.position(1);
    }
    Batch batch;
    try {
      batch = Batch.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new IOException("it is no batch of commands", e);
    }
    int version = raisedVersion(batch);
    if (version > ClusterVersion.LATEST) {
      throw new IOException(ClusterVersion.unknown(version));
    }
    return batch;
  }

  /** 0 if no command raises it. */
  private static int raisedVersion(Batch batch) {
    int version = 0;
    for (Command command : batch.getCommandsList()) {
      version = Math.max(version, command.getOperation().getRaiseVersion());
    }
    return version;
  }
}
