package io.regionfs.memory.server;

import com.google.errorprone.annotations.CheckReturnValue;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.WrittenRanges;
import io.regionfs.memory.replication.Backup;
import io.regionfs.memory.replication.PrimaryReplica;
import io.regionfs.memory.replication.WriteLeaseHolder;
import io.regionfs.memory.store.AllowanceCheck;
import io.regionfs.memory.store.BounceBuffers;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.keys.ExposedRange;
import io.regionfs.memory.store.slots.SlotTable;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.proto.AllowancesChecked;
import io.regionfs.proto.AppendReply;
import io.regionfs.proto.Attached;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.CopyAdopted;
import io.regionfs.proto.Exposures;
import io.regionfs.proto.Fenced;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.NotPrimary;
import io.regionfs.proto.Ping;
import io.regionfs.proto.RegionReport;
import io.regionfs.proto.Reply;
import io.regionfs.proto.ReservedAhead;
import io.regionfs.proto.SizeSwap;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.proto.WriteLease;
import io.regionfs.proto.WriteLeaseEnd;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The answers of a home as messages. */
@CheckReturnValue
final class HomeReplies {
  static final Reply DONE = Reply.getDefaultInstance();

  static final Reply UNWRITTEN =
      reply(HomeReply.newBuilder().setUnwritten(Ping.getDefaultInstance()));

  private HomeReplies() {}

  static Reply failure(FsException e) {
    Reply refusal = ErrorReplies.of(e);
    return e instanceof NotPrimaryException moved
        ? refusal.toBuilder()
            .setNotPrimary(
                NotPrimary.newBuilder()
                    .setInode(moved.inode().value())
                    .setVersion(moved.version())
                    .setOnArrival(moved.isOnArrival()))
            .build()
        : refusal;
  }

  /**
   * @param slot where the calling host reaches the region's slot
   * @param swaps whether the calling host swaps the size word itself
   */
  static Reply attached(
      LentRegion region, InodeId inode, SlotTable.Place slot, boolean swaps, long generation) {
    Attached attached =
        Attached.newBuilder()
            .setSlotAddress(slot.address())
            .setSlotKey(slot.key())
            .setGeneration(generation)
            .setRegion(region.id())
            .setTakesMasks(true)
            .setHasCards(true)
            .setStat(ProtoConversions.settle(inode, region.stat()))
            .setSizeSwap(swaps ? SizeSwap.SIZE_SWAP_ONE_SIDED : SizeSwap.SIZE_SWAP_BY_CALL)
            .build();
    return reply(HomeReply.newBuilder().setAttached(attached));
  }

  /**
   * @param exposures has the region and the round
   */
  static Reply exposed(Exposures.Builder exposures, LentRegion.Exposed exposed, boolean mayWrite) {
    exposures.setCoveredTo(exposed.coveredTo()).setLoan(exposed.loan());
    for (ExposedRange exposure : exposed.exposures()) {
      exposures
          .addExposuresBuilder()
          .setOffset(exposure.offset())
          .setLength(exposure.length())
          .setAddress(exposure.remoteAddress())
          .setKey(exposure.remoteKey())
          .setWritable(mayWrite && exposure.writable());
    }
    return reply(HomeReply.newBuilder().setExposures(exposures));
  }

  /** Nothing is exposed for writing, because other hosts have copies. */
  static Reply writtenHere(LentRegion region) {
    return reply(
        HomeReply.newBuilder()
            .setExposures(Exposures.newBuilder().setWrittenByHome(true).setRegion(region.id())));
  }

  static Reply stat(LentRegion region, InodeId inode, long changesSince) {
    boolean direct = region.slot().isDirect(); // first: values from after the end of it are final
    HomeReply.Builder stat =
        HomeReply.newBuilder().setStat(ProtoConversions.settle(inode, region.stat()));
    WrittenRanges writtenRanges =
        changesSince == 0 ? WrittenRanges.UNKNOWN : region.changesSince(changesSince);
    writtenRanges.version().forEach(stat::setVersion);
    if (writtenRanges.ranges() != null) {
      stat.setChanged(WrittenRanges.message(writtenRanges.ranges()));
    }
    stat.setBufferingNode(BufferLease.holderOf(region.slot().bufferLease()).value());
    return reply(stat.setDirect(direct).setStatSizeWord(region.slot().sizeWord().get()));
  }

  static Reply cards(@Nullable CardTableLayout cards) {
    HomeReply.Builder home = HomeReply.newBuilder();
    if (cards != null) {
      home.getCardsBuilder().setAddress(cards.address()).setKey(cards.key());
    }
    return reply(home);
  }

  static Reply digests(BitSet pages, long[] digests) {
    HomeReply.Builder home = HomeReply.newBuilder();
    pages.stream().forEach(page -> home.addDigests(digests[page]));
    return reply(home);
  }

  static Reply cache(CacheReply answer) {
    return reply(HomeReply.newBuilder().setCache(answer));
  }

  static Reply takingOver(TakeOverProgress progress) {
    return reply(HomeReply.newBuilder().setTakeOver(progress));
  }

