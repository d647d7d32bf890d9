package io.regionfs.cli.status;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.cli.output.Table;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.CacheUse;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Caches and the places of hot files, as {@code status} and {@code top} show them. */
final class CacheText {
  private CacheText() {}

  /**
   * @param title gives the titles of the columns the case of their command
   */
  static Table table(List<CacheUse> caches, UnaryOperator<String> title) {
    Table table =
        new Table(
            number(title.apply("files")).optional(2),
            number(title.apply("memory")),
            number(title.apply("hits")).optional(4),
            number(title.apply("misses")).optional(3),
            number(title.apply("hit rate")),
            number(title.apply("loaded")).optional(5),
            number(title.apply("evicted")),
            number(title.apply("expired")).optional(1),
            number(title.apply("lost")).optional(1),
            text(title.apply("cache")));
    boolean hasOrigins = caches.stream().anyMatch(cache -> cache.kind().equals(CacheUse.ORIGIN));
    for (CacheUse cache : caches) {
      // The opens of a cache count there too, with another meaning of a hit.
      boolean repeats = hasOrigins && cache.kind().equals(CacheUse.REPLICAS);
      Long loaded = cache.loadedBytes();
      table.row(
          CountFormat.format(cache.files()),
          SizeFormat.format(cache.bytes()),
          repeats ? "-" : CountFormat.format(cache.hits()),
          repeats ? "-" : CountFormat.format(cache.misses()),
          repeats ? "-" : cache.hitRate(),
          loaded == null ? "-" : SizeFormat.format(loaded),
          count(cache.evictions()),
          count(cache.expired()),
          count(cache.lost()),
          Objects.requireNonNullElse(cache.directory(), "cached copies"));
    }
    return table;
  }

  private static String count(@Nullable Long value) {
    return value == null ? "-" : CountFormat.format(value);
  }

  /** For a column: the hosts that store the file, then how many have a cached replica. */
  static String briefPlace(ActivityReply.FileUse file) {
    List<String> stored = file.storedAt();
    String hosts = stored.size() <= 2 ? String.join(",", stored) : stored.size() + " hosts";
    String all =
        hosts + (file.cachedAt().isEmpty() ? "" : " +" + file.cachedAt().size() + " cached");
    return all.isEmpty() ? "-" : all.strip();
  }

  static String name(ActivityReply.FileUse file) {
    return Objects.requireNonNullElse(file.path(), "inode " + file.inode());
  }

  static String sentence(ActivityReply.FileUse file) {
    return TerminalText.escape(
        name(file)
            + ", used by "
            + file.host()
            + (file.storedAt().isEmpty() ? "" : "; stored at " + String.join(", ", file.storedAt()))
            + (file.cachedAt().isEmpty()
                ? ""
                : "; cached at " + String.join(", ", file.cachedAt())));
  }
}
