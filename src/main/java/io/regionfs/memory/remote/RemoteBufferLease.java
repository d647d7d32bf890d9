package io.regionfs.memory.remote;

import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.ReservedAhead;
import io.regionfs.proto.TakeWriteLease;
import io.regionfs.proto.WriteLeaseEnd;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A {@link BufferLease} at another host. Each call of the region names the lease. */
record RemoteBufferLease(RemoteRegion region) implements BufferLease {
  @Override
  public @Nullable RegionStat take(boolean withBackups) {
    TakeWriteLease.Builder ask = TakeWriteLease.newBuilder().setWithBackups(withBackups);
    var granted =
        region.untilAnswered(HomeCall.newBuilder().setTakeWriteLease(ask)).getWriteLease();
    return granted.hasBuffers() ? ProtoConversions.regionStat(granted.getBuffers()) : null;
  }

  @Override
  public Reserved reserve(List<Range> ranges) {
    HomeCall.Builder call = HomeCall.newBuilder().setReserveAhead(WrittenRanges.message(ranges));
    ReservedAhead reply =
        region.untilAnswered(call, ranges.stream().mapToLong(Range::length).sum()).getReserved();
    return new Reserved(
        WrittenRanges.rangesOf(reply.getHeld()), WrittenRanges.rangesOf(reply.getFresh()));
  }

  @Override
  public void giveBack(@Nullable Instant writtenAt) {
    WriteLeaseEnd.Builder end = WriteLeaseEnd.newBuilder();
    if (writtenAt != null) {
      end.setWrittenAt(ProtoConversions.time(writtenAt));
    }
    var _ = region.untilAnswered(HomeCall.newBuilder().setReturnWriteLease(end));
  }
}
