package io.regionfs.metadata.server.leases;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps replies from showing what only the holder of a delegated directory knows. The state here is
 * older than the holder's: its names, attributes and files may have changed.
 */
final class DelegatedAnswers {
  private DelegatedAnswers() {}

  /**
   * The delegated inodes whose holders have to send their journals before this reply can be made. A
   * listing need not show what happens after its first page.
   */
  static List<Long> heldFor(Delegations delegated, Request request, Reply reply) {
    ListQuery list = request.getQuery().getList();
    boolean continues =
        list.getAfterCookie() != 0 && delegated.holder(list.getDirectory()) != request.getNode();
    if (continues || list.getForLeases()) {
      return List.of();
    }
    List<Long> shown =
        findsOwn(delegated, request, reply)
            ? List.of(request.getQuery().getLookup().getParent())
            : AffectedInodes.in(request.getQuery(), reply);
    return shown.stream().filter(delegated::isDelegated).toList();
  }

  /**
   * If a query is refused because a holder is away, adds the answer from the state here. That a
   * name is absent is no such answer: the holder may have made it.
   */
  static Reply withLastReported(Namespace names, Request request, Reply refusal) {
    if (refusal.getAbsentHolder().isEmpty() || refusal.hasLastReported()) {
      return refusal;
    }
    Reply reported = names.query(request.getQuery());
    return reported.getErrno() == 0 || reported.getErrno() == Errno.ENODATA.code()
        ? refusal.toBuilder().setLastReported(reported).build()
        : refusal;
  }

  /** A node that looks up an inode that it holds needs only the number: it knows the attributes. */
  private static boolean findsOwn(Delegations delegated, Request request, Reply reply) {
    return request.getQuery().hasLookup()
        && request.getNode() != 0
        && delegated.holder(reply.getAttributes().getInode()) == request.getNode();
  }

  /**
   * Marks the inode that the caller looked up as its own, and removes the attributes of delegated
   * inodes from a listing. A node that needs them sends a query.
   */
  static Reply withoutHeld(Delegations delegated, Request request, Reply reply) {
    if (findsOwn(delegated, request, reply)) {
      return reply.toBuilder().addDelegated(reply.getAttributes().getInode()).build();
    }
    DirectoryPage.@Nullable Builder page = null;
    for (int i = 0; i < reply.getPage().getEntriesCount(); i++) {
      DirectoryEntry entry = reply.getPage().getEntries(i);
      if (entry.hasAttributes() && delegated.isDelegated(entry.getInode())) {
        page = page == null ? reply.getPage().toBuilder() : page;
        page.setEntries(i, entry.toBuilder().clearAttributes());
      }
    }
    return page == null ? reply : reply.toBuilder().setPage(page).build();
  }
}
