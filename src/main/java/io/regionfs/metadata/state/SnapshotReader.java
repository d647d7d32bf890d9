package io.regionfs.metadata.state;

import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.SnapshotEnd;
import io.regionfs.proto.SnapshotHeader;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.proto.SnapshotRecord;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.jspecify.annotations.Nullable;

/** Reads a snapshot into a new namespace. Refuses damaged snapshots and says what is wrong. */
final class SnapshotReader {
  private static final int BUFFER_BYTES = 64 << 10;

  /** No record is larger, so a larger length means damage. */
  private static final int MAX_RECORD_BYTES = 64 << 20;

  private final Namespace namespace = Namespace.withoutRoot();
  private final CRC32C crc = new CRC32C();
  private final CheckedInputStream in;
  private long records;
  private long lastInode;
  private SnapshotHeader header = SnapshotHeader.getDefaultInstance();

  private SnapshotReader(InputStream in) {
    this.in = new CheckedInputStream(new BufferedInputStream(in, BUFFER_BYTES), crc);
  }

  /**
   * @throws IOException if the snapshot is incomplete, damaged, or has an unknown version
   */
  static Namespace read(InputStream in) throws IOException {
    return new SnapshotReader(in).read();
  }

  /** As {@link #read(InputStream)}, but only checks the checksum. */
  static void skim(InputStream in) throws IOException {
    for (SnapshotReader reader = new SnapshotReader(in); ; reader.records++) {
      long sum = reader.crc.getValue();
      SnapshotRecord record = reader.next();
      if (record.hasEnd()) {
        reader.checkBytes(record.getEnd(), (int) sum);
        return;
      }
    }
  }

  private Namespace read() throws IOException {
    while (true) {
      long sum = crc.getValue();
      SnapshotRecord record = next();
      if (record.hasEnd()) {
        checkBytes(record.getEnd(), (int) sum);
        checkState(record.getEnd());
        noteNames(namespace.inodes());
        return namespace;
      }
      try {
        restore(record);
      } catch (RuntimeException e) {
        throw damaged("record " + records + " does not fit: " + e.getMessage(), e);
      }
      records++;
    }
  }

  /** A name may come before its inode. */
  private static void noteNames(Inodes inodes) {
    for (Inode one = inodes.table().after(0); one != null; one = inodes.table().after(one.id)) {
      if (one instanceof Directory directory) {
        inodes.noteNames(directory);
      }
    }
  }

  private SnapshotRecord next() throws IOException {
    try {
      int length = length();
      if (length <= 0 || length > MAX_RECORD_BYTES) {
        throw damaged("record " + records + " has no possible length", null);
      }
      byte[] bytes = in.readNBytes(length);
      if (bytes.length < length) {
        throw new EOFException();
      }
      return SnapshotRecord.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw damaged("record " + records + " cannot be read", e);
    } catch (EOFException e) {
      throw new IOException("the snapshot is cut off after " + records + " records", e);
    }
  }

  /** Reads the length of a record, a varint. */
  private int length() throws IOException {
    int length = 0;
    for (int shift = 0; shift < Integer.SIZE; shift += 7) {
      int octet = in.read();
      if (octet < 0) {
        throw new EOFException();
      }
      length |= (octet & 0x7F) << shift;
      if (octet < 0x80) {
        return length;
      }
    }
    return -1;
  }

  private static IOException damaged(String how, @Nullable Throwable e) {
    return new IOException("the snapshot is damaged: " + how, e);
  }

  private void restore(SnapshotRecord record) throws IOException {
    if (record.hasHeader() != (records == 0)) {
      throw damaged("record " + records + " is out of place", null);
    }
    switch (record.getRecordCase()) {
      case HEADER -> begin(record.getHeader());
      case INODE -> restore(record.getInode());
      case ENTRIES -> InodeRecords.restore(namespace, record.getEntries());
      default -> GlobalRecords.restore(namespace, record);
    }
  }

  private void begin(SnapshotHeader first) throws IOException {
    if (first.getClusterVersion() > ClusterVersion.LATEST) {
      throw new IOException(ClusterVersion.unknown(first.getClusterVersion()));
    }
    if (first.getVersion() < GlobalRecords.FIRST_VERSION
        || first.getVersion() > GlobalRecords.VERSION) {
      throw new IOException(
          "the snapshot has format version "
              + first.getVersion()
              + ", this program reads version "
              + GlobalRecords.VERSION);
    }
    header = first;
    namespace.restore(header);
  }

  private void restore(SnapshotInode record) throws IOException {
    if (record.getId() <= lastInode || record.getId() > header.getLastInode()) {
      throw damaged("inode " + record.getId() + " is out of place", null);
    }
    lastInode = record.getId();
    InodeRecords.restore(namespace, record);
  }

  private void checkBytes(SnapshotEnd end, int sum) throws IOException {
    if (end.getCrc32C() != sum || end.getRecords() != records) {
      throw damaged(
          String.format(
              "%d records with checksum %08x, of %d with %08x",
              records, sum, end.getRecords(), end.getCrc32C()),
          null);
    }
    if (in.read() >= 0) {
      throw damaged("something follows its end", null);
    }
  }

  private void checkState(SnapshotEnd end) throws IOException {
    if (namespace.inodes().count() != header.getInodes()
        || namespace.fingerprint() != end.getFingerprint()) {
      throw damaged("it does not give the state it was taken of", null);
    }
  }
}
