package io.regionfs.daemon.monitor;

import com.google.protobuf.ByteString;
import io.regionfs.daemon.monitor.activity.ClusterActivity;
import io.regionfs.proto.Activity;
import io.regionfs.proto.FileMemory;
import io.regionfs.proto.FileUse;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Corrects the paths in the hosts' reports. A host knows only the names under which it has seen its
 * files, and another host may have renamed them since.
 */
final class PresentNames {
  /** Of the busiest files, and of the largest. */
  private static final int MOST_ASKED = 200;

  private PresentNames() {}

  /**
   * @param service tells the present paths of those inodes for which it knows one
   */
  static List<ClusterActivity.Host> in(
      List<ClusterActivity.Host> hosts, Function<List<Long>, Map<Long, ByteString>> service) {
    List<Activity> answers =
        hosts.stream().map(ClusterActivity.Host::activity).filter(Objects::nonNull).toList();
    Stream<Long> busiest =
        answers.stream()
            .flatMap(one -> one.getBusiestList().stream())
            .sorted(Comparator.comparingDouble(HotFiles::weightOf).reversed())
            .map(FileUse::getInode);
    Stream<Long> largest =
        answers.stream()
            .flatMap(one -> one.getLargestList().stream())
            .sorted(Comparator.comparingLong(FileMemory::getBytes).reversed())
            .map(FileMemory::getInode);
    List<Long> inodes =
        Stream.concat(busiest.distinct().limit(MOST_ASKED), largest.limit(MOST_ASKED))
            .distinct()
            .toList();
    Map<Long, ByteString> paths = inodes.isEmpty() ? Map.of() : service.apply(inodes);
    return hosts.stream().map(host -> renamed(host, paths)).toList();
  }

  private static ClusterActivity.Host renamed(
      ClusterActivity.Host host, Map<Long, ByteString> paths) {
    if (host.activity() == null) {
      return host;
    }
    Activity.Builder activity = host.activity().toBuilder();
    for (FileMemory.Builder file : activity.getLargestBuilderList()) {
      file.setPath(paths.getOrDefault(file.getInode(), file.getPath()));
    }
    Map<Object, FileUse> byName = new LinkedHashMap<>();
    for (FileUse used : activity.getBusiestList()) {
      ByteString path = paths.getOrDefault(used.getInode(), used.getPath());
      byName.merge(
          path.isEmpty() || path.byteAt(0) != '/' ? used.getInode() : path,
          used.toBuilder().setPath(path).build(),
          (first, next) ->
              paths.containsKey(next.getInode()) ? sum(next, first) : sum(first, next));
    }
    activity.clearBusiest().addAllBusiest(byName.values());
    return new ClusterActivity.Host(host.node(), activity.build(), host.failure());
  }

  /** A file that is replaced again and again, such as a checkpoint, is one file to its user. */
  private static FileUse sum(FileUse shown, FileUse replaced) {
    return shown.toBuilder()
        .setReads(shown.getReads() + replaced.getReads())
        .setWrites(shown.getWrites() + replaced.getWrites())
        .setReadBytes(shown.getReadBytes() + replaced.getReadBytes())
        .setWrittenBytes(shown.getWrittenBytes() + replaced.getWrittenBytes())
        .setOpens(shown.getOpens() + replaced.getOpens())
        .build();
  }
}
