package io.regionfs.fs.fuse.transport;

/** Makes the sources of requests for the threads of a {@link WorkerPool}. Thread-safe. */
public interface RequestSources {
  /** Makes a source for the calling thread. */
  RequestSource open();

  /** Whether a thread that is not needed may end. */
  default boolean mayShrink() {
    return true;
  }
}
