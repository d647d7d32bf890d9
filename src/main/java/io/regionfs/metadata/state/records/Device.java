package io.regionfs.metadata.state.records;

import io.regionfs.proto.Create;
import io.regionfs.proto.SnapshotInode;

/** A character or block device. Each host's kernel decides which device has these numbers. */
public final class Device extends Inode {
  private final int device;

  public Device(long id, Create create, int gid, int mode, long now) {
    super(id, create, gid, mode, now);
    device = create.getDevice();
  }

  public Device(SnapshotInode record) {
    super(record);
    device = record.getDevice();
  }

  @Override
  int device() {
    return device;
  }

  @Override
  void addTo(Fingerprint print) {
    super.addTo(print);
    print.add(device);
  }

  @Override
  public SnapshotInode.Builder record() {
    return super.record().setDevice(device);
  }
}
