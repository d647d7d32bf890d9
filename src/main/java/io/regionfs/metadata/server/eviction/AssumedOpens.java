package io.regionfs.metadata.server.eviction;

import io.regionfs.metadata.server.members.Leases;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.EndangeredFiles;
import io.regionfs.metadata.state.EvictionIndex;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.records.Nodes;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Tells whether files stay only because a silent node may have them open: see {@code
 * UnloggedOpens}. After an election that can be all files. It ends when the node is back, or its
 * lease has ended.
 */
final class AssumedOpens {
  /** Longer than the time between two renewals. */
  private static final Duration SILENCE = Duration.ofSeconds(1);

  /** A node that is back answers its recalls, hears of the opens in a renewal, and closes them. */
  private static final Duration CATCHING_UP = Duration.ofSeconds(3);

  private static final Duration PAUSE = Duration.ofMillis(100);

  private final TermEventLoop term;
  private final Leases leases;
  private final EvictionIndex index;

  /** When such files were last seen, by {@link TermEventLoop#now}. */
  private long seenAt;

  AssumedOpens(TermEventLoop term, Leases leases, EvictionIndex index) {
    this.term = term;
    this.leases = leases;
    this.index = index;
    this.seenAt = term.now() - CATCHING_UP.toNanos();
  }

  boolean mayExist() {
    if (areAnyIn(term.names())) {
      seenAt = term.now();
    }
    return term.now() - seenAt < CATCHING_UP.toNanos();
  }

  CompletableFuture<Void> ended() {
    return term.repeat(() -> term.pause(PAUSE).thenApply(over -> mayExist()));
  }

  private boolean areAnyIn(Namespace names) {
    return names.nodes().all().stream()
        .map(Nodes.Member::id)
        .filter(this::isSilent)
        .flatMap(node -> EndangeredFiles.keptBy(names, node, index::contains).stream())
        .anyMatch(index::contains);
  }

  private boolean isSilent(int node) {
    Duration since = leases.sinceRenewal(node);
    return since == null ? leases.age(node) != null : since.compareTo(SILENCE) > 0;
  }
}
