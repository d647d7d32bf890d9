package io.regionfs.memory.remote;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.proto.AskDigests;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Ping;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/** The calls by which a host finds out which of its pages of another host's region are outdated. */
final class RemoteChanges {
  private RemoteChanges() {}

  /** As {@link io.regionfs.memory.Region#changesSince}. */
  static WrittenRanges since(RemoteRegion region, long version) {
    HomeReply reply =
        region.untilAnswered(
            HomeCall.newBuilder().setStat(Ping.getDefaultInstance()).setChangesSince(version));
    if (reply.getVersion() == 0) {
      return WrittenRanges.UNKNOWN;
    }
    return new WrittenRanges(
        List.of(reply.getVersion()),
        reply.hasChanged() ? WrittenRanges.rangesOf(reply.getChanged()) : null);
  }

  /** As {@link io.regionfs.memory.Region#digests}. */
  static Optional<long[]> digests(RemoteRegion region, long offset, int pageBytes, BitSet pages) {
    AskDigests.Builder ask =
        AskDigests.newBuilder()
            .setOffset(offset)
            .setPageBytes(pageBytes)
            .setPages(ByteString.copyFrom(pages.toByteArray()));
    HomeReply reply;
    try {
      reply =
          region.untilAnswered(
              HomeCall.newBuilder().setDigests(ask), (long) pages.cardinality() * pageBytes);
    } catch (FsException e) {
      // A program that lends its memory makes none, and takes the call for a change.
      if (e.errno() == Errno.EOPNOTSUPP || e.errno() == Errno.EROFS) {
        return Optional.empty();
      }
      throw e;
    }
    long[] digests = new long[pages.length()];
    int page = pages.nextSetBit(0);
    for (int i = 0; i < reply.getDigestsCount() && page >= 0; i++) {
      digests[page] = reply.getDigests(i);
      page = pages.nextSetBit(page + 1);
    }
    return Optional.of(digests);
  }
}
