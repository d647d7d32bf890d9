package io.regionfs.metadata.state;

import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.LostStoreFiles;
import io.regionfs.proto.Reply;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.Predicate;

/** Puts the files that have {@link Metadata#LOST_STORES} into replies. Changes nothing. */
final class MarkedFiles {
  private static final int MOST_NAMED = 10;
  private static final int MOST_PATH_BYTES = 1024;

  private MarkedFiles() {}

  /**
   * Sets in a command's reply which files lack stores. A kept reply says so of none, because it is
   * part of the state, which has to be the same in all releases.
   */
  static Reply showIn(Reply reply, LongPredicate lacksStores) {
    Predicate<Attributes> differs =
        file -> file.getLacksStores() != lacksStores.test(file.getInode());
    if (reply.hasAttributes() && differs.test(reply.getAttributes())) {
      Reply.Builder shown = reply.toBuilder();
      shown.getAttributesBuilder().setLacksStores(!reply.getAttributes().getLacksStores());
      return shown.build();
    }
    if (reply.hasOpened() && reply.getOpened().getAttributesList().stream().anyMatch(differs)) {
      Reply.Builder shown = reply.toBuilder();
      for (Attributes.Builder file : shown.getOpenedBuilder().getAttributesBuilderList()) {
        file.setLacksStores(lacksStores.test(file.getInode()));
      }
      return shown.build();
    }
    return reply;
  }

  /** Adds those that have a name to the answer to a query for the counts of files. */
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
