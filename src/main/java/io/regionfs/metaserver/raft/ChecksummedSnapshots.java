package io.regionfs.metaserver.raft;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotWriter;
import io.regionfs.posix.DurableFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The engine's directory of snapshots. Each snapshot gets a checksum of what the engine records
 * about it: the last entry, the term and the voters. The engine would use these without a check.
 * The file with the state has its own checksum.
 */
final class ChecksummedSnapshots extends LocalSnapshotStorage {
  private static final Logger LOG = LoggerFactory.getLogger(ChecksummedSnapshots.class);

  /** The name of the file with the state, in a snapshot's directory. */
  static final String STATE = "state";

  private static final String SEAL = "seal";

  /** The engine's directory for an unfinished snapshot. */
  private static final String TEMPORARY = "temp";

  private final Path temporary;
  private final RaftOptions options;
  private volatile @Nullable CorruptLogException unreadable;

  ChecksummedSnapshots(Path directory, RaftOptions options) {
    super(directory.toString(), "", options);
    this.temporary = directory.resolve(TEMPORARY);
    this.options = options;
  }

  @Override
  @SuppressWarnings("NullAway") // the engine expects null after a failure
  public SnapshotWriter create(boolean fromEmpty) {
    if (fromEmpty && super.create(true) == null) {
      return null; // the files of an earlier attempt could not be removed
    }
    Writer writer = new Writer(temporary, this, options);
    return writer.init(null) ? writer : null;
  }

  /** The snapshot that {@link #open} could not open, or null. */
  @Nullable CorruptLogException unreadable() {
    return unreadable;
  }

  /**
   * Opens the last snapshot. If that fails, {@link #unreadable} reports it, because the engine
   * would continue as if there were no snapshot.
   */
  @Override
  @SuppressWarnings("NullAway") // the engine expects null if there is no snapshot
  public SnapshotReader open() {
    SnapshotReader reader = null;
    try {
      reader = super.open();
    } catch (RuntimeException e) {
      LOG.error("Could not open the snapshot beside {}", temporary, e);
    }
    if (reader == null && getLastSnapshotIndex() > 0) {
      unreadable =
          new CorruptLogException(
              temporary.resolveSibling(Snapshot.JRAFT_SNAPSHOT_PREFIX + getLastSnapshotIndex()),
              "the snapshot's list of files cannot be read");
    }
    return reader;
  }

  /**
   * @throws CorruptLogException if the engine's record of the snapshot is not what was written
   */
  static void check(SnapshotReader reader, SnapshotMeta meta) throws IOException {
    Path seal = Path.of(reader.getPath(), SEAL);
    byte[] bytes = Files.exists(seal) ? Files.readAllBytes(seal) : new byte[0];
    if (bytes.length != Integer.BYTES || ByteBuffer.wrap(bytes).getInt() != crc(meta)) {
      throw new CorruptLogException(
          Path.of(reader.getPath()), "the checksum of the snapshot's position is wrong");
    }
  }

  private static int crc(SnapshotMeta meta) {
    CRC32C crc = new CRC32C();
    crc.update(meta.toByteArray());
    return (int) crc.getValue();
  }

  private static final class Writer extends LocalSnapshotWriter {
    private final Path directory;

    Writer(Path directory, LocalSnapshotStorage storage, RaftOptions options) {
      super(directory.toString(), storage, options);
      this.directory = directory;
    }

    @Override
    public boolean saveMeta(SnapshotMeta meta) {
      // A snapshot from another replica already contains the checksum.
      if (!listFiles().contains(STATE)) {
        return super.saveMeta(meta);
      }
      try {
        byte[] seal = ByteBuffer.allocate(Integer.BYTES).putInt(crc(meta)).array();
        DurableFiles.replace(directory.resolve(SEAL), seal, true);
      } catch (IOException e) {
        LOG.error("Could not write to {}", directory, e);
        return false;
      }
      return addFile(SEAL, null) && super.saveMeta(meta);
    }

    @Override
    public void close(boolean keepDataOnError) throws IOException {
      // The engine writes files from other replicas, but does not sync them.
      Path state = directory.resolve(STATE);
      if (Files.exists(state)) {
        try (FileChannel channel = FileChannel.open(state, StandardOpenOption.WRITE)) {
          channel.force(true);
        }
      }
      super.close(keepDataOnError);
    }
  }
}
