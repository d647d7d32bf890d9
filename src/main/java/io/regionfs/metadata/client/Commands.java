package io.regionfs.metadata.client;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.WaitingCloses;
import io.regionfs.metadata.client.CachedInode.Place;
import io.regionfs.metadata.client.NodeCache.Question;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Grant;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends the commands of one client, for the node that it speaks for. Before a command is sent, and
 * again when it has ended, the node's cache drops the inodes that the command touches. Safe for use
 * by many threads.
 */
final class Commands {
  private static final Duration REJOIN_PAUSE = Duration.ofMillis(100);

  private static final int MOST_QUOTA_ATTEMPTS = 100;

  private final Environment environment;
  private final LeaderCalls calls;
  private final NodeCache cache;
  private final FileLeases fileLeases;
  private final Requesters requesters = new Requesters();
  private volatile WaitingCloses closes = touched -> null;
  private volatile DelegatedDirectories delegated = DelegatedDirectories.NONE;
  private volatile NodeId self = NodeId.NONE;
  private volatile boolean closed;

  /** Builds an operation for a node. */
  interface NodeOperation {
    Operation.Builder of(NodeId node);
  }

  Commands(Environment environment, LeaderCalls calls, NodeCache cache, FileLeases fileLeases) {
    this.environment = environment;
    this.fileLeases = fileLeases;
    this.calls = calls;
    this.cache = cache;
    calls.abandoned().onUnclaimedOpen(fileLeases::onUnclaimed);
  }

  /** Sets the node that this client speaks for. */
  void speakFor(NodeId node) {
    self = node;
  }

  AbandonedCommands abandoned() {
    return calls.abandoned();
  }

  NodeId self() {
    return self;
  }

  /** The programs that ask for commands. */
  Requesters requesters() {
    return requesters;
  }

  /** Sets what carries out commands on this node. */
  void delegate(DelegatedDirectories directories) {
    delegated = directories;
  }

  void carry(WaitingCloses waiting) {
    closes = waiting;
  }

  DelegatedDirectories delegated() {
    return delegated;
  }

  /** {@link #sendAsMember} does not wait any more for the node to join again. */
  void close() {
    closed = true;
  }

  /**
   * @param touched the inodes that the command may change, as far as this node knows them
   */
  Reply send(Operation.Builder operation, @Nullable InodeId... touched) {
    if (!self.equals(NodeId.NONE)) {
      calls.gate(operation); // in a delegated directory, it is applied before it is sent
    }
    List<InodeId> inodes = distinct(touched);
    cache.change(inodes);
    try {
      Reply own = delegated.execute(operation);
      if (own == null) {
        return LeaderCalls.checked(forwardWithCloses(operation, inodes));
      }
      cache.changedHere(inodes);
      return LeaderCalls.checked(own);
    } finally {
      cache.changed(inodes);
    }
  }

  private Reply forwardWithCloses(Operation.Builder operation, List<InodeId> inodes) {
    boolean changesName = !CommandDescription.of(operation.build()).names().isEmpty();
    WaitingCloses.Batch batch =
        changesName && !operation.hasForwarded() ? closes.take(inodes) : null;
    if (batch == null) {
      return forward(operation, inodes);
    }
    List<InodeId> all = new ArrayList<>(inodes);
    for (Closing closing : batch.closings()) {
      if (!all.contains(closing.inode())) {
        all.add(closing.inode());
      }
    }
    List<InodeId> added = all.subList(inodes.size(), all.size());
    Reply reply = Reply.getDefaultInstance();
    cache.change(added);
    try {
      reply =
          forward(
              operation.setCloses(Operations.closeFiles(batch.closings(), self).getCloseFiles()),
              all);
      return reply;
    } finally {
      cache.changed(added);
      batch.end(
          reply.hasClosed()
              ? reply.getClosed().getRemovalsList().stream().map(ProtoConversions::removal).toList()
              : null);
    }
  }

  private static List<InodeId> distinct(@Nullable InodeId[] touched) {
    List<InodeId> found = new ArrayList<>(touched.length);
    for (InodeId inode : touched) {
      if (inode != null && !found.contains(inode)) {
        found.add(inode);
      }
    }
    return found;
  }

