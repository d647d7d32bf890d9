package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.LockRanges;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.RequestRecords;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Has the metadata service keep exactly those opens and locks of an earlier process that the kernel
 * still has.
 */
final class InheritedOpens {
  /** Of files and of locks in one call. With the locks of one more file, they fit into it. */
  private static final int MOST_AT_ONCE = 8_000;

  private final MountRecords records;

  InheritedOpens(MountRecords records) {
    this.records = records;
  }

  /** Those that are open, and those that a request may still open. */
  Set<InodeId> files() {
    Set<InodeId> files = new HashSet<>(records.requests().newInodes());
    records.handles().files().forEach(file -> files.add(file.inode()));
    return files;
  }

  /** Ends nothing, and opens the files that were open under leases, which a join ends. */
  Resumption keepingAll() {
    return Resumption.newBuilder()
        .addAllFiles(files().stream().map(InodeId::value).limit(10L * MOST_AT_ONCE).toList())
        .build();
  }

  /** Finds out what became of the commands that the service may have got. */
  void resolveCommands(MetadataClient metadata) throws IOException {
    records
        .requests()
        .resolveSent((client, sequence) -> {
          Reply reply = metadata.outcomeOf(client, sequence);
          if (reply == null) {
            return RequestRecords.Outcome.UNKNOWN;
          }
          return reply.getErrno() == 0
              ? RequestRecords.Outcome.done(reply.getAttributes().getInode())
              : RequestRecords.Outcome.NOT_DONE;
        });
  }

  /**
   * Ends all other opens and locks. Returns the owners whose locks the service does not have any
   * more.
   */
  Set<LockRecords.Owner> reconcile(Membership membership) {
    List<HandleRecords.File> handles = records.handles().files();
    Set<InodeId> written =
        handles.stream()
            .filter(HandleRecords.File::isWritten)
            .map(HandleRecords.File::inode)
            .collect(Collectors.toSet());
    Set<Long> open = handles.stream().map(HandleRecords.File::handle).collect(Collectors.toSet());
    Set<LockRecords.Owner> lost = new HashSet<>();
    records.locks().inherited().stream()
        .filter(LockRecords.Lock::lost)
        .forEach(lock -> lost.add(lock.owner()));
    Map<InodeId, Set<FileLock>> locks =
        records.locks().inherited().stream()
            .filter(lock -> open.contains(lock.handle()) && !lost.contains(lock.owner()))
            .collect(
                Collectors.groupingBy(
                    lock -> lock.owner().inode(),
                    Collectors.mapping(
                        lock ->
                            message(lock.owner(), lock.range(), membership.node())
                                .setPid(lock.pid())
                                .build(),
                        Collectors.toSet())));
    Map<Long, List<FileLock>> waits =
        waits(membership.node()).stream().collect(Collectors.groupingBy(FileLock::getInode));
    Resumption.Builder kept = Resumption.newBuilder().setFirst(1);
    for (InodeId file :
        files().stream().sorted(Comparator.comparingLong(InodeId::value)).toList()) {
      kept.addFiles(file.value()).addAllLocks(locks.getOrDefault(file, Set.of()));
      kept.addAllWaits(waits.getOrDefault(file.value(), List.of()));
      if (written.contains(file)) {
        kept.addWritten(file.value());
      }
      if (kept.getFilesCount() + kept.getLocksCount() + kept.getWaitsCount() >= MOST_AT_ONCE) {
        send(membership, kept.setLast(file.value()).build(), lost);
        kept.clear().setFirst(file.value() + 1);
      }
    }
    send(membership, kept.setLast(Long.MAX_VALUE).build(), lost);
    return lost;
  }

  /** The requests for locks that the kernel sends again. */
  private List<FileLock> waits(NodeId node) {
    return records.locks().inheritedWaits().stream()
        .map(wait -> message(wait.owner(), wait.range(), node).setPlace(wait.place()).build())
        .distinct()
        .toList();
  }

  private static FileLock.Builder message(
      LockRecords.Owner owner, LockRanges.Range range, NodeId node) {
    return FileLock.newBuilder()
        .setInode(owner.inode().value())
        .setNode(node.value())
        .setOwner(owner.number())
        .setFlock(owner.flock())
        .setKind(range.exclusive() ? LockKind.LOCK_KIND_EXCLUSIVE : LockKind.LOCK_KIND_SHARED)
        .setFirst(range.first())
        .setLast(range.last());
  }

  private static void send(Membership membership, Resumption kept, Set<LockRecords.Owner> lost) {
    Resumed resumed = membership.resume(kept);
    List<FileLock> dropped =
        resumed == null
            ? kept.getLocksList()
            : resumed.getLostLocksList().stream().map(kept::getLocks).toList();
    dropped.forEach(lock ->
        lost.add(
            new LockRecords.Owner(new InodeId(lock.getInode()), lock.getOwner(), lock.getFlock())));
  }
}
