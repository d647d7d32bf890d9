package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.memory.WordCall;
import org.jspecify.annotations.Nullable;

/**
 * The open file of a request about a word, and what that request does to the kernel's pages.
 *
 * @param flags of open(2)
 * @param cache null if the file is passed through, so that its mappings are the memory itself
 * @param thread of the request
 */
record WordFile(
    InodeId inode, int flags, OpenFile file, PageCache.@Nullable Descriptor cache, int thread) {

  /** If not, no method here waits. */
  boolean mayHavePages() {
    return cache != null && (cache.mayHavePages() || file.words().mayHavePages());
  }

  /** A program's own store into the word comes first, also without a release. */
  void before(WordCall call, boolean isRelaxed) {
    boolean releases = call.change() != null && !isRelaxed;
    if (cache == null) {
      if (releases) {
        file.words().requireReleasable(thread);
      }
      return;
    }
    cache.locking(thread);
    if (releases) {
      file.words().release(thread);
    }
    file.words().writeBackPageOf(call);
  }

  /** The word may have changed. Does not wait. */
  void onChanged() {
    if (cache != null) {
      cache.onChanged();
    }
  }

  /** Reads and mappings show the word from now on, also without an acquire. */
  void showWord(WordCall call) {
    if (cache != null) {
      cache.afterDirectWrite(call.offset(), Long.BYTES);
    }
  }

  /** Called before the answer to a request that has succeeded. */
  void after(WordCall call, boolean isRelaxed) {
    if (cache == null) {
      return;
    }
    if (!isRelaxed && mayHavePages()) {
      file.words().acquire();
      cache.onLocked(thread);
    } else if (!isRelaxed) {
      cache.forgetSizeUnlessLeased();
    }
    showWord(call);
    cache.onCallEnds(thread);
  }
}
