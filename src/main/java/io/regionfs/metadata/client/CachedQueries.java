package io.regionfs.metadata.client;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Metadata.DirectoryPage;
import io.regionfs.metadata.NameFilters;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.client.CachedInode.Place;
import io.regionfs.metadata.client.CachedInode.Xattr;
import io.regionfs.metadata.client.NodeCache.Question;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.Grant;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.XattrQuery;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Answers questions about names and inodes from the cache, or else from the service. */
final class CachedQueries {
  private static final Logger LOG = LoggerFactory.getLogger(CachedQueries.class);

  private final NodeCache cache;
  private final Function<Query.Builder, Reply> service;
  private final Predicate<InodeId> isDelegated;
  private final AtomicInteger singleLeases = new AtomicInteger();

  /** The directories that a thread lists because of missed lookups. Other threads go on without. */
  private final Set<InodeId> beingListed = ConcurrentHashMap.newKeySet();

  /**
   * @param service answers a question that is not cached; the reply may be a refusal
   * @param isDelegated whether an inode is delegated to this node
   */
  CachedQueries(
      NodeCache cache, Function<Query.Builder, Reply> service, Predicate<InodeId> isDelegated) {
    this.cache = cache;
    this.service = service;
    this.isDelegated = isDelegated;
  }

  Attributes lookup(InodeId parent, Name name) {
    while (true) {
      Attributes found = tryLookup(parent, name);
      if (found != null) {
        cache.filters().onFound(parent, name);
        return found;
      }
    }
  }

  /** Null if the name and its inode have different holders, and the name has changed in between. */
  private @Nullable Attributes tryLookup(InodeId parent, Name name) {
    Place place = new Place(parent, name);
    Attributes held = cache.at(place);
    PackedPage lapsed = held == null ? cache.lapsedAt(place) : null;
    if (lapsed != null && cache.renew(lapsed, () -> renew(lapsed))) {
      held = cache.at(place);
    }
    if (held != null) {
      return held;
    }
    CachedInode directory = cache.find(parent, Function.identity());
    InodeId child = directory == null ? null : directory.child(name);
    if (child != null) {
      Attributes known = child.equals(CachedInode.NO_SUCH_NAME) ? null : cachedAttributes(child);
      // If the directory was not dropped meanwhile, name and attributes belong together.
      boolean unchanged = cache.find(parent, Function.identity()) == directory;
      if (unchanged && child.equals(CachedInode.NO_SUCH_NAME)) {
        throw new FsException(Errno.ENOENT, "no such name");
      }
      if (unchanged && known != null) {
        return known;
      }
      if (unchanged && isDelegated.test(child)) {
        return ifNamed(child);
      }
    }
    Question question = cache.question();
    LookupQuery lookup =
        LookupQuery.newBuilder()
            .setParent(parent.value())
            .setName(ProtoConversions.bytes(name))
            .build();
    Reply reply = service.apply(Query.newBuilder().setLookup(lookup));
    if (reply.getErrno() == Errno.ENOENT.code()) {
      keepChild(question, reply, parent, name, CachedInode.NO_SUCH_NAME);
      if (!isDelegated.test(parent)) {
        cache.filters().onMissed(parent);
      }
    }
    if (reply.hasPage()) {
      return ofEntry(parent, reply.getPage().getEntries(0));
    }
    Attributes found = ProtoConversions.attributes(LeaderCalls.checked(reply).getAttributes());
    cache.filters().onSeen(found.inode());
    keep(question, reply, found, place);
    if (lapsed == null) { // otherwise no listing is needed
      keepChild(question, reply, parent, name, found.inode());
    }
    // This node knows an inode that is delegated to it better than the service does.
    return reply.getDelegatedCount() > 0 ? ifNamed(found.inode()) : found;
  }

  private @Nullable Attributes ifNamed(InodeId inode) {
    try {
      Attributes found = attributes(inode);
      return found.links() > 0 ? found : null;
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return null;
    }
  }

