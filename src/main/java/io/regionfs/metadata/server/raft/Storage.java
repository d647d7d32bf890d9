package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.JRaftServiceFactory;
import com.alipay.sofa.jraft.entity.codec.LogEntryCodecFactory;
import com.alipay.sofa.jraft.entity.codec.v2.LogEntryV2CodecFactory;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import com.alipay.sofa.jraft.storage.SnapshotStorage;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A replica's directory ({@link LogDirectory}), opened for one {@link Engine}, which closes the log
 * in it.
 */
final class Storage implements JRaftServiceFactory {
  private final Path directory;
  private final LogFiles log;
  private final VoteFile vote;
  private final ChecksummedSnapshots snapshots;

  private Storage(Path directory, LogFiles log, VoteFile vote, ChecksummedSnapshots snapshots) {
    this.directory = directory;
    this.log = log;
    this.vote = vote;
    this.snapshots = snapshots;
  }

  /**
   * @throws CorruptLogException if something in the directory is damaged
   * @throws IOException if the directory belongs to another replica or cannot be used
   */
  static Storage open(io.regionfs.metadata.server.raft.RaftOptions options, RaftOptions engine)
      throws IOException {
    Path directory = options.directory();
    LogDirectory.claim(directory, options.clusterId(), options.id());
    LogDirectory.checkParts(directory);
    Path voteFile = directory.resolve(LogDirectory.VOTE);
    boolean voted = Files.exists(voteFile);
    VoteFile vote = new VoteFile(voteFile, options.fsync());
    LogEnd end = LogEnd.open(directory.resolve(LogDirectory.END));
    LogFiles log;
    try {
      log = LogFiles.open(directory.resolve(LogDirectory.LOG), engine, options.group(), end);
    } catch (IOException e) {
      end.close();
      throw e;
    }
    if (!voted && !log.isEmpty()) {
      log.shutdown();
      throw new CorruptLogException(voteFile, "the last vote is missing");
    }
    Path snapshots = directory.resolve(LogDirectory.SNAPSHOTS);
    if (log.getFirstLogIndex() > 1 && !hasSnapshot(snapshots)) {
      long first = log.getFirstLogIndex();
      log.shutdown();
      throw new CorruptLogException(
          snapshots, "the snapshot is missing that the log goes on from with entry " + first);
    }
    return new Storage(directory, log, vote, new ChecksummedSnapshots(snapshots, engine));
  }

  private static boolean hasSnapshot(Path snapshots) throws IOException {
    if (!Files.isDirectory(snapshots)) {
      return false;
    }
    try (DirectoryStream<Path> found =
        Files.newDirectoryStream(snapshots, Snapshot.JRAFT_SNAPSHOT_PREFIX + "*")) {
      return found.iterator().hasNext();
    }
  }

  /**
   * The snapshot that the engine could not open, or null. The engine does not report this itself.
   */
  @Nullable IOException unreadable() {
    return snapshots.unreadable();
  }

  /** Closes the log if no engine was started that would close it. */
  void close() {
    log.shutdown();
  }

  ChecksummedSnapshots snapshots() {
    return snapshots;
  }

  EntrySizes entrySizes() {
    return log.sizes();
  }

  Path snapshotDirectory() {
    return directory.resolve(LogDirectory.SNAPSHOTS);
  }

  @Override
  public LogStorage createLogStorage(String uri, RaftOptions options) {
    return log;
  }

  @Override
  public SnapshotStorage createSnapshotStorage(NodeOptions options) {
    return snapshots;
  }

  @Override
  public RaftMetaStorage createRaftMetaStorage(String uri, RaftOptions options) {
    return vote;
  }

  @Override
  public LogEntryCodecFactory createLogEntryCodecFactory() {
    return LogEntryV2CodecFactory.getInstance();
  }
}
