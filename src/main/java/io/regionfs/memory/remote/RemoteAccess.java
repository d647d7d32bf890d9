package io.regionfs.memory.remote;

import io.regionfs.base.model.NodeId;
import io.regionfs.memory.homes.HomeClient;
import io.regionfs.memory.homes.HomeRetryExecutor;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The way to other homes, which all their regions share.
 *
 * @param leases null: this host takes no write leases, because homes cannot call it
 * @param giveUpAfter as in {@link io.regionfs.memory.homes.RemoteOptions}
 */
record RemoteAccess(
    HomeRetryExecutor homes,
    HomeClient caller,
    ScratchPool<Workspace> workspaces,
    @Nullable WriteLeases leases,
    @Nullable Duration giveUpAfter,
    Map<NodeId, RemoteWords> words) {
  static RemoteAccess to(
      HomeRetryExecutor homes, ScratchPool<Workspace> workspaces, @Nullable WriteLeases leases) {
    NodeId self = leases == null ? NodeId.NONE : leases.self();
    return new RemoteAccess(
        homes,
        new HomeClient(homes, self),
        workspaces,
        leases,
        homes.options().giveUpAfter(),
        new ConcurrentHashMap<>());
  }

  /** The same, for operations that fail with ETIMEDOUT after some time without success. */
  RemoteAccess givingUpAfter(Duration time) {
    return new RemoteAccess(homes, caller, workspaces, leases, time, words);
  }

  RemoteWords wordsAt(NodeId home) {
    return words.computeIfAbsent(home, id -> new RemoteWords(homes.environment(), caller, id));
  }
}