  /**
   * For an inode that this node does not hold, in a directory that it does. After a few calls for
   * single ones, a listing brings leases on those that follow.
   */
  private @Nullable Attributes ofEntry(InodeId directory, DirectoryEntry entry) {
    InodeId inode = new InodeId(entry.getInode());
    boolean missed = cache.leasedNanos(inode) == 0;
    Attributes found = ifNamed(inode);
    if (missed
        && cache.leasedNanos(inode) > 0
        && singleLeases.incrementAndGet() % CachedInode.LEAST_MISSES == 0) {
      leasePage(directory, entry.getCookie(), 0);
    }
    return found;
  }

  /** Caches the inodes of a page, but not the page. */
  private void leasePage(InodeId directory, long afterCookie, int maxBytes) {
    Question question = cache.question();
    Reply reply =
        service.apply(Query.newBuilder().setList(forLeases(directory, afterCookie, maxBytes)));
    DirectoryPage page = keepListed(question, reply, directory, afterCookie);
    cache.fill(question, reply.getGrant(), directory, cached -> cached.onListed(page));
  }

  /**
   * Gets new leases on the sealed files of a page. The service lists it only if one has changed.
   */
  private void renew(PackedPage page) {
    Question question = cache.question();
    ListQuery.Builder list =
        forLeases(
            page.directory(),
            page.afterCookie(),
            page.afterCookie() == 0 ? 0 : RpcTransport.MAX_CALL_BYTES);
    Reply reply = service.apply(Query.newBuilder().setList(list.setKnown(page.known())));
    if (reply.getPage().getUnchangedCount() > 0) {
      cache.fillPacked(question, page, granted(question, reply.getGrant()));
    } else {
      var _ = keepListed(question, reply, page.directory(), page.afterCookie());
    }
  }

  private static ListQuery.Builder forLeases(InodeId directory, long afterCookie, int maxBytes) {
    return ListQuery.newBuilder()
        .setDirectory(directory.value())
        .setAfterCookie(afterCookie)
        .setMaxBytes(maxBytes)
        .setAttributes(true)
        .setDetails(true)
        .setForLeases(true);
  }

  /** Caches a name. Lists the directory if many lookups in it have needed a call. */
  private void keepChild(Question question, Reply reply, InodeId parent, Name name, InodeId child) {
    boolean listable =
        child.equals(CachedInode.NO_SUCH_NAME)
            || (reply.getGrant().getInodesList().contains(child.value())
                && !reply.getAttributes().getAtHome());
    cache.fill(
        question,
        reply.getGrant(),
        parent,
        cached -> {
          cached.putChild(name, child);
          if (listable) {
            cached.missed();
          }
        });
    CachedInode directory = listable ? cache.find(parent, Function.identity()) : null;
    Place place = directory == null ? null : directory.place();
    CachedInode above = place == null ? null : cache.find(place.directory(), Function.identity());
    if (directory != null
        && directory.isWorthListing(above, reply.getGrant().getScarce() || cache.isCrowded())) {
      if (above != null) {
        above.onListedBelow();
      }
      listAlone(parent, () -> listAhead(parent, directory));
    }
    long cookie = directory == null ? 0 : directory.pageWorthLeasing();
    if (cookie != 0) {
      listAlone(parent, () -> leasePage(parent, cookie, RpcTransport.MAX_CALL_BYTES));
    }
  }

  private void listAlone(InodeId directory, Runnable listing) {
    if (beingListed.add(directory)) {
      try {
        listing.run();
      } finally {
        beingListed.remove(directory);
      }
    }
  }

  /** Fetches the pages that were fetched before, and one more. */
  private void listAhead(InodeId id, CachedInode directory) {
    try {
      long cookie = 0;
      boolean again;
      do {
        again = directory.page(cookie) != null;
        cookie = fetch(id, cookie).goesOnAfter();
      } while (again && cookie != 0);
    } catch (FsException e) {
      LOG.debug("Directory {} was not listed ahead: {}", id, e.getMessage());
    }
  }

