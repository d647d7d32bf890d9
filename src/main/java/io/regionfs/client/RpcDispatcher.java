package io.regionfs.client;

import io.regionfs.base.model.Errno;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes the calls that arrive at a process's port to its services: calls to the home of regions,
 * recalls of cached answers, and calls to the metadata service if it runs in this process. The port
 * listens before the services exist, because they need its number. A call that comes too early is
 * refused with EAGAIN, and the caller repeats it.
 */
public final class RpcDispatcher implements RpcHandler {
  private final boolean keepsMetadata;
  private final boolean onReadOnlyHost;
  private volatile @Nullable CallGate gate;
  private volatile @Nullable RpcHandler metadata;
  private volatile @Nullable RpcHandler home;
  private volatile Supplier<Reply> introduction = Reply::getDefaultInstance;
  private volatile @Nullable RpcHandler recalls;
  private volatile @Nullable RpcHandler activity;
  private volatile @Nullable RpcHandler origins;
  private final CompletableFuture<RpcHandler> connectedCache = new CompletableFuture<>();

  /**
   * @param keepsMetadata whether this process runs a metadata service
   * @param onReadOnlyHost whether this is a read-only host: the metadata service calls it as one
   */
  public RpcDispatcher(boolean keepsMetadata, boolean onReadOnlyHost) {
    this.keepsMetadata = keepsMetadata;
    this.onReadOnlyHost = onReadOnlyHost;
  }

  public void connectMetadata(RpcHandler handler) {
    metadata = handler;
  }

  public void connectCache(RpcHandler handler) {
    recalls = handler;
    connectedCache.complete(handler);
  }

  /**
   * Recalls wait for {@link #connectCache}, because the kernel has cached what an earlier process
   * gave it.
   */
  public void deferRecalls() {
    recalls =
        (request, responder) -> {
          var _ = connectedCache.thenAccept(cache -> cache.handle(request, responder));
        };
  }

  public void connectHome(RpcHandler handler) {
    home = handler;
  }

  /** What a host hears when it connects. */
  public void answerIntroductions(Supplier<Reply> answer) {
    introduction = answer;
  }

  public void connectActivity(RpcHandler handler) {
    activity = handler;
  }

  public void connectOrigins(RpcHandler handler) {
    origins = handler;
  }

  /**
   * Called when the process has joined its cluster.
   *
   * @param memory accepts its one-sided connections
   */
  public void joinedAs(ClusterMember self, FabricListener memory) {
    gate = new CallGate(self, memory);
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    CallGate joined = gate;
    if (joined != null) {
      joined.admit(request, responder, this::route);
    } else if (request.getTicket() != 0 || (request.hasAddressee() && !request.hasRecall())) {
      responder.reply(ErrorReplies.misdirected("the process at this address has not joined yet"));
    } else {
      route(request, responder); // the join itself may wait for a recall
    }
  }

  private void route(Request request, RpcResponder responder) {
    switch (request.getCallCase()) {
      case PING -> responder.reply(Reply.getDefaultInstance());
      case HOME -> pass(home, request, responder);
      case INTRODUCTION -> introduce(request, responder);
      case ACTIVITY -> pass(activity, request, responder);
      case ORIGIN -> pass(origins, request, responder);
      case RECALL -> recall(request, responder);
      case QUERY, OPERATION, LOCKS, MEMBERSHIP, ADMINISTRATION -> {
        if (keepsMetadata) {
          pass(metadata, request, responder);
        } else {
          responder.reply(ErrorReplies.of(Errno.ENXIO, "no metadata service is at this address"));
        }
      }
      default -> responder.reply(ErrorReplies.of(Errno.EINVAL, "unknown kind of call"));
    }
  }

  /**
   * Without a ticket it is the leader's, which is about to end the rights of an earlier process.
   */
  private void introduce(Request request, RpcResponder responder) {
    RpcHandler regions = home;
    if (regions == null || request.getTicket() != 0) {
      responder.reply(introduction.get());
    } else {
      regions.handle(request, responder);
    }
  }

  /** A process without a cache confirms a recall at once. */
  private void recall(Request request, RpcResponder responder) {
    RpcHandler cache = recalls;
    if (request.getReadOnly() && !onReadOnlyHost) {
      responder.reply(ErrorReplies.of(Errno.EROFS, "a read-only host recalls nothing"));
    } else if (cache == null) {
      responder.reply(Reply.getDefaultInstance());
    } else {
      cache.handle(request, responder);
    }
  }

  private static void pass(@Nullable RpcHandler service, Request request, RpcResponder responder) {
    if (service == null) {
      responder.reply(ErrorReplies.of(Errno.EAGAIN, "this process is starting"));
    } else {
      service.handle(request, responder);
    }
  }
}
