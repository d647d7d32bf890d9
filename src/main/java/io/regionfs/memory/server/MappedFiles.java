package io.regionfs.memory.server;

import io.regionfs.base.model.InodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The files that programs of this host may have mapped without passthrough. */
public interface MappedFiles {
  /** Of a host without a filesystem. */
  MappedFiles NONE = (files, opening) -> CompletableFuture.completedFuture(null);

  /**
   * Another host has these files open. Does not wait.
   *
   * @param files none, while opening: all that are mapped here
   * @param opening whether the result completes only when earlier stores are written back
   */
  CompletableFuture<Void> onBorrowed(List<InodeId> files, boolean opening);

  /** Completes when the region has all stores from before this host's last unlock. */
  default CompletableFuture<Void> onAttaching(InodeId file) {
    return CompletableFuture.completedFuture(null);
  }
}
