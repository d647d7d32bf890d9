package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.proto.RecentOpen;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The opens of this node that the leader has not heard of. It orders the files of directories that
 * evict by them, and most opens make no call. They go with the next renewal, or with the answer to
 * the recall that comes before the file is evicted. Safe for use by many threads.
 */
public final class RecentOpens {
  /** Further files keep their place in the order until there is room here again. */
  private static final int MOST = 200_000;

  private static final int MOST_PER_RENEWAL = 10_000;

  private final Environment environment;
  private final Map<InodeId, Opened> files = new ConcurrentHashMap<>();

  /**
   * @param last by {@link Environment#nanos}
   */
  private record Opened(long last, int count) {}

  RecentOpens(Environment environment) {
    this.environment = environment;
  }

  void add(InodeId file) {
    if (files.size() < MOST) {
      files.merge(
          file,
          new Opened(environment.nanos(), 1),
          (earlier, now) -> new Opened(now.last, earlier.count + 1));
    }
  }

  public List<RecentOpen> takeSome() {
    return take(files.keySet().stream().limit(MOST_PER_RENEWAL).toList());
  }

  public List<RecentOpen> take(List<InodeId> wanted) {
    List<RecentOpen> taken = new ArrayList<>();
    long now = environment.nanos();
    for (InodeId file : wanted) {
      Opened opened = files.remove(file);
      if (opened != null) {
        long age = TimeUnit.NANOSECONDS.toMicros(Math.max(0, now - opened.last));
        taken.add(
            RecentOpen.newBuilder()
                .setInode(file.value())
                .setAgeMicros(age)
                .setCount(opened.count)
                .build());
      }
    }
    return taken;
  }

  void clear() {
    files.clear();
  }
}
