package io.regionfs.store;

import io.regionfs.proto.KnownAppend;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The last appends to a region with copies, and where their bytes are. A host that has replaced the
 * home recognises an append that the former home carried out without saying so.
 */
public final class KnownAppends {
  private static final int MOST = 256;

  /** Empty unless the region has had copies, or has been one. */
  private @Nullable Map<Long, Long> offsets;

  public synchronized @Nullable Long find(long id) {
    return offsets == null ? null : offsets.get(id);
  }

  /** Forgets those that a file of this size does not have, and returns the others. */
  public synchronized List<KnownAppend> keepBelow(long size) {
    if (offsets == null) {
      return List.of();
    }
    offsets.values().removeIf(offset -> offset >= size);
    return offsets.entrySet().stream()
        .map(one -> KnownAppend.newBuilder().setId(one.getKey()).setOffset(one.getValue()).build())
        .toList();
  }

  public synchronized boolean isEmpty() {
    return offsets == null;
  }

  /**
   * @param id 0: the append has none
   */
  public synchronized void add(long id, long offset) {
    if (id == 0) {
      return;
    }
    Map<Long, Long> known = offsets;
    if (known == null) {
      known = new LinkedHashMap<>();
      offsets = known;
    }
    known.put(id, offset);
    if (known.size() > MOST) {
      known.remove(known.keySet().iterator().next());
    }
  }
}
