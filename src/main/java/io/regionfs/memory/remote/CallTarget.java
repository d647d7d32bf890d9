package io.regionfs.memory.remote;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.Regions;
import io.regionfs.proto.HomeCall;

/**
 * What a call to a home is about.
 *
 * @param copy the number of a copy; 0: the region itself
 * @param writeLease the number of the {@link WriteLease} of which the call is a part; 0: of none
 * @param layoutVersion of the file's layout as the caller knows it, or {@link Regions#ANY_LAYOUT}
 * @param bufferLease the number of the {@link BufferLease} that the caller holds
 */
record CallTarget(InodeId inode, long copy, long writeLease, long layoutVersion, long bufferLease) {
  CallTarget(InodeId inode, long copy, long writeLease) {
    this(inode, copy, writeLease, Regions.ANY_LAYOUT, BufferLease.NONE);
  }

  HomeCall.Builder call() {
    return complete(HomeCall.newBuilder());
  }

  /** A trim names no layout, so that no fence keeps a host from giving memory back. */
  HomeCall.Builder complete(HomeCall.Builder call) {
    if (layoutVersion != Regions.ANY_LAYOUT && !call.hasTrim()) {
      call.setLayoutVersion(layoutVersion);
    }
    return call.setInode(inode.value())
        .setCopy(copy)
        .setWriteLease(writeLease)
        .setBufferLease(bufferLease);
  }
}
