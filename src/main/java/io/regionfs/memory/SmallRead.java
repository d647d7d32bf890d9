package io.regionfs.memory;

import io.regionfs.proto.CachedAt;
import java.util.List;

/**
 * The outcome of one call for all bytes of a small file.
 *
 * @param holders the cached copies that the host has named instead
 */
public record SmallRead(boolean arrived, List<CachedAt> holders) {
  public static final SmallRead NOTHING = new SmallRead(false, List.of());
}
