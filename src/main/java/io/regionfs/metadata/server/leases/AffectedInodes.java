package io.regionfs.metadata.server.leases;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.List;

/** Finds the inodes that a query is about. */
final class AffectedInodes {

  private AffectedInodes() {}

  /** The inodes whose state the answer reveals, without the children in a listing. */
  static List<Long> in(Query query, Reply reply) {
    long named = Footprint.of(query);
    if (query.hasLookup() && reply.hasAttributes()) {
      return List.of(named, reply.getAttributes().getInode());
    }
    return named == 0 ? List.of() : List.of(named);
  }

  /**
   * The inodes for which the caller may cache the answer. Attributes may be cached unless the
   * file's home has newer ones; extended attributes may always be cached. The inode must exist.
   * {@link Grants} adds files that are being written.
   */
  static List<Long> keepable(Namespace namespace, Query query, Reply reply) {
    int errno = reply.getErrno();
    return switch (query.getQueryCase()) {
      case LOOKUP -> keepable(namespace, query.getLookup().getParent(), reply);
      case LIST -> errno == 0 ? listed(query.getList().getDirectory(), reply) : List.of();
      case LINK_TARGET_OF, XATTR, XATTR_NAMES_OF ->
          errno == 0 || errno == Errno.ENODATA.code() ? in(query, reply) : List.of();
      case ATTRIBUTES_OF ->
          errno == 0 && !reply.getAttributes().getAtHome() ? in(query, reply) : List.of();
      default -> List.of();
    };
  }

  private static List<Long> keepable(Namespace namespace, long parent, Reply lookedUp) {
    if (lookedUp.hasAttributes()) {
      return lookedUp.getAttributes().getAtHome()
          ? List.of(parent)
          : List.of(parent, lookedUp.getAttributes().getInode());
    }
    boolean absent = lookedUp.getErrno() == Errno.ENOENT.code() && namespace.isSettled(parent);
    return absent ? List.of(parent) : List.of();
  }

  private static List<Long> listed(long directory, Reply reply) {
    List<Long> kept = new ArrayList<>();
    kept.add(directory);
    kept.addAll(reply.getPage().getUnchangedList());
    for (DirectoryEntry entry : reply.getPage().getEntriesList()) {
      if (entry.hasAttributes() && !entry.getAttributes().getAtHome()) {
        kept.add(entry.getInode());
      }
    }
    return kept;
  }
}
