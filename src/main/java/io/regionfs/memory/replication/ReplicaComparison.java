package io.regionfs.memory.replication;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.RegionCopy;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.LentRegion;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Compares a region of this host with its backups. */
record ReplicaComparison(
    InodeId inode, LentRegion region, PrimaryReplica primary, BackupHosts hosts) {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaComparison.class);
  private static final int PIECE_BYTES = BackupHosts.BUFFER_BYTES;

  /**
   * Compares a part of the backups in sync with the bytes here, while others go on changing the
   * region. A backup that differs is given up, so that it is made anew.
   *
   * @param length how many bytes to compare; holes of all replicas do not count
   */
  Compared compare(long from, long length) {
    Set<Backup> different = new LinkedHashSet<>();
    long[] at = {from};
    hosts.withBuffer(buffer -> {
      for (long done = 0; done < length && at[0] >= 0; done += PIECE_BYTES) {
        at[0] = primary.inOrder(() -> comparePiece(nextData(at[0]), buffer, different));
      }
    });
    primary.inOrder(() -> {
      different.retainAll(primary.backups());
      if (!different.isEmpty()) {
        LOG.error("region {} differs from its replicas at other hosts; they are rebuilt", inode);
        primary.giveUp(List.copyOf(different));
        primary.reportBackups();
      }
    });
    return new Compared(Math.max(0, at[0]), different.size());
  }

  /**
   * @param next where to go on; 0: finished
   * @param different how many backups differed
   */
  record Compared(long next, int different) {}

  /** The first offset from this one on at which any replica has data, or else the size. */
  private long nextData(long from) {
    long size = Math.max(from, region.slot().size());
    long here = region.nextData(from);
    long[] nearest = {here < 0 ? size : here};
    if (nearest[0] > from) {
      primary.at(
          primary.backups().stream().filter(Backup::isFilled).toList(),
          one -> nearest[0] = Math.min(nearest[0], RegionCopy.next(one, from, false, size)));
    }
    return nearest[0];
  }

  /** Returns where the piece ends; −1 if the region ends within it. */
  private long comparePiece(long offset, TransferBuffer buffer, Set<Backup> different) {
    byte[] here = bytes(offset, buffer, region::read);
    for (Backup backup : primary.backups()) {
      if (backup.isFilled() && !different.contains(backup)) {
        primary.at(
            List.of(backup),
            one -> {
              boolean equal = Arrays.equals(here, bytes(offset, buffer, one::read));
              if (!equal || one.stat().size() != region.slot().size()) {
                different.add(backup);
              }
            });
      }
    }
    return here.length == PIECE_BYTES ? offset + PIECE_BYTES : -1;
  }

  /** The read of a region. */
  private interface Read {
    void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink);
  }

  private static byte[] bytes(long offset, TransferBuffer buffer, Read from) {
    byte[][] read = {new byte[0]};
    from.read(
        offset,
        PIECE_BYTES,
        buffer,
        (address, length) -> {
          read[0] = new byte[length];
          RawMemory.get(address, read[0], 0, length);
        });
    return read[0];
  }
}
