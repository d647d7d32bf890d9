package io.regionfs.memory.server;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.ReadFiles;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Answers the RPCs about cached copies that arrive at this host. The package {@code caching}
 * implements it, so the server does not depend on that package.
 */
public interface CacheHandler {
  /** Whether a read-only host may make the call. */
  static boolean isReading(CacheCall call) {
    return call.hasWant()
        || call.hasRestore()
        || (call.hasJoin() && call.getJoin().getNumber() == 0)
        || (call.hasLoad() && call.getLoad().getReplica().getNumber() == 0);
  }

  /** Whether {@link #answer} returns at once, so that the transport's thread can call it. */
  static boolean isQuick(CacheCall call) {
    return call.hasWant() || call.hasJoin() || call.hasLoad() || call.hasStore();
  }

  /** Never waits for another host. Fails with an {@link FsException}, here or in the result. */
  CompletableFuture<CacheReply> answer(CacheCall call);

  /** Completes when {@link #readFiles} can answer the call; null: it can now. Does not wait. */
  @Nullable CompletableFuture<?> loadFor(ReadFiles ask);

  @Nullable LentRegion findWhole(InodeId file);

  /** Answers from the whole copies. */
  FileBytesList.Builder readFiles(ReadFiles ask, RpcResponder responder);

  /** As {@code CacheCall.join}. Does not wait. */
  List<CachedAt> join(CachedAt copy);
}