  private Reply forward(Operation.Builder operation, List<InodeId> forgotten) {
    Reply reply = null;
    try {
      cache.sending(forgotten);
      reply = call(operation, forgotten);
      return reply;
    } finally {
      if (reply == null) { // it may still arrive, and the service would not recall these inodes
        cache.change(forgotten);
        var _ = abandoned().allDecided().thenRun(() -> cache.changed(forgotten));
      }
      if (operation.hasForwarded()) {
        delegated.onForwarded(operation.getForwarded(), reply);
      }
    }
  }

  private Reply call(Operation.Builder operation, List<InodeId> forgotten) {
    if (operation.getCreate().getType() == FileType.FILE_TYPE_DIRECTORY) {
      delegated.askFor(operation.getCreateBuilder());
    }
    Request.Builder request = request().setOperation(operation);
    for (InodeId inode : forgotten) {
      // The service has to recall a file that is open under its lease, to hear of the open.
      if (operation.hasOpen() || !fileLeases.contains(inode)) {
        request.addForgotten(inode.value());
      }
    }
    Question sent = cache.question();
    Reply reply = command(request.setLeaseTerm(cache.leaseTermSince(sent)));
    Grant grant = reply.getGrant();
    if (grant.hasFile()) {
      Attributes file = ProtoConversions.attributes(grant.getFile());
      cache.filters().onSeen(file.inode());
      cache.fillAfterCommand(
          sent,
          grant,
          forgotten,
          CachedQueries.part(
              file, grant.getFile().getNoXattrs(), grant, placeBy(request.getOperation())));
    }
    if (operation.getCreate().hasHolder() && reply.getErrno() == 0) {
      delegated.onCreated(
          operation.getCreate(), reply.hasDelegation() ? reply.getDelegation() : null);
    }
    return reply;
  }

  /** The name under which the leader has found the file that it grants with the reply. */
  private static @Nullable Place placeBy(Operation operation) {
    CommandDescription command = CommandDescription.of(operation);
    ChangedName target = command.target();
    return target == null || command.subject() != 0
        ? null
        : new Place(new InodeId(target.directory()), Name.of(target.name().toByteArray()));
  }

  /**
   * If a quota has no room, the service recalls unused allowances, and hears what nodes have
   * removed in delegated directories, before it answers. So it is asked once more, and again while
   * it evicts files and others take their room first.
   */
  private Reply command(Request.Builder request) {
    for (int attempt = 1; true; attempt++) {
      Reply reply = requesters.send(request, calls::commandAnswer);
      boolean again = attempt == 1 || (reply.getMadeRoom() && attempt < MOST_QUOTA_ATTEMPTS);
      if (reply.getErrno() != Errno.EDQUOT.code() || !again) {
        return reply;
      }
    }
  }

  /** Begins a request for the node that this client speaks for. */
  Request.Builder request() {
    return Request.newBuilder().setNode(self.value());
  }

  /**
   * Sends a command that only a member of the cluster may send. ENOTCONN if this client speaks for
   * no node.
   *
   * <p>{@link Membership} notices an ended lease at the next renewal, and joins again. Until then,
   * this method repeats the command.
   */
  Reply sendAsMember(NodeOperation operation, @Nullable InodeId touched) {
    while (true) {
      if (self.equals(NodeId.NONE)) {
        throw new FsException(Errno.ENOTCONN, "not a member of a cluster");
      }
      long memberUntil = environment.nanos() + cache.leasedNanos();
      try {
        return send(operation.of(self), touched);
      } catch (FsException e) {
        if (closed || !isLeaseEnded(e, memberUntil)) {
          throw e;
        }
      }
      environment.sleep(REJOIN_PAUSE, FsException.interruptedWhile("joining the cluster again"));
    }
  }

  /** While the lease holds, the service's ESTALE means that the file has ended with its process. */
  private boolean isLeaseEnded(FsException refusal, long memberUntil) {
    return refusal.errno() == Errno.ESTALE && environment.nanos() - memberUntil >= 0;
  }
}
