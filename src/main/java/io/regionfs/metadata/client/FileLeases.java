package io.regionfs.metadata.client;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.FileRights;
import io.regionfs.proto.Query;
import io.regionfs.proto.RenewReply;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Each {@link FileLease} of this node, and the opens for reading that it has made under leases,
 * which are not in the log.
 *
 * <p>A recall ends the lease, and its answer <i>claims</i> the file if it is open. Every later
 * answer claims it again, so a new leader learns all opens by recalling everything. The leader logs
 * a claimed open before it removes the file.
 *
 * <p>A delegation serves as a lease, too. The node then opens the file by a command of its own
 * before it removes the file or returns the directory.
 *
 * <p>An open enters the table first and then checks the lease. Whoever ends the lease does that
 * first and then reads the table. So one of them sees the other. Safe for use by many threads.
 */
final class FileLeases {
  /** Further files are opened by a call. So the answer to a recall of everything fits a reply. */
  private static final int MOST = 50_000;

  /** A recall may overtake the answer that brings the lease. */
  private static final int ASKS = 2;

  private final NodeCache cache;
  private final CachedQueries queries;

  /** For each file: whether an answer has listed it. */
  private final ConcurrentHashMap<InodeId, Boolean> files = new ConcurrentHashMap<>();

  /** The last term whose leader has allowed such opens. */
  private volatile long allowedTerm = -1;

  private volatile Consumer<List<InodeId>> listener = files -> {};

  /** Files of an earlier process that this one has yet to open again. They count as open. */
  private volatile Set<InodeId> inherited = Set.of();

  FileLeases(NodeCache cache, CachedQueries queries) {
    this.queries = queries;
    this.cache = cache;
  }

  /** See {@link io.regionfs.metadata.Metadata#onDoubtfulOpens}. */
  void listen(Consumer<List<InodeId>> newListener) {
    listener = newListener;
  }

  /** Takes the reply to an open that no program has got. */
  void onUnclaimed(Reply opened) {
    if (opened.getErrno() == 0) {
      listener.accept(List.of(new InodeId(opened.getAttributes().getInode())));
    }
  }

  /** See {@link io.regionfs.metadata.Metadata#holding}. */
  @Nullable FileLease of(InodeId file, DelegatedDirectories delegated) {
    FileLease held = granted(file);
    FileLease told = null;
    for (int i = 0; i < ASKS && held == null && mayAsk(file, delegated); i++) {
      try {
        told = queries.ask(file, false);
      } catch (FsException e) {
        if (e.errno() != Errno.ENOENT) {
          throw e;
        }
        return null;
      }
      held = granted(file);
    }
    return held != null ? held : told;
  }

  private boolean mayAsk(InodeId file, DelegatedDirectories delegated) {
    return cache.isUsable() && cache.term() == allowedTerm && !delegated.holds(file);
  }

  /** See {@link io.regionfs.metadata.Metadata#openUnderLease}. */
  @Nullable Attributes open(InodeId file, DelegatedDirectories delegated) {
    if (files.size() >= MOST) {
      return null;
    }
    Attributes opened = tryOpen(file, delegated);
    if (opened == null && granted(file) == null && mayAsk(file, delegated)) {
      var _ = queries.ask(file, true);
      opened = tryOpen(file, delegated);
    }
    return opened;
  }

  private @Nullable Attributes tryOpen(InodeId file, DelegatedDirectories delegated) {
    files.put(file, false);
    boolean opened = false;
    try {
      FileLease held = granted(file);
      held = held != null ? held : delegated(file, delegated);
      opened = held != null && held.allowsOpen();
      return held != null && opened ? held.file() : null;
    } finally {
      if (!opened && close(file)) {
        listener.accept(List.of(file));
      }
    }
  }

  private @Nullable FileLease granted(InodeId file) {
    long term = cache.term();
    FileLease known = term == allowedTerm ? cache.find(file, CachedInode::asked) : null;
    return cache.term() == term ? known : null;
  }

  private static @Nullable FileLease delegated(InodeId file, DelegatedDirectories delegated) {
    Reply own = delegated.answer(Query.newBuilder().setAttributesOf(file.value()));
    return own == null || own.getErrno() != 0 || own.getAttributes().getAtHome()
        ? null
        : FileLease.of(
            ProtoConversions.attributes(own.getAttributes()), FileRights.getDefaultInstance());
  }

  /** See {@link io.regionfs.metadata.Metadata#closeUnderLease}. */
  boolean close(InodeId file) {
    return Boolean.TRUE.equals(files.remove(file));
  }

  /** To be called after the cache has dropped the file. */
  boolean contains(InodeId file) {
    return files.containsKey(file);
  }

  /** Returns those of the recalled inodes that are open. The cache has dropped them before. */
  List<Long> report(Collection<InodeId> recalled) {
    List<Long> open = new ArrayList<>();
    for (InodeId inode : recalled) {
      if (files.replace(inode, true) != null || inherited.contains(inode)) {
        open.add(inode.value());
      }
    }
    return open;
  }

  /** As {@link #report}, for a recall of everything. */
  List<Long> reportAll() {
    Set<InodeId> all = new HashSet<>(files.keySet());
    inherited.stream().limit(Math.max(0, MOST - all.size())).forEach(all::add);
    return report(all);
  }

  /** See {@link MetadataClient#inheritOpens}. */
  void inherit(Set<InodeId> now) {
    List<InodeId> ended = inherited.stream().filter(file -> !now.contains(file)).toList();
    inherited = Set.copyOf(now);
    if (!ended.isEmpty()) {
      listener.accept(ended);
    }
  }

  /** The service has renewed the lease, and the cache has heard of the term. */
  void renewed(RenewReply reply) {
    allowedTerm = reply.getTerm();
    List<InodeId> doubtful =
        reply.getCountedOpensList().stream()
            .map(InodeId::new)
            .filter(file -> !inherited.contains(file))
            .toList();
    if (!doubtful.isEmpty()) {
      listener.accept(doubtful);
    }
  }
}
