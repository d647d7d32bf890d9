package io.regionfs.memory;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.ClusterNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The regions of the cluster as one node reaches them, whether their home is this host or another.
 */
public interface Regions extends AutoCloseable {
  /** In place of a layout's version, for what does not depend on the layout. */
  long ANY_LAYOUT = Long.MAX_VALUE;

  /**
   * @param mayBeNew whether the region may never have been written. If so, and the home does not
   *     have the region, the home creates it before this method returns. Otherwise a missing region
   *     is lost: EIO, here or at the first use.
   */
  @MustBeClosed
  Region open(InodeId inode, NodeId home, boolean mayBeNew);

  /**
   * The same for a caller that knows this version of the file's layout. After a {@link #fence} with
   * a later one, operations fail with {@link io.regionfs.base.model.NotPrimaryException}.
   */
  @MustBeClosed
  default Region open(InodeId inode, NodeId home, boolean mayBeNew, long layoutVersion) {
    return open(inode, home, mayBeNew);
  }

  /** The same for the holder of a {@link BufferLease}, or a host that is about to ask for it. */
  @MustBeClosed
  default Region openUnderLease(InodeId inode, NodeId home, long layoutVersion, long lease) {
    throw new FsException(Errno.EOPNOTSUPP, "no writes are buffered here");
  }

  /**
   * Ends all use of a region under older versions of its file's layout. A backup needs no fence.
   *
   * @return the free memory of the host; 0 while it is being drained
   * @throws FsException ESTALE if another caller has fenced it with this version; EBUSY if it is
   *     passed through
   */
  default long fence(InodeId inode, NodeId host, long layoutVersion) {
    throw new FsException(Errno.EOPNOTSUPP, "regions are not fenced here");
  }

  /**
   * Opens an empty replica of a part that this version of the file's layout is to have. When the
   * layout has that version, the host takes its role there, or frees the replica. {@link
   * #replaceLost} makes it look at once.
   *
   * @throws FsException ENOSPC if the host has no room for so many bytes; EBUSY if it has other
   *     bytes of the file; ESTALE if the layout has this version already
   */
  @MustBeClosed
  default Region beginPart(InodeId inode, NodeId host, long layoutVersion, long bytes) {
    throw new FsException(Errno.EOPNOTSUPP, "files do not spill over here");
  }

  /**
   * Keeps a host from taking the writer of such a replica for dead, which it does after a minute.
   * ESTALE if it has freed the replica.
   */
  default void renewPart(InodeId inode, NodeId host, long layoutVersion) {
    throw new FsException(Errno.EOPNOTSUPP, "files do not spill over here");
  }

  /** Takes the result of {@link #copyOrigin} to the metadata service. */
  @FunctionalInterface
  interface CopyCommit {
    void accept(Layout filled, long allocatedBytes);
  }

  /**
   * Copies exactly this version of an origin's file into the memory of hosts that have room. They
   * keep the bytes if the commit gives the file's layout its next version, and free them otherwise.
   *
   * @param size how many of the first bytes are copied
   * @param replicas on how many hosts each part should be
   * @throws FsException ENOSPC; ESTALE if the version is gone; EAGAIN if a host has failed or has
   *     fenced the attempt
   */
  default void copyOrigin(Attributes file, long size, int replicas, CopyCommit commit) {
    throw new FsException(Errno.EOPNOTSUPP, "the files of caches are not copied here");
  }

  /** As {@link #open(InodeId, NodeId, boolean)}, for all parts of a file. */
  @MustBeClosed
  default Region open(InodeId inode, Layout layout, boolean mayBeNew) {
    return open(inode, onlyPrimary(layout), mayBeNew);
  }

  /**
   * Opens a sealed file that is not empty, for reading. Its {@link Region#passThrough} may succeed
   * although its home is another host.
   */
  @MustBeClosed
  default Region openSealed(Attributes file) {
    return open(file.inode(), file.layout(), false);
  }

  /**
   * Counts a program's open of a sealed file. {@link #openSealed} cannot: opens share a region, and
   * one that the page cache serves needs none.
   */
  default void countSealedOpen(Attributes file) {}

  /** Whether {@link #openSealed} reads through a {@link SealedCache}. */
  default boolean cachesSealed() {
    return false;
  }

  /**
   * Tells a host that a sealed file seems lost. Returns whether the host has a whole cached copy of
   * it, and so is going to become its home.
   */
  default boolean askToRestore(InodeId inode, NodeId host) {
    return false;
  }

  private static NodeId onlyPrimary(Layout layout) {
    if (layout.hasSeveralParts()) {
      throw new FsException(Errno.EOPNOTSUPP, "files of several parts cannot be used here");
    }
    return layout.home();
  }

  /**
   * Asks a primary which of its backups have exactly its bytes.
   *
   * @return their numbers, by their hosts
   */
  default Map<NodeId, Long> equalBackups(InodeId inode, NodeId primary) {
    return Map.of();
  }

  /**
   * Opens such a backup for reading. The result holds nothing that has to be closed. Its reads fail
   * soon if the host is silent.
   */
  default Region readBackup(InodeId inode, NodeId host, long number) {
    throw new FsException(Errno.EOPNOTSUPP, "backups are not read here");
  }

  /** Size and times from the home, without opening. */
  RegionStat stat(InodeId inode, NodeId home);

  /**
   * The same, but not from a host that a backup may have replaced. That one refuses with EAGAIN.
   */
  default RegionStat confirmedStat(InodeId inode, NodeId home) {
    return stat(inode, home); // other hosts give no other
  }