  /** The inode of this name, if it is cached. */
  @Nullable InodeId child(InodeId parent, Name name) {
    Attributes held = cache.at(new Place(parent, name));
    InodeId child = held != null ? held.inode() : cache.find(parent, cached -> cached.child(name));
    return child == null || child.equals(CachedInode.NO_SUCH_NAME) ? null : child;
  }

  private @Nullable Attributes cachedAttributes(InodeId inode) {
    return cache.find(inode, CachedInode::attributes);
  }

  Attributes attributes(InodeId inode) {
    CachedInode cached = cache.find(inode, one -> one.attributes() == null ? null : one);
    Attributes known = cached == null ? null : cached.attributes();
    if (cached == null || known == null) {
      return ask(inode, false).file();
    }
    cache.filters().onSeen(inode, cached.filter());
    return known;
  }

  /**
   * Asks for an inode and its lease. The result is only as lasting as any answer.
   *
   * @param recalls whether a node to which the inode is delegated has to return it
   */
  FileLease ask(InodeId inode, boolean recalls) {
    Question question = cache.question();
    Query.Builder query = Query.newBuilder().setAttributesOf(inode.value()).setRecalls(recalls);
    NameFilters.Answer answer = cache.filters().ask(inode, query, service);
    Reply reply = LeaderCalls.checked(answer.reply());
    Attributes found = ProtoConversions.attributes(reply.getAttributes());
    keep(question, reply, found, null);
    NameFilters.Filter names = answer.names();
    if (names != null) {
      cache.fill(question, reply.getGrant(), inode, cached -> cached.putFilter(names));
    }
    return new FileLease(
        found,
        found.atHome(),
        FileLease.Logged.UNKNOWN,
        reply.getGrant().getRights().getMayCloseLate());
  }

  private void keep(Question question, Reply reply, Attributes found, @Nullable Place place) {
    Grant grant = reply.getGrant();
    cache.fill(
        question,
        grant,
        found.inode(),
        part(found, reply.getAttributes().getNoXattrs(), grant, place));
  }

  /** What an answer adds to the cache of the inode that it shows. */
  static Consumer<CachedInode> part(
      Attributes found, boolean noXattrs, Grant grant, @Nullable Place place) {
    return cached -> {
      cached.put(found, grant.getRights());
      if (noXattrs) {
        cached.putXattrNames(List.of());
      }
      if (place != null) {
        cached.putPlace(place);
      }
    };
  }

  DirectoryPage list(InodeId directory, long afterCookie) {
    DirectoryPage known = cache.find(directory, cached -> cached.page(afterCookie));
    DirectoryPage page = known != null ? known : fetch(directory, afterCookie);
    cache.filters().onSeen(directory);
    return page;
  }

  /**
   * The first page is one message, because programs also open a directory to sync it, or to see
   * whether it is empty. A program that reads on gets as much as a call can bring.
   */
  private DirectoryPage fetch(InodeId directory, long afterCookie) {
    Question question = cache.question();
    boolean leases = cache.isUsable() && !isDelegated.test(directory);
    ListQuery list =
        ListQuery.newBuilder()
            .setDirectory(directory.value())
            .setAfterCookie(afterCookie)
            .setMaxBytes(leases && afterCookie != 0 ? RpcTransport.MAX_CALL_BYTES : 0)
            .setAttributes(leases)
            .setDetails(leases)
            .build();
    Reply reply = ask(Query.newBuilder().setList(list));
    DirectoryPage page = keepListed(question, reply, directory, afterCookie);
    cache.fill(question, reply.getGrant(), directory, cached -> cached.putPage(afterCookie, page));
    return page;
  }

  private Set<Long> granted(Question question, Grant grant) {
    return grant.getInodesCount() > 0 && cache.isOfThisTerm(question, grant)
        ? new HashSet<>(grant.getInodesList())
        : Set.of();
  }

