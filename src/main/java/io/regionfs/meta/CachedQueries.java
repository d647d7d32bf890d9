package io.regionfs.meta;

import com.google.protobuf.ByteString;
import io.regionfs.meta.CachedInode.Xattr;
import io.regionfs.meta.Metadata.DirectoryPage;
import io.regionfs.meta.NodeCache.Question;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.Grant;
import io.regionfs.proto.ListQuery;
import io.regionfs.proto.LookupQuery;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.XattrQuery;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.Environment;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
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
  private final ListingsAhead ahead;
  private final AtomicInteger singleLeases = new AtomicInteger();

  /**
   * @param service answers a question that is not cached; the reply may be a refusal
   * @param isDelegated whether an inode is delegated to this node
   */
  CachedQueries(
      Environment environment,
      NodeCache cache,
      Function<Query.Builder, Reply> service,
      Predicate<InodeId> isDelegated) {
    this.ahead =
        new ListingsAhead(environment, this::isLeasedAndUnlisted, directory -> fetch(directory, 0));
    this.cache = cache;
    this.service = service;
    this.isDelegated = isDelegated;
  }

  Attributes lookup(InodeId parent, Name name) {
    while (true) {
      Attributes found = tryLookup(parent, name);
      if (found != null) {
        return found;
      }
    }
  }

  /** Null if the name and its inode have different holders, and the name has changed in between. */
  private @Nullable Attributes tryLookup(InodeId parent, Name name) {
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
        LookupQuery.newBuilder().setParent(parent.value()).setName(Messages.bytes(name)).build();
    Reply reply = service.apply(Query.newBuilder().setLookup(lookup));
    if (reply.getErrno() == Errno.ENOENT.code()) {
      keepChild(question, reply, parent, name, CachedInode.NO_SUCH_NAME);
    }
    if (reply.hasPage()) {
      return ofEntry(parent, reply.getPage().getEntries(0));
    }
    Attributes found = Messages.attributes(LeaderCalls.checked(reply).getAttributes());
    keep(question, reply, found);
    keepChild(question, reply, parent, name, found.inode());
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
      Question question = cache.question();
      ListQuery.Builder list =
          ListQuery.newBuilder()
              .setDirectory(directory.value())
              .setAfterCookie(entry.getCookie())
              .setAttributes(true)
              .setDetails(true)
              .setForLeases(true);
      Reply reply = service.apply(Query.newBuilder().setList(list));
      keepListed(question, reply, Messages.page(reply.getPage()));
    }
    return found;
  }

  /** Caches a name. Lists the directory if many lookups in it have needed a call. */
  private void keepChild(Question question, Reply reply, InodeId parent, Name name, InodeId child) {
    boolean listable =
        child.equals(CachedInode.NO_SUCH_NAME)
            || reply.getGrant().getInodesList().contains(child.value());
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
    if (directory != null && directory.isWorthListing()) {
      listAhead(parent, directory);
    }
  }

  /** Fetches the pages that were fetched before, and one more. */
  private void listAhead(InodeId id, CachedInode directory) {
    try {
      long cookie = 0;
      boolean more = true;
      while (more) {
        boolean again = directory.page(cookie) != null;
        DirectoryPage page = fetch(id, cookie);
        more = again && !page.last();
        cookie = more ? page.entries().get(page.entries().size() - 1).cookie() : 0;
      }
    } catch (FsException e) {
      LOG.debug("Directory {} was not listed ahead: {}", id, e.getMessage());
    }
  }

  /** The inode of this name, if it is cached. */
  @Nullable InodeId child(InodeId parent, Name name) {
    InodeId child = cache.find(parent, cached -> cached.child(name));
    return child == null || child.equals(CachedInode.NO_SUCH_NAME) ? null : child;
  }

  private @Nullable Attributes cachedAttributes(InodeId inode) {
    Attributes known = cache.find(inode, CachedInode::attributes);
    return known != null ? known : PartialLeases.written(cache, inode);
  }

  Attributes attributes(InodeId inode) {
    Attributes known = cachedAttributes(inode);
    if (known != null) {
      return known;
    }
    Question question = cache.question();
    Reply reply = ask(Query.newBuilder().setAttributesOf(inode.value()));
    Attributes found = Messages.attributes(reply.getAttributes());
    keep(question, reply, found);
    return found;
  }

  /** Caches attributes. Those of a file that is being written are granted to its only writer. */
  private void keep(Question question, Reply reply, Attributes found) {
    boolean noXattrs = reply.getAttributes().getNoXattrs();
    cache.fill(question, reply.getGrant(), found.inode(), cached -> put(cached, found, noXattrs));
  }

  static void put(CachedInode cached, Attributes found, boolean noXattrs) {
    cached.put(found);
    if (noXattrs) {
      cached.putXattrNames(List.of());
    }
  }

  DirectoryPage list(InodeId directory, long afterCookie) {
    if (afterCookie == 0) {
      ahead.opening(directory);
    }
    DirectoryPage known = cache.find(directory, cached -> cached.page(afterCookie));
    DirectoryPage page = known != null ? known : fetch(directory, afterCookie);
    ahead.listed(page);
    return page;
  }

  /** A directory with a lease is not delegated, so listing it takes nothing from another node. */
  private boolean isLeasedAndUnlisted(InodeId directory) {
    CachedInode cached = cache.find(directory, Function.identity());
    return cached != null && cached.page(0) == null;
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
    DirectoryPage page = Messages.page(reply.getPage());
    cache.fill(question, reply.getGrant(), directory, cached -> cached.putPage(afterCookie, page));
    keepListed(question, reply, page);
    return page;
  }

  private void keepListed(Question question, Reply reply, DirectoryPage page) {
    Grant grant = reply.getGrant();
    if (grant.getInodesCount() == 0 || !cache.isOfThisTerm(question, grant)) {
      return;
    }
    Set<Long> granted = new HashSet<>(grant.getInodesList());
    ListedDetails details = new ListedDetails(reply.getPage(), page);
    for (DirectoryEntry entry : reply.getPage().getEntriesList()) {
      if (entry.hasAttributes()
          && !entry.getAttributes().getAtHome()
          && granted.contains(entry.getInode())) {
        Attributes listed = Messages.attributes(entry.getAttributes());
        boolean noXattrs = entry.getAttributes().getNoXattrs();
        cache.fillGranted(
            question,
            listed.inode(),
            cached -> {
              put(cached, listed, noXattrs);
              details.addTo(cached, entry);
            });
      }
    }
  }

  /** See {@link Metadata#listedWith}. */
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

  /**
   * An extended attribute. ENODATA if there is none.
   *
   * @param partial whether it is cached under the inode's partial lease
   */
  byte[] xattr(InodeId inode, ByteString name, boolean partial) {
    InodeId key = partial ? PartialLeases.key(inode) : inode;
    Xattr known = cache.find(key, cached -> cached.xattr(name));
    if (known == null) {
      Question question = cache.question();
      XattrQuery query = XattrQuery.newBuilder().setInode(inode.value()).setName(name).build();
      Reply reply = service.apply(Query.newBuilder().setXattr(query).setPartialLease(partial));
      Xattr found =
          reply.getErrno() == Errno.ENODATA.code()
              ? Xattr.ABSENT
              : new Xattr(LeaderCalls.checked(reply).getValue());
      cache.fill(question, reply.getGrant(), key, cached -> cached.putXattr(name, found));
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
