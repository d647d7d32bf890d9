package io.regionfs.metadata.server.leases;

import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.ReadReports;
import io.regionfs.metadata.Relatime;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.NewAccessTime;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import org.jspecify.annotations.Nullable;

/** What the leader does with a report of reads ({@link ReadReports}) outside of the log. */
public final class ReportedReads {
  private ReportedReads() {}

  /**
   * The report without the reads that need no commit; null if none is left. A read is late by a
   * second or so. It does not undo an access time that a program has set meanwhile, and is no
   * reason to recall a delegated directory.
   */
  public static @Nullable Operation worthCommitting(Namespace names, Operation report) {
    CloseFiles.Builder left = CloseFiles.newBuilder();
    for (Close read : report.getCloseFiles().getClosesList()) {
      Attributes file = names.attributesOf(read.getInode());
      if (file.getInode() != 0
          && !names.inodes().delegations().isDelegated(read.getInode())
          && (!read.hasAtimeBefore() || read.getAtimeBefore().equals(file.getAtime()))
          && Relatime.moves(
              ProtoConversions.instant(read.getAtime()), ProtoConversions.attributes(file))) {
        left.addCloses(read.toBuilder().clearAtimeBefore());
      }
    }
    return left.getClosesCount() == 0 ? null : Operation.newBuilder().setCloseFiles(left).build();
  }

  /** Adds the present access times of all reported files to the reply. */
  public static Reply withTimes(Namespace names, Operation report, Reply reply) {
    Reply.Builder told = reply.toBuilder();
    for (Close read : report.getCloseFiles().getClosesList()) {
      NewAccessTime time = timeOf(names, read.getInode());
      if (time != null) {
        told.addAccessTimes(time);
      }
    }
    return told.build();
  }

  /** Null if the inode is gone. */
  static @Nullable NewAccessTime timeOf(Namespace names, long inode) {
    Attributes file = names.attributesOf(inode);
    return file.getInode() == 0
        ? null
        : NewAccessTime.newBuilder()
            .setInode(inode)
            .setAtime(file.getAtime())
            .setCtime(file.getCtime())
            .build();
  }
}
