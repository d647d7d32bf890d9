package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.proto.QuotasQuery;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Lists the quotas with their use, and with the paths of the directories. */
final class QuotaList {
  /** With the longest usual paths, so many fit into one call. */
  static final int MOST_AT_ONCE = 1_000;

  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  private final Inodes inodes;

  /** The names of the directories that are needed, by inode number. */
  private final Map<Long, ByteString> names = new HashMap<>();

  private QuotaList(Inodes inodes) {
    this.inodes = inodes;
  }

  static Reply answer(Inodes inodes, QuotasQuery query) {
    List<Quota> found =
        inodes.quotas().all().stream()
            .filter(Quota::isLimited)
            .filter(quota -> isAfter(quota, query))
            .limit(MOST_AT_ONCE + 1L)
            .toList();
    boolean more = found.size() > MOST_AT_ONCE;
    return new QuotaList(inodes).list(more ? found.subList(0, MOST_AT_ONCE) : found, more);
  }

  private static boolean isAfter(Quota quota, QuotasQuery query) {
    return quota.directory == 0
        ? Integer.compareUnsigned(quota.user, query.getAfterUser()) > 0
        : query.getAfterUser() == 0 && quota.directory > query.getAfterDirectory();
  }

  private Reply list(List<Quota> quotas, boolean more) {
    findNames(quotas.stream().map(quota -> quota.directory).toList());
    io.regionfs.proto.QuotaList.Builder list =
        io.regionfs.proto.QuotaList.newBuilder().setMore(more);
    for (Quota quota : quotas) {
      ByteString path = quota.directory == 0 ? ByteString.EMPTY : path(quota.directory);
      list.addQuotas(quota.record().toBuilder().setPath(path));
    }
    return Reply.newBuilder().setQuotas(list).build();
  }

  /** The paths of directories from the root. */
  static Map<Long, ByteString> paths(Inodes inodes, List<Long> directories) {
    QuotaList list = new QuotaList(inodes);
    list.findNames(directories);
    return directories.stream().collect(Collectors.toMap(id -> id, list::path));
  }

  /** Searches each directory once, however many of the names are in it. */
  private void findNames(List<Long> directories) {
    Map<Long, Set<Long>> wanted = new HashMap<>();
    for (long wantedId : directories) {
      Directory directory = directory(wantedId);
      while (directory != null
          && directory.parent != directory.id
          && wanted.computeIfAbsent(directory.parent, id -> new HashSet<>()).add(directory.id)) {
        directory = directory(directory.parent);
      }
    }
    wanted.forEach(this::findNames);
  }

  private void findNames(long parent, Set<Long> children) {
    Directory directory = directory(parent);
    if (directory != null) {
      directory.visitAfter(
          0,
          entry -> {
            if (children.remove(entry.inode)) {
              names.put(entry.inode, entry.name());
            }
            return !children.isEmpty();
          });
    }
  }

  private @Nullable Directory directory(long id) {
    return inodes.find(id) instanceof Directory directory ? directory : null;
  }

  /** The path from the root. Empty if the directory was removed and is still open. */
  private ByteString path(long id) {
    List<ByteString> parts = new ArrayList<>();
    Directory directory = directory(id);
    while (directory != null && directory.parent != directory.id) {
      ByteString name = names.get(directory.id);
      if (name == null) {
        return ByteString.EMPTY;
      }
      parts.add(0, SLASH.concat(name));
      directory = directory(directory.parent);
    }
    return parts.isEmpty() ? SLASH : ByteString.copyFrom(parts);
  }
}
