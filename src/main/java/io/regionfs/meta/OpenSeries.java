package io.regionfs.meta;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Create;
import io.regionfs.proto.Open;
import io.regionfs.proto.OperationOrBuilder;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Decides which opens for writing ask for a {@linkplain PartialLeases partial lease}. It defers the
 * close, which pays only if further closes can join it, or if the file is opened again.
 * Thread-safe.
 */
final class OpenSeries {
  private static final int LEAST_CREATES = 2;
  private static final int LEAST_OPENS = 4;
  private static final int MOST_FILES = 256;

  /** Stands for all new files. */
  private static final long NEW = 0;

  private record Series(int length, long last) {}

  /** The least recently opened file is the first. */
  @GuardedBy("this")
  private final Map<Long, Series> byFile = new LinkedHashMap<>();

  /** Called for each command to the service. Returns whether it asks for the lease. */
  boolean onCommand(OperationOrBuilder operation, NodeId self, long now) {
    Create create = operation.getCreate();
    // A new file at another host needs the whole lease of its only writer, for the kernel's pages.
    if (create.getOpenForWrite() && create.getHome() == self.value()) {
      return extend(NEW, now) >= LEAST_CREATES;
    }
    Open open = operation.getOpen();
    return open.getWrite() && extend(open.getInode(), now) >= LEAST_OPENS;
  }

  private synchronized int extend(long file, long now) {
    Series before = byFile.remove(file);
    int length =
        before != null && now - before.last < PartialLeases.SERIES.toNanos()
            ? Math.min(LEAST_OPENS, before.length + 1)
            : 1;
    byFile.put(file, new Series(length, now));
    if (byFile.size() > MOST_FILES) {
      byFile.remove(byFile.keySet().iterator().next());
    }
    return length;
  }
}
