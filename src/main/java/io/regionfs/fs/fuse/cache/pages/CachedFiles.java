package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.FileSystem;
import java.util.Collection;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The files that are open through this node, and some closed ones of which the kernel has current
 * pages or those of a mapping. The pages of any other file count as stale, unless {@link
 * PageVersions} knows better. Safe for use by many threads.
 */
final class CachedFiles {
  /** As many as the node has leases for: one for every 8 KiB of a small heap. */
  private static final long MOST = Math.min(200_000, Runtime.getRuntime().maxMemory() >> 13);

  private static final int MOST_STREAMED = 1024;

  private final ConcurrentHashMap<InodeId, KernelFileUpdater> files = new ConcurrentHashMap<>();

  /** Files that were overwritten in large pieces. The last bits of a number are its index. */
  private final AtomicLongArray streamed = new AtomicLongArray(MOST_STREAMED);

  final PageVersions versions = new PageVersions();

  private final FileSystem fileSystem;
  private final MountedKernel kernel;

  CachedFiles(FileSystem fileSystem, MountedKernel kernel) {
    this.fileSystem = fileSystem;
    this.kernel = kernel;
  }

  /** Keeps the file here during a request, also if it is opened or closed meanwhile. */
  void whileChanging(InodeId inode, Consumer<KernelFileUpdater> request) {
    KernelFileUpdater file = hold(inode, held -> held.state.onChanging(true));
    try {
      request.accept(file);
    } finally {
      file.state.onChanging(false);
      release(file);
    }
  }

  /** The file was overwritten in large pieces, for which the page cache only costs a copy. */
  void streamed(InodeId inode) {
    streamed.set(Math.floorMod(inode.value(), MOST_STREAMED), inode.value());
  }

  boolean wasStreamed(InodeId inode) {
    return streamed.get(Math.floorMod(inode.value(), MOST_STREAMED)) == inode.value();
  }

  @Nullable KernelFileUpdater find(InodeId inode) {
    return files.get(inode);
  }

  /** A file of which nothing is known, and that is not kept here. */
  KernelFileUpdater create(InodeId inode) {
    return new KernelFileUpdater(inode, fileSystem, kernel.new OfFile(inode), new ReentrantLock());
  }

  Collection<KernelFileUpdater> all() {
    return files.values();
  }

  KernelFileUpdater open(InodeId inode, KernelFile.Open open) {
    if (open.writes) {
      versions.forget(inode);
    }
    return hold(inode, file -> file.state.onOpened(open));
  }

  private KernelFileUpdater hold(InodeId inode, Consumer<KernelFileUpdater> count) {
    return files.compute(
        inode,
        (id, known) -> {
          KernelFileUpdater file = known == null ? create(id) : known;
          count.accept(file);
          return file;
        });
  }

  void release(KernelFileUpdater file) {
    file.state.noteVersionIn(versions, file.inode);
    if (file.state.isSealed() || !file.state.isCurrent() || files.mappingCount() > MOST) {
      removeIfClosed(file.inode);
    }
  }

  void removeIfClosed(InodeId inode) {
    files.computeIfPresent(inode, (id, file) -> isNeeded(file) ? file : null);
  }

  private boolean isNeeded(KernelFileUpdater file) {
    return file.state.isInUse() || (file.state.hasLeftPages() && files.mappingCount() <= MOST);
  }

  /** The kernel has no pages of the file any more. */
  void forget(InodeId inode) {
    versions.forget(inode);
    KernelFileUpdater file = find(inode);
    if (file != null) {
      file.state.takeLeftPages();
      removeIfClosed(inode);
    }
  }
}
