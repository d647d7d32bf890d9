package io.regionfs.memory.replication;

import static io.regionfs.memory.replication.DirectoryModel.ROOT;
import static io.regionfs.memory.replication.JournalRing.RING_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.replication.JournalRing.Found;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalRecord;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JournalRingTest {
  private static final long MEMORY_BYTES = 8 << 20;
  private static final long ID = 4711;
  private static final JournalRecord RECORD =
      JournalRecord.newBuilder().setInode(5).setData(ByteString.copyFromUtf8("bytes")).build();

  private static void put(JournalRing ring, long position, byte[] bytes, int count) {
    for (int i = 0; i < count; i++) {
      RawMemory.putByte(ring.ringAddress() + (position + i) % RING_BYTES, bytes[i]);
    }
  }

  @Test
  void aRecordCountsOnlyWholeAndInItsOwnRound(@TempDir Path directory) {
    int length = JournalRing.encode(ID, 0, RECORD).length;
    for (int position = RING_BYTES - length; position <= RING_BYTES; position++) {
      byte[] bytes = JournalRing.encode(ID, position, RECORD);
      Path file = directory.resolve("ring");
      try (JournalRing ring = JournalRing.open(file, ID)) {
        put(ring, position, new byte[length], length);
        put(ring, position, bytes, length - 1);
        assertThat(ring.read(position)).isNull();
        put(ring, position, bytes, length);
      }
      try (JournalRing ring = JournalRing.open(file, ID)) {
        assertThat(ring.read(position)).isEqualTo(new Found(RECORD, (long) position + length));
        assertThat(ring.read((long) position + RING_BYTES)).isNull();
      }
    }
  }

  @Test
  void aRecordWaitsInTheRingUntilItsHostHasRoom(@TempDir Path directory) throws Exception {
    Path file = directory.resolve("ring");
    JournalRecord.Builder made = JournalRecord.newBuilder().setInode(RECORD.getInode());
    byte[] first =
        JournalRing.encode(ID, 0, made.setCommand(Delegated.newBuilder().setFirst(1)).build());
    byte[] second = JournalRing.encode(ID, first.length, RECORD);
    try (JournalRing ring = JournalRing.open(file, ID)) {
      put(ring, 0, first, first.length);
      put(ring, first.length, second, second.length);
    }
    InodeId inode = new InodeId(RECORD.getInode());
    try (SimulatedCluster cluster = new SimulatedCluster(1)) {
      NodeHost host = cluster.add(MEMORY_BYTES);
      HeldJournal journal = new HeldJournal(new NodeId(9), ID, file, host.lent());
      try (OpenFile big = host.files().create(InodeId.ROOT, Name.of("big"), 0600, 2, ROOT).file()) {
        big.allocate(FallocateMode.ALLOCATE, 0, MEMORY_BYTES);
        journal.apply();
        journal.markSent();
        assertThat(journal.isBehind(inode)).isTrue();
        assertThat(journal.deleteIfDone()).isFalse();
        big.allocate(FallocateMode.PUNCH_HOLE, 0, MEMORY_BYTES);
      }
      journal.apply();
      assertThat(host.lent().heldCopies().find(inode, ID).stat().size()).isEqualTo(5);
      assertThat(journal.deleteIfDone()).isTrue();
    }
  }
}
