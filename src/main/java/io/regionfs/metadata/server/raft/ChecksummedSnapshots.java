package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotWriter;
import io.regionfs.base.posix.DurableFiles;
import io.regionfs.metadata.state.MetaReplicaState;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The engine's directory of snapshots. Each snapshot gets a checksum of what the engine records
 * about it: the last entry, the term and the voters. The engine would use these without a check.
 * The file with the state has its own checksum.
 *
 * <p>A snapshot from the leader replaces the last one only if both checksums are right. The leader
 * checks a snapshot that it sends too, so that it can write a new one.
 */
final class ChecksummedSnapshots extends LocalSnapshotStorage {
  private static final Logger LOG = LoggerFactory.getLogger(ChecksummedSnapshots.class);

  /** The name of the file with the state, in a snapshot's directory. */
  static final String STATE = "state";

  private static final String SEAL = "seal";
  private static final String WRONG_SEAL = "the checksum of the snapshot's position is wrong";

  /** The engine's directory for an unfinished snapshot. */
  private static final String TEMPORARY = "temp";

  private final Path temporary;
  private final RaftOptions options;
  private volatile @Nullable CorruptLogException unreadable;
  private final AtomicBoolean openedSinceCheck = new AtomicBoolean();
  private volatile long damagedIndex = -1;
  private volatile boolean fetching;

  /** The index of the snapshot that is, or was last, fetched from a leader. */
  private volatile long fetchedIndex;

  private volatile String refusal = "";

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
    Writer writer = new Writer();
    return writer.init(null) ? writer : null;
  }

  @Override
  @SuppressWarnings("NullAway") // the engine expects null after a failure
  public SnapshotCopier startToCopyFrom(String uri, SnapshotCopierOptions copying) {
    Copier copier = new Copier();
    copier.setStorage(this);
    if (!copier.init(PeerNames.escaped(uri), copying)) {
      refusal = "cannot fetch the leader's snapshot from " + uri + ": check the network";
      return null;
    }
    fetching = true;
    copier.start();
    return copier;
  }

  boolean isFetching() {
    return fetching;
  }

  /** The size of the last snapshot; 0 if there is none. */
  long lastBytes() {
    return directory(getLastSnapshotIndex()).resolve(STATE).toFile().length();
  }

  long unfinishedBytes() {
    return temporary.resolve(STATE).toFile().length();
  }

  private Path directory(long index) {
    return temporary.resolveSibling(Snapshot.JRAFT_SNAPSHOT_PREFIX + index);
  }

  /** Why the leader's snapshot was not taken over; empty if nothing was refused. */
  String refusal() {
    return refusal;
  }

  /** The replica has applied further entries, so it does not need a snapshot that it refused. */
  void onProgress() {
    refusal = "";
  }

  /** Whether {@link #checkIfOpened} has found the last snapshot damaged. */
  boolean isDamaged() {
    return damagedIndex == getLastSnapshotIndex();
  }

  /** Reads the whole last snapshot if the engine has opened it since, as it does to send it. */
  void checkIfOpened() {
    long index = getLastSnapshotIndex();
    if (!openedSinceCheck.getAndSet(false) || index == 0 || isDamaged()) {
      return;
    }
    try (SnapshotReader reader = super.open()) {
      if (reader == null) {
        throw new IOException("its list of files cannot be read");
      }
      check(Path.of(reader.getPath()), reader.load());
    } catch (IOException e) {
      LOG.warn("A new snapshot will replace {}: {}", directory(index), e.getMessage());
      damagedIndex = index;
    }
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
    openedSinceCheck.set(true);
    SnapshotReader reader = null;
    try {
      reader = super.open();
    } catch (RuntimeException e) {
      LOG.error("Could not open the snapshot beside {}", temporary, e);
    }
    if (reader == null && getLastSnapshotIndex() > 0) {
      unreadable =
          new CorruptLogException(
              directory(getLastSnapshotIndex()), "the snapshot's list of files cannot be read");
    }
    return reader;
  }

  /**
   * @throws CorruptLogException if the engine's record of the snapshot is not what was written
   */
  static void checkSeal(Path directory, SnapshotMeta meta) throws IOException {
    if (!isSealed(directory, meta)) {
      throw new CorruptLogException(directory, WRONG_SEAL);
    }
  }

  private static boolean isSealed(Path directory, SnapshotMeta meta) throws IOException {
    Path seal = directory.resolve(SEAL);
    byte[] bytes = Files.exists(seal) ? Files.readAllBytes(seal) : new byte[0];
    return bytes.length == Integer.BYTES && ByteBuffer.wrap(bytes).getInt() == crc(meta);
  }

  private static void check(Path directory, @Nullable SnapshotMeta meta) throws IOException {
    if (meta == null || !isSealed(directory, meta)) {
      throw new IOException(WRONG_SEAL);
    }
    try (InputStream state = Files.newInputStream(directory.resolve(STATE))) {
      MetaReplicaState.checkSnapshot(state);
    }
  }

  private static int crc(SnapshotMeta meta) {
    CRC32C crc = new CRC32C();
    crc.update(meta.toByteArray());
    return (int) crc.getValue();
  }

  private final class Copier extends LocalSnapshotCopier {
    /**
     * The engine ignores a failure to store the copy. It would load the former snapshot, and take
     * that state for the leader's.
     */
    @Override
    @SuppressWarnings("NullAway") // the engine expects null after a failure
    public SnapshotReader getReader() {
      fetching = false;
      SnapshotReader reader = super.getReader();
      if (reader == null) {
        return null;
      }
      // The engine never closes this reader, and so would never delete the snapshot. The files stay
      // until there is a later snapshot, and loading needs only their path.
      reader.shutdown();
      return isOk() && getLastSnapshotIndex() == fetchedIndex ? reader : null;
    }
  }

  private final class Writer extends LocalSnapshotWriter {
    /** Null for a snapshot that this replica takes. */
    private @Nullable SnapshotMeta fetched;

    Writer() {
      super(temporary.toString(), ChecksummedSnapshots.this, options);
    }

    @Override
    public boolean saveMeta(SnapshotMeta meta) {
      // A snapshot from another replica already contains the checksum.
      if (!listFiles().contains(STATE)) {
        fetched = meta;
        fetchedIndex = meta.getLastIncludedIndex();
        return super.saveMeta(meta);
      }
      try {
        byte[] seal = ByteBuffer.allocate(Integer.BYTES).putInt(crc(meta)).array();
        DurableFiles.replace(temporary.resolve(SEAL), seal, true);
      } catch (IOException e) {
        LOG.error("Could not write to {}", temporary, e);
        return false;
      }
      return addFile(SEAL, null) && super.saveMeta(meta);
    }

    @Override
    public void close(boolean keepDataOnError) throws IOException {
      if (fetched != null && isOk()) {
        try {
          sync(STATE);
          sync(SEAL);
          check(temporary, fetched);
        } catch (IOException e) {
          String why = "fetches the leader's snapshot again: " + e.getMessage();
          if (!why.equals(refusal)) {
            LOG.warn("This replica {}", why);
          }
          refusal = why;
          setError(RaftError.EINVAL, "%s", why);
        }
      }
      super.close(keepDataOnError);
    }

    /** The engine ignores errors when it flushes a fetched file. */
    private void sync(String name) throws IOException {
      try (FileChannel file = FileChannel.open(temporary.resolve(name), StandardOpenOption.WRITE)) {
        file.force(true);
      }
    }
  }
}
