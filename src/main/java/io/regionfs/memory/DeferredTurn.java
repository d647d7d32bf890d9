package io.regionfs.memory;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A turn at a primary that orders all changes for its backups. The bytes go there with the commit,
 * so that every replica gets them and the size at once. All of them must come from one buffer.
 */
public abstract class DeferredTurn implements Region.Turn {
  private final Start start;
  private final List<Fill> fills = Collections.synchronizedList(new ArrayList<>());

  private record Fill(long offset, TransferBuffer source, int position, int length) {}

  protected DeferredTurn(Start start) {
    this.start = start;
  }

  /** As {@link Region#extend(ExtendingWrite, TransferBuffer, int)}, in this turn. */
  protected abstract long extend(
      ExtendingWrite extendingWrite, @Nullable TransferBuffer source, int position);

  @Override
  public Start start() {
    return start;
  }

  @Override
  public void fill(PartWrite write) {
    write.oneByOne(this::fill);
  }

  private void fill(long offset, TransferBuffer source, int position, int length) {
    fills.add(new Fill(offset, source, position, length));
  }

  @Override
  public long commit(long offset, long end, long id) {
    PageRuns runs = new PageRuns(fills.size());
    for (Fill fill : fills) {
      runs.add((int) (fill.offset - offset), (int) (fill.offset - offset) + fill.length);
    }
    ExtendingWrite extendingWrite = new ExtendingWrite(offset, runs, end, id);
    return fills.isEmpty()
        ? extend(extendingWrite, null, 0)
        : extend(extendingWrite, fills.get(0).source, fills.get(0).position - runs.start(0));
  }
}