  static Reply compared(CopiesChecked checked) {
    return reply(HomeReply.newBuilder().setCopiesChecked(checked));
  }

  static Reply writeLease(WriteLeaseHolder.Grant grant) {
    WriteLease.Builder lease = WriteLease.newBuilder().setExclusive(grant.exclusive());
    for (Backup copy : grant.backups()) {
      lease.addCopiesBuilder().setNode(copy.host().value()).setNumber(copy.number());
    }
    return reply(HomeReply.newBuilder().setWriteLease(lease));
  }

  /**
   * @param granted null: the lease is refused
   */
  static Reply buffering(InodeId inode, @Nullable RegionStat granted) {
    WriteLease.Builder lease = WriteLease.newBuilder();
    if (granted != null) {
      lease.setBuffers(ProtoConversions.settle(inode, granted));
    }
    return reply(HomeReply.newBuilder().setWriteLease(lease));
  }

  static Reply reservedAhead(BufferLease.Reserved reserved) {
    return reply(
        HomeReply.newBuilder()
            .setReserved(
                ReservedAhead.newBuilder()
                    .setHeld(WrittenRanges.message(reserved.held()))
                    .setFresh(WrittenRanges.message(reserved.fresh()))));
  }

  static Reply writeLeaseEnd(WriteLeaseEnd end) {
    return reply(HomeReply.newBuilder().setWriteLeaseEnd(end));
  }

  static Reply files(FileBytesList.Builder files) {
    return reply(HomeReply.newBuilder().setFiles(files));
  }

  static Reply checked(AllowanceCheck check) {
    return reply(
        HomeReply.newBuilder()
            .setAllowancesChecked(
                AllowancesChecked.newBuilder()
                    .setFiles(check.files())
                    .setDifferent(check.different())));
  }

  static Reply missing(List<Long> inodes, List<Long> unusedCopies) {
    return reply(
        HomeReply.newBuilder()
            .setMissing(InodeList.newBuilder().addAllInodes(inodes))
            .addAllUnusedCopies(unusedCopies));
  }

  static Reply remaining(List<InodeId> files) {
    InodeList.Builder list = InodeList.newBuilder();
    files.forEach(file -> list.addInodes(file.value()));
    return reply(HomeReply.newBuilder().setRemaining(list));
  }

  static Reply adopted(CopyAdopted copy) {
    return reply(HomeReply.newBuilder().setCopyAdopted(copy));
  }

  static Reply offset(long offset) {
    return reply(HomeReply.newBuilder().setOffset(offset));
  }

  static Reply sizeWord(long word) {
    return reply(HomeReply.newBuilder().setSizeWord(word));
  }

  static Reply fenced(long freeBytes) {
    return reply(HomeReply.newBuilder().setFenced(Fenced.newBuilder().setFreeBytes(freeBytes)));
  }

  static Reply introduced(long appendRecords) {
    return reply(HomeReply.newBuilder().setAppendRecords(appendRecords));
  }

  /**
   * @param knownNanos as {@link io.regionfs.memory.store.AppendLog#reachNanos}
   */
  static Reply noAppend(long knownNanos) {
    return reply(HomeReply.newBuilder().setKnownNanos(knownNanos));
  }

  static Reply append(long offset) {
    return reply(HomeReply.newBuilder().setAppend(AppendReply.newBuilder().setOffset(offset)));
  }

  /**
   * @param token 0: nothing was reserved, because the region is direct
   */
  static Reply reserved(LentRegion region, long offset, long token) {
    return reply(
        HomeReply.newBuilder()
            .setAppend(
                AppendReply.newBuilder()
                    .setOffset(offset)
                    .setToken(token)
                    .setRegion(region.id())
                    .setBroken(region.appendTurn().isBroken())
                    .setLeastLayout(region.slot().leastLayout())));
  }

  static Reply stored(long offset, long sizeWord, boolean hadMemory) {
    AppendReply.Builder stored =
        AppendReply.newBuilder().setOffset(offset).setSizeWord(sizeWord).setHadMemory(hadMemory);
    return reply(HomeReply.newBuilder().setAppend(stored));
  }

  static Reply staged(BounceBuffers.Stage stage) {
    return reply(HomeReply.newBuilder().setStaged(stage.place()));
  }

  static Reply report(LentRegion region, long generation) {
    RegionStat stat = region.stat();
    RegionReport.Builder report =
        RegionReport.newBuilder()
            .setSize(stat.size())
            .setAllocatedBytes(stat.allocatedBytes())
            .setExposures(region.exposureCount())
            .setPinnedBytes(region.pinnedBytes())
            .setDirect(region.slot().isDirect())
            .setGeneration(generation);
    PrimaryReplica copied = PrimaryReplica.of(region);
    if (copied != null) {
      for (Backup copy : copied.backups()) {
        report
            .addCopiesBuilder()
            .setNode(copy.host().value())
            .setComplete(copy.isFilled())
            .setCopied(copy.copiedBytes());
      }
    }
    return reply(HomeReply.newBuilder().setReport(report));
  }

  private static Reply reply(HomeReply.Builder home) {
    return Reply.newBuilder().setHome(home).build();
  }
}
