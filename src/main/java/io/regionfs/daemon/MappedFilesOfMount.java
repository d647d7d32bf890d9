package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.memory.server.MappedFiles;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Passes other hosts' calls on to the filesystem, which starts later than the home.
 *
 * @param inherits the kernel may have pages of an earlier process, so opens wait for the mount
 */
record MappedFilesOfMount(CompletableFuture<RegionFileSystem> mounted, boolean inherits)
    implements MappedFiles {
  @Override
  public CompletableFuture<Void> onBorrowed(List<InodeId> files, boolean opening) {
    return mounted.isDone() || (opening && inherits)
        ? mounted.thenCompose(ready -> ready.onBorrowed(files, opening))
        : NONE.onBorrowed(files, opening);
  }

  @Override
  public CompletableFuture<Void> onAttaching(InodeId file) {
    return mounted.isDone() ? mounted.join().onAttaching(file) : NONE.onAttaching(file);
  }
}
