package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.caching.origin.OriginTree.Found;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Lets the rights to a cache's directories follow the origin, for one import. A directory must not
 * show a file to users whom it refused while the origin had that file. So its rights are narrowed
 * before it gets newer files, and widened only when its older files are gone. Safe for use by many
 * threads.
 */
final class DirectoryRights {
  private final CacheTree tree;
  private final CacheRecord cache;
  private final OriginTree origin;

  /** The rights that directories get at the end, by path. */
  private final Map<String, CachePermissions> wider = new ConcurrentHashMap<>();

  DirectoryRights(CacheTree tree, CacheRecord cache, OriginTree origin) {
    this.tree = tree;
    this.cache = cache;
    this.origin = origin;
  }

  /** The top directory admits nobody whom it refused before it became a cache. */
  Found examine(String path) throws IOException {
    Found found = origin.directory(path);
    return path.isEmpty() && cache.hasLimit()
        ? found.with(within(found.rights(), CachePermissions.of(cache.getLimit())))
        : found;
  }

  /** What a directory of the cache becomes until {@link #widen}. */
  Found narrowed(String path, Found found, Attributes present) {
    CachePermissions both = within(found.rights(), CachePermissions.of(present));
    if (!both.admitsSameAs(found.rights())) {
      wider.put(path, found.rights());
    }
    return found.with(both);
  }

  /** What a directory becomes that the origin has let the user open, but not list. */
  Found closed(String path) throws IOException {
    wider.remove(path);
    return origin.directory(path).asClosed();
  }

  /** Examines the directories from the top down to this one again, and narrows their rights. */
  void narrowDownTo(String path) throws IOException {
    Attributes present = tree.lookup("");
    String above = "";
    narrow(above, present);
    for (String name : OriginDirectory.names(path)) {
      present = tree.lookup(present.inode(), name);
      above = OriginDirectory.join(above, name);
      narrow(above, present);
    }
  }

  private void narrow(String path, Attributes present) throws IOException {
    Found both = narrowed(path, examine(path), present);
    if (!both.rights().admitsSameAs(CachePermissions.of(present))) {
      follow(present.inode(), both);
    }
  }

  /** To be called after a complete import. Leaves a directory that has changed again. */
  void widen() throws IOException {
    for (Map.Entry<String, CachePermissions> due : wider.entrySet()) {
      Found now = examine(due.getKey());
      if (now.rights().equals(due.getValue()) && tree.showsDirectory(due.getKey())) {
        follow(tree.lookup(due.getKey()).inode(), now);
      }
    }
  }

  void follow(InodeId directory, Found found) {
    var _ = tree.change(directory, List.of(found.entry("", FileType.DIRECTORY).build()));
  }

  private CachePermissions within(CachePermissions permissions, CachePermissions limit) {
    return permissions.within(limit, cache.getReader().getUid());
  }
}