  /** The same, with the memory and the times of all parts. */
  default RegionStat stat(InodeId inode, Layout layout) {
    return stat(inode, onlyPrimary(layout));
  }

  /** The holder of the region's {@link BufferLease}, which stays; else {@link NodeId#NONE}. */
  default NodeId bufferingHost(InodeId inode, NodeId home) {
    return NodeId.NONE;
  }

  /** Whether the home knows that the file has no bytes. It may not have made its region yet. */
  default boolean isEmpty(InodeId inode, NodeId home) {
    return stat(inode, home).size() == 0;
  }

  /**
   * Reads small files as a whole in one call. Nobody must have them open for writing.
   *
   * @return the bytes of each file, without those files that have to be read normally
   */
  default Map<InodeId, byte[]> readSmall(List<InodeId> files, NodeId home) {
    return Map.of();
  }

  /**
   * Tells another host that files of which it is the home are open here. For the next seconds it
   * writes back what its programs store into their mappings.
   *
   * @param files none, while opening: the host writes back all its mappings once
   * @param opening whether to wait until the earlier stores are written back. Otherwise the call is
   *     made only once, and may be lost
   */
  default void borrow(List<InodeId> files, NodeId home, boolean opening) {}

  /**
   * Tells the home that the inode no longer exists, so that it frees the memory. Best effort: the
   * home also learns this from the metadata service.
   */
  void drop(InodeId inode, NodeId home);

  /**
   * Frees the bytes of a region whose home is this host, although hosts may still have the file
   * open. These hosts cannot create the region again.
   */
  default void end(InodeId inode) {}

  /**
   * Tells a host with a copy that the home says it does not have the region. If that is so, the
   * host becomes the home before this method returns. The home itself checks its role.
   */
  default void replaceLost(InodeId inode, NodeId copy) {}

  /**
   * Has the home of a region keep its bytes on several hosts. Returns when everything that is
   * written from now on has as many copies, if there are hosts with room. What the region has
   * already is copied in the background.
   *
   * @param wanted on how many hosts, the home included
   */
  default void keepCopies(InodeId inode, NodeId home, int wanted) {}

  /** The same for each part of a file. */
  default void keepCopies(InodeId inode, Layout layout, int wanted) {
    keepCopies(inode, onlyPrimary(layout), wanted);
  }

  /**
   * Moves a region to another home. Returns when it is there.
   *
   * @throws io.regionfs.base.model.FsException what hinders the new home; EINTR if interrupted, and
   *     the region may move all the same
   */
  default void move(InodeId inode, NodeId from, NodeId to) {
    throw new FsException(Errno.EOPNOTSUPP, "regions do not move");
  }

  /**
   * Whether this host has so much memory left that a file can probably grow here. If not, the file
   * may have to move while it is written.
   */
  default boolean hasRoomToGrow() {
    return true;
  }

  /** Whether this host lacks so many bytes, while the cluster has them. */
  default boolean fitsOnlyWithOtherHosts(long bytes) {
    return false;
  }

  /** Moves files away from this host until so many bytes are free. Returns whether they are. */
  default boolean makeRoomHere(long bytes) {
    return false;
  }

  /** The bytes of this host's largest regions that the kernel does not use, the largest first. */
  default List<Map.Entry<InodeId, Long>> largestMovable(int most) {
    return List.of();
  }

  /**
   * Calls a host once for its present figures; null if it does not answer. An interrupt stays
   * pending.
   *
   * @param host is returned if it cannot tell
   * @param afterRemovals see {@link HostSurvey#awaitRemovals}
   */
  default @Nullable ClusterNode askLoad(ClusterNode host, boolean afterRemovals) {
    return host;
  }

  /** The memory that this host offers and that no file uses. */
  default long freeBytes() {
    return Long.MAX_VALUE;
  }

  /**
   * Whether this host has so little memory left that an ordinary file can use it up, while another
   * host may take the rest, or files could be evicted.
   */
  default boolean isSoonOutgrown() {
    return false;
  }

  /** Whether any program of this host has the file open or mapped by passthrough. */
  default boolean isUsedByKernel(InodeId inode) {
    return false;
  }

  /** Whether this host lends memory and has enough left for a new file. */
  default boolean hasRoom() {
    return true;
  }

  /**
   * Whether a host has enough memory left for a new file. The last sixteenth is for files to grow
   * that it has already.
   */
  static boolean hasRoom(long lentBytes, long usedBytes) {
    return lentBytes - usedBytes > lentBytes / 16;
  }

  /**
   * Returns when nothing that interrupted operations have sent can reach a home any more. That
   * takes up to 15 s if the home is silent. An interrupt stays pending.
   */
  default void awaitFences() {}

  /** How long an operation waits for other hosts; null: as long as they are alive. */
  default @Nullable Duration timeout() {
    return null;
  }

  /** A buffer for {@link Region#read} and {@link Region#write}. */
  @MustBeClosed
  TransferBuffer newBuffer(int bytes);

  /** How many bytes of such buffers can stay registered. Further ones are slower. */
  default long lockableBufferBytes() {
    return Long.MAX_VALUE;
  }

  @Override
  void close();

  /**
   * The old word if a host has made a change that an earlier process has sent it, also if the file
   * has moved since. ECONNRESET if that cannot be known.
   */
  default OptionalLong findWordChange(InodeId inode, NodeId host, AppendOutcomeQuery query) {
    throw new FsException(Errno.ECONNRESET, "it is not known whether a word was changed");
  }
}
