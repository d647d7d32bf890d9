package io.regionfs.replication;

import io.regionfs.data.ReadSink;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.InodeId;
import io.regionfs.posix.Memory;
import io.regionfs.store.LentRegion;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Compares a region of this home with its copies. */
record ReplicaComparison(
    InodeId inode, LentRegion region, PrimaryReplica copied, BackupHosts hosts) {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaComparison.class);
  private static final int PIECE_BYTES = BackupHosts.BUFFER_BYTES;

  /**
   * Compares a part of the copies that count with the bytes here, while others go on changing the
   * region. A copy that differs is given up, so that it is made anew.
   *
   * @return how many differed
   */
  int compare(long from, long length) {
    Set<Backup> different = new HashSet<>();
    hosts.withBuffer(
        buffer -> {
          long[] at = {from};
          while (at[0] < from + length
              && copied.inOrder(() -> comparePiece(at, buffer, different))) {
            at[0] += PIECE_BYTES;
          }
        });
    copied.inOrder(
        () -> {
          different.retainAll(copied.copies());
          if (!different.isEmpty()) {
            LOG.error("region {} differs from copies at other hosts; they are made anew", inode);
            copied.giveUp(List.copyOf(different));
            copied.tell();
          }
        });
    return different.size();
  }

  /** Returns whether there is more to compare. */
  private boolean comparePiece(long[] at, TransferBuffer buffer, Set<Backup> different) {
    byte[] here = bytes(at[0], buffer, region::read);
    for (Backup copy : copied.copies()) {
      if (copy.isFilled() && !different.contains(copy)) {
        copied.at(
            List.of(copy),
            one -> {
              boolean equal = Arrays.equals(here, bytes(at[0], buffer, one::read));
              if (!equal || one.stat().size() != region.slot().size()) {
                different.add(copy);
              }
            });
      }
    }
    return here.length == PIECE_BYTES;
  }

  /** The read of a region. */
  private interface Read {
    void read(long offset, int length, TransferBuffer staging, ReadSink sink);
  }

  private static byte[] bytes(long offset, TransferBuffer buffer, Read from) {
    byte[][] read = {new byte[0]};
    from.read(
        offset,
        PIECE_BYTES,
        buffer,
        (address, length) -> {
          read[0] = new byte[length];
          Memory.get(address, read[0], 0, length);
        });
    return read[0];
  }
}
