package io.regionfs.data;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import java.util.List;
import java.util.Map;

/**
 * All regions of the cluster. Uses the memory of this host for its own regions, and the fabric for
 * the others.
 */
public final class RoutedRegions implements Regions {
  private final NodeId self;
  private final Regions local;
  private final Regions remote;

  /** The caller closes {@code local} and {@code remote}. */
  public RoutedRegions(NodeId self, Regions local, Regions remote) {
    this.self = self;
    this.local = local;
    this.remote = remote;
  }

  private Regions of(NodeId home) {
    return home.equals(self) ? local : remote;
  }

  @Override
  @MustBeClosed
  public Region open(InodeId inode, NodeId home, boolean mayBeNew) {
    return of(home).open(inode, home, mayBeNew);
  }

  @Override
  public RegionStat stat(InodeId inode, NodeId home) {
    return of(home).stat(inode, home);
  }

  @Override
  public Map<InodeId, byte[]> readSmall(List<InodeId> files, NodeId home) {
    return of(home).readSmall(files, home);
  }

  @Override
  public void drop(InodeId inode, NodeId home) {
    of(home).drop(inode, home);
  }

  @Override
  public void replaceLost(InodeId inode, NodeId copy) {
    of(copy).replaceLost(inode, copy);
  }

  @Override
  public void keepCopies(InodeId inode, NodeId home, int wanted) {
    of(home).keepCopies(inode, home, wanted);
  }

  @Override
  public void end(InodeId inode) {
    local.end(inode);
  }

  @Override
  public void move(InodeId inode, NodeId from, NodeId to) {
    remote.move(inode, from, to);
  }

  @Override
  public boolean isUsedByKernel(InodeId inode) {
    return local.isUsedByKernel(inode);
  }

  @Override
  public boolean hasRoomToGrow() {
    return local.hasRoomToGrow();
  }

  @Override
  public boolean hasRoom() {
    return local.hasRoom();
  }

  /** Returns registered memory, which local and remote regions accept. */
  @Override
  @MustBeClosed
  public TransferBuffer newBuffer(int bytes) {
    return remote.newBuffer(bytes);
  }

  /** Does nothing: the caller of the constructor closes both. */
  @Override
  public void close() {}
}