  /** Caches the inodes of the reply's page, and returns the page. */
  private DirectoryPage keepListed(
      Question question, Reply reply, InodeId directory, long afterCookie) {
    DirectoryPage page = ProtoConversions.page(reply.getPage());
    Set<Long> granted = granted(question, reply.getGrant());
    if (granted.isEmpty()) {
      return page;
    }
    long sealed = reply.getPage().getEntriesList().stream().filter(PackedPage::isPackable).count();
    if (sealed < page.entries().size()) {
      keepUnsealed(question, reply, directory, page, granted);
    }
    if (sealed == 0) {
      return page;
    }
    PackedPage packed = new PackedPage(directory, afterCookie, reply.getPage(), page.entries());
    cache.fillPacked(question, packed, granted);
    return new DirectoryPage(packed, page.last(), page.parent(), page.nextCookie());
  }

  private void keepUnsealed(
      Question question, Reply reply, InodeId directory, DirectoryPage page, Set<Long> granted) {
    ListedDetails details = new ListedDetails(reply.getPage(), page);
    for (int i = 0; i < page.entries().size(); i++) {
      DirectoryEntry entry = reply.getPage().getEntries(i);
      if (entry.hasAttributes()
          && !PackedPage.isPackable(entry)
          && granted.contains(entry.getInode())) {
        Attributes listed = ProtoConversions.attributes(entry.getAttributes());
        Place place = new Place(directory, page.entries().get(i).name());
        cache.fillGranted(
            question,
            listed.inode(),
            cached -> {
              cached.putListed(listed);
              cached.putPlace(place);
              details.addTo(cached, entry);
            });
      }
    }
  }

  /** See {@link io.regionfs.metadata.Metadata#listedWith}. */
  List<InodeId> listedWith(InodeId file) {
    List<InodeId> known = cache.find(file, CachedInode::listedWith);
    return known == null ? List.of() : known;
  }

  byte[] readLink(InodeId symlink) {
    ByteString known = cache.find(symlink, CachedInode::linkTarget);
    if (known == null) {
      Question question = cache.question();
      Reply reply = ask(Query.newBuilder().setLinkTargetOf(symlink.value()));
      ByteString target = reply.getValue();
      cache.fill(question, reply.getGrant(), symlink, cached -> cached.putLinkTarget(target));
      known = target;
    }
    return known.toByteArray();
  }

  /** An extended attribute. ENODATA if there is none. */
  byte[] xattr(InodeId inode, ByteString name) {
    Xattr known = cache.find(inode, cached -> cached.xattr(name));
    if (known == null) {
      Question question = cache.question();
      XattrQuery query = XattrQuery.newBuilder().setInode(inode.value()).setName(name).build();
      Reply reply = service.apply(Query.newBuilder().setXattr(query));
      Xattr found =
          reply.getErrno() == Errno.ENODATA.code()
              ? Xattr.ABSENT
              : new Xattr(LeaderCalls.checked(reply).getValue());
      cache.fill(question, reply.getGrant(), inode, cached -> cached.putXattr(name, found));
      known = found;
    }
    ByteString value = known.value();
    if (value == null) {
      throw new FsException(Errno.ENODATA, "no such attribute");
    }
    return value.toByteArray();
  }

  List<byte[]> xattrNames(InodeId inode) {
    List<ByteString> known = cache.find(inode, CachedInode::xattrNames);
    if (known == null) {
      Question question = cache.question();
      Reply reply = ask(Query.newBuilder().setXattrNamesOf(inode.value()));
      List<ByteString> names = List.copyOf(reply.getNames().getNamesList());
      cache.fill(question, reply.getGrant(), inode, cached -> cached.putXattrNames(names));
      known = names;
    }
    return known.stream().map(ByteString::toByteArray).toList();
  }

  private Reply ask(Query.Builder query) {
    return LeaderCalls.checked(service.apply(query));
  }
}
