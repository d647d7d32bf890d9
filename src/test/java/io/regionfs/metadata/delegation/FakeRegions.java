package io.regionfs.metadata.delegation;

import io.regionfs.base.model.InodeId;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Each new file has one page. */
public final class FakeRegions implements OwnRegions {
  static final long PAGE = 4096;

  private final Set<InodeId> files = ConcurrentHashMap.newKeySet();

  /** Hears of each new file. */
  volatile Consumer<InodeId> listener = file -> {};

  @Override
  public void make(InodeId file) {
    files.add(file);
    listener.accept(file);
  }

  @Override
  public void drop(InodeId file) {
    files.remove(file);
  }

  @Override
  public OptionalLong allocatedBytes(InodeId file) {
    return files.contains(file) ? OptionalLong.of(PAGE) : OptionalLong.empty();
  }
}
