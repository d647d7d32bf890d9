package io.regionfs.metadata.client;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Workers;
import io.regionfs.metadata.DelegatedDirectories;
import io.regionfs.metadata.RecentOpens;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.Recall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;

/**
 * Answers recalls of the metadata service. It answers after the node's cache and its {@link
 * io.regionfs.metadata.Metadata.ForgetListener} have dropped the inodes. The answer lists those
 * that are open under a lease ({@link FileLeases}).
 */
public final class RecallHandler implements RpcHandler, AutoCloseable {
  private final NodeCache cache;
  private final FileLeases opens;
  private final RecentOpens recentOpens;
  private final LockCalls locks;
  private final Supplier<DelegatedDirectories> delegated;
  private final Workers executor;

  /** Waits for commits, which must not delay the recalls of leases. */
  private final Workers allowances;

  /** Waits for commits and for the kernel. */
  private final Workers looks;

  /** Serves the cache of this client. The caller closes the client. */
  public RecallHandler(MetadataClient metadata) {
    this.executor = new Workers(metadata.environment(), "metadata-recalls", 1);
    this.allowances = new Workers(metadata.environment(), "allowance-returns", 1);
    this.looks = new Workers(metadata.environment(), "journal-recalls", 1);
    this.cache = metadata.cache();
    this.opens = metadata.holdings();
    this.recentOpens = metadata.evictions().opens();
    this.locks = metadata.locks();
    this.delegated = metadata::delegated;
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    if (!request.hasRecall()) {
      responder.reply(ErrorReplies.of(Errno.EINVAL, "not a recall"));
      return;
    }
    try {
      if (request.getRecall().hasLockClaim() || request.getRecall().hasLockAnswer()) {
        locks.onRecall(request.getRecall(), responder::reply);
      } else if (request.getRecall().hasAllowances()) {
        allowances.execute(() -> responder.reply(returnAllowances(request.getRecall())));
      } else if (request.getRecall().getLookedCount() > 0) {
        looks.execute(() -> responder.reply(sendJournal(request.getRecall())));
      } else {
        executor.execute(() -> answer(request.getRecall(), responder));
      }
    } catch (RejectedExecutionException e) {
      responder.reply(ErrorReplies.of(Errno.EAGAIN, "this daemon is stopping"));
    }
  }

  private Reply returnAllowances(Recall recall) {
    try {
      delegated.get().quotas().returnAllowances(recall.getAllowances().getAllowancesList());
      return Reply.getDefaultInstance();
    } catch (FsException e) {
      return ErrorReplies.of(e.errno(), "allowances were not returned: " + e.getMessage());
    }
  }

  private Reply sendJournal(Recall recall) {
    try {
      if (recall.getLookedList().contains(0L)) {
        delegated.get().doubtAlone();
      }
      List<Long> inodes = recall.getLookedList().stream().filter(inode -> inode != 0).toList();
      return Reply.newBuilder().setSentJournal(delegated.get().onLook(inodes)).build();
    } catch (FsException e) {
      return ErrorReplies.of(e.errno(), "the journal was not sent: " + e.getMessage());
    }
  }

  private void answer(Recall recall, RpcResponder responder) {
    List<InodeId> inodes = recall.getInodesList().stream().map(InodeId::new).toList();
    List<Long> spare = cache.unusedBeside(inodes);
    try {
      if (recall.getAccessTimesCount() > 0) {
        cache.accessed(recall.getAccessTimesList());
        responder.reply(Reply.getDefaultInstance());
        return;
      }
      cache.recalled(recall.getTerm(), inodes);
      inodes.stream().limit(recall.getLackingStores()).forEach(cache::onStoresLost);
      if (recall.getAll()) {
        cache.forgetAll();
      }
      recallDelegated(recall);
    } catch (RuntimeException e) {
      responder.reply(ErrorReplies.of(Errno.EIO, "could not forget: " + e));
      return;
    }
    List<Long> open = recall.getAll() ? opens.reportAll() : opens.report(inodes);
    responder.reply(
        Reply.newBuilder()
            .addAllLeasedOpens(open)
            .addAllUnusedLeases(spare)
            .addAllRecentOpens(recentOpens.take(inodes))
            .addAllRecentOpens(
                recentOpens.take(recall.getDelegatedList().stream().map(InodeId::new).toList()))
            .build());
  }

  /** Negative numbers are lock rights of an earlier process, which end when this one has joined. */
  private void recallDelegated(Recall recall) {
    List<Long> inodes = recall.getDelegatedList().stream().filter(key -> key > 0).toList();
    if (!inodes.isEmpty()) {
      delegated.get().onRecall(inodes, recall.getForOthers());
    }
  }

  /** Refuses all further recalls. Close the {@link Membership} first. */
  @Override
  public void close() {
    executor.close();
    allowances.close();
    looks.close();
  }
}
