package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.proto.Create;
import io.regionfs.proto.SnapshotInode;

/** A symbolic link. Its size is the length of its target. */
public final class Symlink extends Inode {
  private final ByteString target;

  public Symlink(long id, Create create, int gid, int mode, long now) {
    super(id, create, gid, mode, now);
    target = create.getTarget();
  }

  public Symlink(SnapshotInode record) {
    super(record);
    target = record.getTarget();
  }

  @Override
  public ByteString target() {
    return target;
  }

  @Override
  public long shownSize() {
    return target.size();
  }

  @Override
  public SnapshotInode.Builder record() {
    return super.record().setTarget(target);
  }
}
