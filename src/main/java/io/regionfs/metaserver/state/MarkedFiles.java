package io.regionfs.metaserver.state;

import io.regionfs.meta.Metadata;
import io.regionfs.metaserver.state.records.Inode;
import io.regionfs.metaserver.state.records.Inodes;
import io.regionfs.proto.LostStoreFiles;
import io.regionfs.proto.Reply;
import java.util.List;

/** Counts the files that have a name and {@link Metadata#LOST_STORES}. Changes nothing. */
final class MarkedFiles {
  private static final int MOST_NAMED = 10;
  private static final int MOST_PATH_BYTES = 1024;

  private MarkedFiles() {}

  /** Adds them to the answer to a query for the counts of files. */
  static Reply addTo(Reply counts, Inodes inodes) {
    List<Inode> marked =
        inodes.withLostStores().stream().map(inodes::get).filter(file -> file.links > 0).toList();
    LostStoreFiles.Builder found = LostStoreFiles.newBuilder().setCount(marked.size());
    marked.stream()
        .filter(file -> file.name != null) // after a hard link, only a walk would find a name
        .limit(MOST_NAMED)
        .map(BlockedTrees::pathOf)
        .filter(path -> path.size() <= MOST_PATH_BYTES)
        .forEach(found::addPaths);
    Reply.Builder all = counts.toBuilder();
    all.getFileGroupsBuilder().setLostStores(found);
    return all.build();
  }
}
