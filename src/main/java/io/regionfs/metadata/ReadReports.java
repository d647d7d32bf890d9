package io.regionfs.metadata;

import io.regionfs.metadata.Metadata.Read;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.Operation;
import java.util.List;

/**
 * The command by which a node reports reads, so that access times move. It closes the write session
 * of node 0 for each file. No such session exists, so the command ends nothing, and every version
 * of the metadata service applies it in the same way.
 */
public final class ReadReports {
  private ReadReports() {}

  public static Operation.Builder of(List<Read> reads) {
    CloseFiles.Builder report = CloseFiles.newBuilder();
    for (Read read : reads) {
      Close.Builder close =
          Close.newBuilder()
              .setInode(read.inode().value())
              .setWrite(true)
              .setAtime(ProtoConversions.time(read.time()));
      if (read.atimeBefore() != null) {
        close.setAtimeBefore(ProtoConversions.time(read.atimeBefore()));
      }
      report.addCloses(close);
    }
    return Operation.newBuilder().setCloseFiles(report);
  }

  /** Whether the command is such a report. */
  public static boolean isReport(Operation operation) {
    for (Close close : operation.getCloseFiles().getClosesList()) {
      if (close.getNode() != 0 || !close.getWrite() || close.hasSettled()) {
        return false;
      }
    }
    return operation.getCloseFiles().getClosesCount() > 0;
  }
}
